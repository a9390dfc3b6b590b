package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// remindPause is the time between two rounds of the queries that make nodes keep changes of keys.
	// A node that has restarted has to keep them before the last of the others stops.
	remindPause = 250 * time.Millisecond
	// remindTime bounds such a round.
	remindTime = time.Second
	// remindLinger is how long the rounds continue after the last query of a client. An idle watcher
	// has one every AliveTime.
	remindLinger = 3 * AliveTime
	// searchTime bounds the search for a node that has the changes which another lacks.
	searchTime = 2 * time.Second
)

// Relay is a service in front of several nodes that answers queries for changes of keys as if they
// were one node. Each node keeps changes on its own, from the first query for them until it stops.
// So while there are such queries, Relay makes all nodes keep changes, and answers from one that
// has those which the client needs. It passes other requests on.
type Relay struct {
	core.Service
	nodes   func() []core.NodeID
	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	reminder  core.Request // the request of the most recently answered client
	asked     time.Time    // when that client was answered; zero: remind is not running
	overQuota time.Time    // when a reminder last exceeded the quota of its user
}

// NewRelay returns a relay over a service that honours core.Request.Node. nodes returns those that
// may answer; it does not block, and may be called from several goroutines.
func NewRelay(s core.Service, nodes func() []core.NodeID) *Relay {
	ctx, cancel := context.WithCancel(context.Background())
	return &Relay{Service: s, nodes: nodes, ctx: ctx, cancel: cancel}
}

// Close answers the queries for changes that are under way. After it no goroutine of r runs.
func (r *Relay) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}

// Submit implements core.Service.
func (r *Relay) Submit(requests []core.Request) {
	lo := 0
	for i := range requests {
		if q, ok := changesQueryOf(&requests[i]); ok && requests[i].Node == 0 {
			r.Service.Submit(requests[lo:i])
			r.start(requests[i], q)
			lo = i + 1
		}
	}
	r.Service.Submit(requests[lo:])
}

// start answers a query for changes on a goroutine.
func (r *Relay) start(request core.Request, q changesQuery) {
	answer := func() { // ends with the requests to the nodes, and with Close
		reply, err := r.changes(request, q)
		if _, isRefused := errors.AsType[*core.Failure](err); err != nil && !isRefused {
			reply = (core.Reply{Err: err, Leader: reply.Leader})
			if r.ctx.Err() != nil {
				reply.Err = core.ErrClosed
			}
		}
		request.Caller.Replied(request.Token, reply)
	}
	if !r.spawn(answer) {
		request.Caller.Replied(request.Token, core.Reply{Err: core.ErrClosed})
	}
}

// spawn runs f on a goroutine, unless r is closed.
func (r *Relay) spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	r.running.Go(f)
	return true
}

// changes answers a query. The first one is repeated once all nodes keep changes, because its
// client takes the index of the answer as its position.
func (r *Relay) changes(request core.Request, q changesQuery) (core.Reply, error) {
	p, err := r.read(r.ctx, request)
	if err != nil {
		return p.reply, err
	}
	reminder := Topic{Name: q.prefix, Keys: true}.request(Place{}, 0)
	reminder.Credentials = shared(request.Credentials)
	if !r.renew(reminder, false) {
		r.remindAll(reminder)
		r.renew(reminder, true)
		p, err = r.read(r.ctx, request)
	}
	if err == nil && q.limit > 0 && !p.hasAllFrom(q.at) {
		p = r.search(request, q.at, p)
	}
	return p.reply, err
}

func (r *Relay) read(ctx context.Context, request core.Request) (page, error) {
	return readPage(ctx, func() (core.Reply, error) { return ask(ctx, r.Service, request) })
}

// renew gives remind a newer query, and reports whether it runs. mayStart starts it if needed.
func (r *Relay) renew(reminder core.Request, mayStart bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.asked.IsZero() {
		if !mayStart || r.ctx.Err() != nil {
			return false
		}
		r.running.Go(r.remind) // ends after remindLinger, and with Close
	}
	r.reminder, r.asked = reminder, time.Now()
	return true
}

// remind repeats remindAll, because nodes restart and others join. The rounds overlap, so that a
// node that does not answer delays no other. They pause if the user has no quota to spare.
func (r *Relay) remind() {
	for sleep.For(r.ctx, remindPause) == nil {
		r.mu.Lock()
		reminder, isPaused := r.reminder, time.Since(r.overQuota) < AliveTime
		isOver := time.Since(r.asked) > remindLinger
		if isOver {
			r.reminder, r.asked = core.Request{}, time.Time{}
		}
		r.mu.Unlock()
		if isOver {
			return
		}
		if !isPaused {
			r.spawn(func() { r.remindAll(reminder) })
		}
	}
}

// remindAll asks each node for changes until it keeps them, within remindTime.
func (r *Relay) remindAll(reminder core.Request) {
	ctx, cancel := context.WithTimeout(r.ctx, remindTime)
	defer cancel()
	var asking sync.WaitGroup
	for _, node := range r.nodes() {
		request := reminder
		request.Node = node
		asking.Go(func() { // ends with ctx
			if _, err := r.read(ctx, request); errors.Is(err, access.ErrQuota) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.overQuota = time.Now()
			}
		})
	}
	asking.Wait()
}

// search asks all nodes for a page that is no older than best, which lacks changes from a position
// on. It returns the first that has them all, or else the one that lacks least.
func (r *Relay) search(request core.Request, at Place, best page) page {
	nodes := r.nodes()
	found := make(chan page, len(nodes))
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(r.ctx, searchTime)
	defer cancel()
	request.Level, request.MaxStale, request.AtLeast = core.Stale, 0, best.reply.Index
	for _, node := range nodes {
		request := request
		request.Node = node
		asking.Go(func() { // ends with ctx
			p, _ := r.read(ctx, request) // without an answer, first is zero
			found <- p
		})
	}
	for range nodes {
		switch p := <-found; {
		case p.first == 0:
		case p.hasAllFrom(at):
			return p
		case p.first < best.first:
			best = p
		}
	}
	return best
}
