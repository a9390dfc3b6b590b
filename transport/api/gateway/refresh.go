package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The nodes are polled for a named machine only on demand, so an idle machine costs nothing. Most
// calls need no poll: replies name the leader, and a node ends the connections of a machine that
// is dropped or replaced.

const (
	// viewAge is how long the view of a machine is used for its status and to spread reads.
	viewAge = time.Second
	// refreshTime bounds the time for which a caller waits for a newer view. It outlasts the wait for
	// a silent node, or the caller would get a machine that was replaced long ago.
	refreshTime = pollTime + pollPause
	// recentTime is how long after its last use a machine is polled as soon as a connection ends.
	// It is less than the minute after which nodes end idle channels, which a poll would open again.
	recentTime = 55 * time.Second
	// refreshPause is the least time between two polls for a machine.
	refreshPause = 50 * time.Millisecond
	// relayPolls is the number of consecutive polls of which one asks the nodes without a replica.
	relayPolls = 16
)

// round records the circumstances of a poll for a machine. It is not modified once it is published.
type round struct {
	began      time.Time
	changes    uint64        // machine.changes at that time
	ready      []string      // the nodes that were ready for the default machine
	isAnswered bool          // a node has answered for the machine's history
	superseded chan struct{} // closed when the next round is published
}

func (m *machine) newRound() *round {
	return &round{
		began: time.Now(), changes: m.changes.Load(), ready: m.host.view.Load().ready,
		superseded: make(chan struct{}),
	}
}

// isInDoubt reports whether the machine may have been replaced since a round, or a node has failed
// or returned.
func (m *machine) isInDoubt(r *round) bool {
	if r.changes != m.changes.Load() {
		return true
	}
	hasSameNodes := r.isAnswered && slices.Equal(r.ready, m.host.view.Load().ready)
	return !hasSameNodes && time.Since(r.began) >= viewAge
}

// isOld reports whether the view of a round must no longer be reported as the status.
func (m *machine) isOld(r *round) bool { return time.Since(r.began) >= viewAge || m.isInDoubt(r) }

// changed is the client.Config.Changed of the machine.
func (m *machine) changed() {
	m.changes.Add(1)
	if m.idle() < recentTime {
		m.demandPoll()
	}
}

func (m *machine) demandPoll() {
	select {
	case m.demand <- struct{}{}:
	default:
	}
}

// refreshIf waits for a new round if the last one is outdated. The machine may end meanwhile.
func (m *machine) refreshIf(ctx context.Context, isOutdated func(*round) bool) {
	last := m.round.Load()
	if !isOutdated(last) {
		return
	}
	m.demandPoll()
	if m.host.isAlone() { // the poll would only time out
		return
	}
	select {
	case <-last.superseded:
	case <-time.After(refreshTime):
	case <-m.ctx.Done():
	case <-ctx.Done():
	}
}

// pollOnDemand polls until the machine is idle, has ended or is gone.
func (m *machine) pollOnDemand(p *poller) (isGone bool) {
	for m.ctx.Err() == nil && m.idle() < idleTime {
		select {
		case <-time.After(idleTime - m.idle()):
		case <-m.ctx.Done():
		case <-m.demand:
			if m.isOld(m.round.Load()) && !m.refresh(p) {
				return true
			}
		}
	}
	return false
}

// refresh polls the nodes, and publishes the round. It returns false instead if the name has to be
// looked up again.
func (m *machine) refresh(p *poller) bool {
	last := m.round.Load()
	_ = sleep.For(m.ctx, refreshPause-time.Since(last.began))
	followsLast := time.Since(last.began) < 2*viewAge && !m.isInDoubt(last)
	next := m.newRound()
	if !p.poll(m.ctx, followsLast) {
		return false
	}
	v, missing := p.await(func(v *view) bool { return v.hasPrompt && v.best.rank == leading })
	_, isFirst := p.client.Origin(m.ctx)
	next.isAnswered = v.hasPrompt
	isStranded := !next.isAnswered && p.lacksAny(next.ready)
	if missing != nil || !isFirst || v.isReplaced || isStranded {
		return false
	}
	m.round.Store(next)
	close(last.superseded)
	return true
}

// lacksAny reports whether an address is unknown to the machine's client. All nodes may have been
// replaced while the machine was idle.
func (p *poller) lacksAny(addresses []string) bool {
	known := p.client.Endpoints()
	return slices.ContainsFunc(addresses, func(a string) bool { return !slices.Contains(known, a) })
}

// find makes the first poll for a machine. The error says why the machine cannot be served.
func (m *machine) find(p *poller) error {
	first := m.newRound()
	p.poll(m.ctx, false)
	v, missing := p.await(func(*view) bool { return false }) // a watch of keys needs all replicas
	if missing != nil {
		return missing
	}
	if len(v.ids) == 0 || v.origin.History.ID == 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		return fmt.Errorf("%w: no node answers for the machine: %v", client.ErrUnavailable,
			cmp.Or(p.failure, v.split, core.ErrBusy))
	}
	first.isAnswered = true
	m.round.Store(first)
	return nil
}

// await waits until all nodes have answered a poll, the view is enough, or pollPause has passed
// since the first answer. The error says that the machine does not exist.
func (p *poller) await(isEnough func(*view) bool) (v *view, missing error) {
	var late <-chan time.Time
	for {
		p.mu.Lock()
		missing = p.missing
		isAsking := slices.ContainsFunc(p.addresses, func(address string) bool {
			return !p.polled[address].asked.IsZero()
		})
		p.mu.Unlock()
		if v = p.publish(); missing != nil || !isAsking || isEnough(v) {
			return v, missing
		}
		if late == nil && v.hasPrompt {
			late = time.After(pollPause)
		}
		select {
		case <-p.answered:
		case <-late:
			return p.publish(), nil
		}
	}
}
