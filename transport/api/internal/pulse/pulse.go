// Package pulse requests the status of a node for health checks, which must be answered even if the
// node's event loop hangs. It does not judge the status: api.Checks does.
package pulse

import (
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Patience is how long the event loop may take to answer.
const Patience = 3 * time.Second

// ErrHung is returned by Status if the event loop does not answer.
var ErrHung = errors.New("the event loop has not answered for " + Patience.String())

// Pulse has at most one call of core.Service.Status under way, so that probes of a node that hangs
// do not pile up. The zero Pulse is ready for use, from several goroutines.
type Pulse struct {
	mu      sync.Mutex
	running *call // nil: none
}

type call struct {
	began  time.Time
	done   chan struct{}
	status core.NodeStatus // valid once done is closed
}

// Status returns the status of s, which must not be modified, or ErrHung.
func (p *Pulse) Status(s core.Service) (core.NodeStatus, error) {
	c := p.join(s)
	late := time.NewTimer(Patience - time.Since(c.began))
	defer late.Stop()
	select {
	case <-c.done:
		return c.status, nil
	case <-late.C:
		return core.NodeStatus{}, ErrHung
	}
}

// join returns the call under way, or starts one.
func (p *Pulse) join(s core.Service) *call {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		c := &call{began: time.Now(), done: make(chan struct{})}
		p.running = c
		go func() { // ends when the node answers or stops
			c.status = s.Status()
			p.mu.Lock()
			defer p.mu.Unlock()
			p.running = nil
			close(c.done)
		}()
	}
	return p.running
}
