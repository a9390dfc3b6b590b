package node

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// A snapshot is written in slices with pauses between them, so that commands find the processor and
// the disk free. A pause lasts restRatio times as long as the slice: writing uses an eighth of one
// processor, and takes eight times as long. The engine ends the pauses when a caller waits for the
// snapshot, or the log has grown long (engine.Effects.Hurry).
const (
	restRatio              = 7
	workSlice core.Instant = 1e6   // ns of work between two pauses, at least
	maxRest   core.Instant = 100e6 // ns, an upper limit for slow disks
)

// rester is a core.Clock with which jobs can pause. The simulator's clock does not implement it, so
// in virtual time there are no pauses.
type rester interface {
	// rest returns after d nanoseconds, or when one of the channels is closed.
	rest(d core.Instant, a, b <-chan struct{})
}

func (*systemClock) rest(d core.Instant, a, b <-chan struct{}) {
	timer := time.NewTimer(time.Duration(d))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-a:
	case <-b:
	}
}

// pace controls the speed at which one snapshot is written. The handler owns hurried, the worker
// the other fields.
type pace struct {
	clock   core.Clock
	resume  chan struct{}   // closed by hurry: no more pauses
	closing <-chan struct{} // closed when the node stops
	hurried bool            // resume has been closed
	since   core.Instant    // when the work after the last pause began
	rested  core.Instant    // the sum of the pauses

	isAbandoned atomic.Bool // set by the handler; see Node.Reclaim
}

func (h *Handler) newPace() *pace {
	return &pace{clock: h.config.Clock, resume: make(chan struct{}), closing: h.closing}
}

// hurry ends the pauses.
func (p *pace) hurry() {
	if !p.hurried {
		p.hurried = true
		close(p.resume)
	}
}

// begin starts measuring the work. It returns core.ErrClosed if the node stops.
func (p *pace) begin() error {
	p.since = p.clock.Now()
	select {
	case <-p.closing:
		return core.ErrClosed
	default:
		return nil
	}
}

// step pauses if workSlice has passed. It returns core.ErrClosed if the node stops, or the snapshot
// is abandoned.
func (p *pace) step() error {
	if p.isAbandoned.Load() {
		return core.ErrClosed
	}
	select {
	case <-p.closing:
		return core.ErrClosed
	case <-p.resume:
		return nil
	default:
	}
	worked := p.clock.Now() - p.since
	if clock, ok := p.clock.(rester); ok && worked >= workSlice {
		clock.rest(min(restRatio*worked, maxRest), p.resume, p.closing)
		now := p.clock.Now()
		p.rested, p.since = p.rested+now-p.since-worked, now
	}
	return nil
}

// paced is a writer that pauses as its pace requires.
type paced struct {
	w io.Writer
	p *pace
}

// Write implements io.Writer.
func (p paced) Write(b []byte) (int, error) {
	if err := p.p.step(); err != nil {
		return 0, err
	}
	return p.w.Write(b)
}
