package guard

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

const (
	// catchUpTime bounds the wait for the leader. After it, the node only allows requests, based on
	// the policy that it has.
	catchUpTime = 750 * time.Millisecond
	// maxRetries bounds how often one call is checked again.
	maxRetries = 4
	// The bounds of the calls that wait in one queue.
	maxWaiting, maxWaitingBytes = 16384, 64 << 20
	// pollTime is the time between two attempts of the tasks that Start begins.
	pollTime = 100 * time.Millisecond
)

// backlog counts the calls in a queue.
type backlog struct {
	calls, bytes int
	weight       int64
	held         map[core.Credentials]int64 // the weight by sender, who may not be known as a user
}

// add counts a call if there is room for it.
func (b *backlog) add(c *call) bool {
	if b.calls >= maxWaiting || b.bytes >= maxWaitingBytes {
		return false
	}
	if from := c.request.Credentials; from != nil && b.weight >= uncountedBytes {
		if b.held == nil {
			b.held = map[core.Credentials]int64{}
		}
		own := b.held[from.Key()]
		if own > 0 && core.ExceedsShare(own+c.weight(), b.weight+c.weight(), maxWaitingBytes) {
			return false
		}
		b.held[from.Key()] = own + c.weight()
	}
	b.weight += c.weight()
	b.calls, b.bytes = b.calls+1, b.bytes+len(c.request.Data)
	return true
}

// retries holds the calls that wait for the node to catch up. Each group has its own queue, so that
// one without a leader delays no other.
type retries struct {
	mu     sync.Mutex
	queues map[core.GroupID]*queue // of the groups for which catchUp runs
}

type queue struct {
	calls   []*call
	backlog backlog
}

// retry checks a call again once the node has applied what the leader of the default group has
// committed by now.
func (g *Guard) retry(c *call) {
	if c.retried++; c.retried > maxRetries {
		c.tryAgain() // this node or the leader stays behind
		return
	}
	g.enqueue(c, core.DefaultGroup)
}

// enqueue checks a call again after an attempt to catch up with a group.
func (g *Guard) enqueue(c *call, group core.GroupID) {
	r := &g.retries
	r.mu.Lock()
	q := r.queues[group]
	if q == nil {
		q = new(queue)
		r.queues[group] = q
		g.spawn(func() { g.catchUp(group) })
	}
	hasRoom := q.backlog.add(c)
	if hasRoom {
		q.calls = append(q.calls, c)
	}
	r.mu.Unlock()
	if !hasRoom {
		c.fail(core.ErrBusy)
	}
}

// take removes all calls that wait for a group. If there are none, catchUp must end.
func (r *retries) take(group core.GroupID) (calls []*call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.queues[group]
	if calls, *q = q.calls, (queue{}); len(calls) == 0 {
		delete(r.queues, group)
	}
	return calls
}

// catchUp makes one linearizable query for all calls that wait, whose result does not matter, and
// checks them again.
func (g *Guard) catchUp(group core.GroupID) {
	for calls := g.retries.take(group); len(calls) > 0; calls = g.retries.take(group) {
		ctx, cancel := context.WithTimeout(g.ctx, catchUpTime)
		reply := ask(ctx, g.config.Service, barrier(group))
		cancel()
		for _, c := range calls {
			switch {
			case reply.Err != nil:
			case isOther(group):
				c.own.reach(&c.request, reply.Index)
			default:
				c.isCurrent = true
			}
		}
		g.checkAgain(calls)
	}
}

// barrier returns a query that is answered once a replica of a group is up to date.
func barrier(group core.GroupID) core.Request {
	return core.Request{
		Group: group, Kind: core.RequestQuery, Level: core.Linearizable, User: access.NodeUser,
	}
}

// checkAgain checks calls that have waited.
func (g *Guard) checkAgain(calls []*call) {
	b := g.newBatch()
	b.recovery = g.recoveryToken()
	for _, c := range calls {
		if g.ctx.Err() != nil {
			c.fail(core.ErrClosed)
			continue
		}
		b.add(c)
	}
	b.submit()
}

// replay returns the policy after the entries of the log that follow the snapshot and an index. An
// entry that may not be committed does not turn access control off.
func (g *Guard) replay(applied core.Index) (*access.Policy, error) {
	p := g.config.State().Policy
	state, err := g.config.Store.State(core.DefaultGroup)
	if err != nil {
		return nil, fmt.Errorf("read the users in the log: %w", err)
	}
	lo := max(applied, p.Index, state.Start.Index, state.Snapshot.Index) + 1
	for e, err := range nodedir.Entries(g.config.Store, lo, state.Last.Index+1) {
		if err != nil {
			return nil, fmt.Errorf("read the users in the log: %w", err)
		}
		s, content, _ := p.DecodeStamp(e.Data)
		if e.Kind != core.EntrySession || s.Content != access.OfChange || !p.Upholds(s.User, s.Checked) {
			continue
		}
		if next, f := p.Apply(content, e); f == nil {
			next.Enabled = next.Enabled || p.Enabled && e.Index > state.Hard.Commit
			p = next
		}
	}
	return p, nil
}

// awaitReplay drops the policy of the log once its entries are applied or overwritten.
func (g *Guard) awaitReplay() {
	for logged := g.logged.Load(); logged != nil && sleep.For(g.ctx, pollTime) == nil; {
		if s := g.group(); s.AppliedIndex > 0 && s.AppliedIndex >= min(logged.Index, s.LastIndex) {
			g.logged.Store(nil)
			return
		}
	}
}

// awaitReady sets wasReady. From then on Authorize needs no status, which a hung node cannot
// provide.
func (g *Guard) awaitReady() {
	for !g.wasReady.Load() && sleep.For(g.ctx, pollTime) == nil {
		s := g.group()
		isCurrent := s.Unready == "" || s.UnreadyCause == core.UnreadyClosed
		g.wasReady.Store(s.AppliedIndex > 0 && s.Leader != 0 && isCurrent)
	}
}

// mayBeEnabledInLog reports whether entries or a snapshot that the node has stored and not applied
// may turn access control on. It reads the disk.
func (g *Guard) mayBeEnabledInLog() bool {
	applied := g.group().AppliedIndex
	p, err := g.replay(applied)
	if err != nil || p.Enabled {
		return true
	}
	state, err := g.config.Store.State(core.DefaultGroup)
	return err != nil || state.Snapshot.Index > applied
}

// group returns the status of the default group.
func (g *Guard) group() core.GroupStatus {
	s, _ := g.config.Service.Status().Group(core.DefaultGroup)
	return s
}
