package archive

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxMarks bounds progress.marks.
	maxMarks = 64
	// maxRank bounds the followers that have turns of their own.
	maxRank = 3
	// reserveLags is the age of entries, in multiples of the lag, at which all followers look.
	reserveLags = 6
	// heldPause is the least time between two steps for entries that are only kept for the archive.
	heldPause = 15 * time.Second
)

// progress is what a node knows of the archived log of a machine, and decides when the node acts.
// Its methods may be called from several goroutines.
//
// The leader uploads entries when they are 4/10 of Schedule.LogLag old. That leaves time for a
// round of RunLog, an election and the upload. A follower lists the archive when they are 15/10 of
// it old, and takes over if they are not there. It then goes on at 6/10, which is more than a round
// after the leader. So a leader that can upload again is first, and the follower ends its turns.
// Each further follower waits another 1/10. Listings are paid for, so while entries keep coming,
// those further ones list only at reserveLags times the lag, unless a step has failed or they hold
// entries only for the archive. For such entries, every follower also lists after pauses that
// double, whatever the lag.
type progress struct {
	lag     time.Duration // Schedule.LogLag
	isStale atomic.Bool   // the bucket may no longer have end

	mu        sync.Mutex
	end       point     // of the archive; zero: unknown, or no run can be continued
	origin    point     // of its run
	marks     []mark    // ascending; all are after end
	grewAt    time.Time // when marks last got an entry
	snapshot  mark      // the newest of the replica
	startedAt time.Time // of the last step
	hasListed bool
	wroteLast bool // this node has written the end
	isBusy    bool // a step runs
	retryAt   time.Time
	err       error // of the last step
}

// mark says since when the node has seen entries that are not archived, up to an index.
type mark struct {
	index core.Index
	since time.Time
}

// start records what a replica has applied. It reports whether a step is due, and expects a call of
// ended if so. With isLast, a step is due if it has anything to upload and is likely to succeed.
func (p *progress) start(self core.NodeID, g *core.GroupStatus, isLast bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	isForeign := p.end.isForeignTo(g) // it seemed to be ahead, before the first new entry
	if isWrong := isForeign || p.isStale.Load(); !p.isBusy && isWrong {
		p.isStale.Store(false)
		p.end, p.origin, p.hasListed, p.wroteLast = point{}, point{}, false, false
	}
	switch n := len(p.marks); {
	case g.AppliedIndex <= p.end.index || n > 0 && g.AppliedIndex <= p.marks[n-1].index:
	case n == maxMarks:
		p.marks[n-1].index, p.grewAt = g.AppliedIndex, time.Now()
	default:
		p.marks, p.grewAt = append(p.marks, mark{g.AppliedIndex, time.Now()}), time.Now()
	}
	if g.SnapshotIndex != p.snapshot.index {
		p.snapshot = mark{g.SnapshotIndex, time.Now()}
	}
	isDue := !time.Now().Before(p.retryAt) && (!p.hasListed || p.hasTurn(self, g) || p.mayRelease())
	if isLast {
		isDue = p.err == nil
	}
	if p.isBusy || len(p.marks) == 0 || !isDue {
		return false
	}
	p.isBusy, p.startedAt = true, time.Now()
	return true
}

// mayRelease reports whether it is time to look if the entries before the snapshot are archived.
// Until the node knows that, it can neither remove nor erase them. The caller holds mu.
func (p *progress) mayRelease() bool {
	pause := max(heldPause, p.startedAt.Sub(p.snapshot.since))
	return p.snapshot.index > p.end.index && time.Since(p.startedAt) >= pause
}

// ended records the result of a step, and returns the error of the one before.
func (p *progress) ended(err error) (before error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, p.err, p.isBusy = p.err, err, false
	if err != nil {
		p.retryAt = time.Now().Add(min(p.lag/5, maxRound))
	}
	return before
}

// isTurn reports whether this node is to upload its entries now.
func (p *progress) isTurn(self core.NodeID, g *core.GroupStatus) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasTurn(self, g)
}

// hasTurn is isTurn for a caller that holds mu.
func (p *progress) hasTurn(self core.NodeID, g *core.GroupStatus) bool {
	if len(p.marks) == 0 {
		return false
	}
	rank := followerRank(self, g)
	isHeld := g.SnapshotIndex > p.end.index // entries before a snapshot are only kept for the archive
	switch {
	case g.Role == "leader":
		return isHeld || p.age() >= p.lag*4/10
	case p.wroteLast:
		return isHeld || p.age() >= p.lag*(6+rank)/10
	case rank > 0 && !isHeld && p.err == nil && time.Since(p.grewAt) < p.lag*15/10:
		return p.age() >= p.lag*(10*reserveLags+rank)/10
	}
	return p.age() >= p.lag*(15+rank)/10
}

// gapWait returns how long a node that cannot continue the archive waits before it begins a new
// run. Another node may have the entries. After an outage all nodes try within 3/10 of the lag, so
// waits that are 4/10 apart let only one of them begin.
func (p *progress) gapWait(self core.NodeID, g *core.GroupStatus) time.Duration {
	if g.Role == "leader" {
		return p.lag * 4 / 10
	}
	return p.lag * (8 + 4*followerRank(self, g)) / 10
}

// followerRank returns how many followers have their turns before a node.
func followerRank(self core.NodeID, g *core.GroupStatus) time.Duration {
	return time.Duration(min(followersBefore(self, g), maxRank))
}

// age returns that of the oldest entry that is not archived. The caller holds mu.
func (p *progress) age() time.Duration {
	if len(p.marks) == 0 {
		return 0
	}
	return time.Since(p.marks[0].since)
}

// found records the result of a listing.
func (p *progress) found(c cursor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasListed, p.wroteLast = true, p.wroteLast && c.end == p.end
	p.advance(c)
}

// wrote records an upload of this node.
func (p *progress) wrote(c cursor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wroteLast = true
	p.advance(c)
}

// advance sets the end. The caller holds mu.
func (p *progress) advance(c cursor) {
	p.end, p.origin = c.end, point{}
	if c.run != nil {
		p.origin = c.run.origin
	}
	p.marks = slices.DeleteFunc(p.marks, func(m mark) bool { return m.index <= c.end.index })
}

func (p *progress) hasWrittenLast() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.wroteLast
}

// ownOrigin returns the origin of the run if this node writes it, and otherwise zero.
func (p *progress) ownOrigin() point {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.wroteLast {
		return point{}
	}
	return p.origin
}

func (p *progress) status() *core.ArchiveStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &core.ArchiveStatus{
		Index: p.end.index, LagMS: p.age().Milliseconds(), MaxLagMS: p.lag.Milliseconds(),
	}
	if p.err != nil {
		s.Error = fmt.Sprintf("%.1024s", p.err)
	}
	return s
}

// interrupted is ended for a step that has no result.
func (p *progress) interrupted() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isBusy = false
}
