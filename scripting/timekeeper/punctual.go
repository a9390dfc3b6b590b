package timekeeper

import (
	"errors"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Expiring is a machine with rows that expire; *scripting.Machine is one.
type Expiring interface {
	// NextExpiry returns when the next row expires, in milliseconds since 1970, if one does.
	NextExpiry() (ms int64, ok bool)
}

// expired is an Expiring machine whose queries run in parallel with its commands.
type expired interface {
	// LastExpiry returns the index of the last entry at which rows expired. It changes before the
	// result of NextExpiry does.
	LastExpiry() core.Index
}

var _ expired = (*scripting.Machine)(nil)

// Punctual is a node whose linearizable queries do not return rows that have expired by the clock.
// Rows expire by the time of the log. So while a row is overdue, linearizable queries wait for an
// entry that is proposed after their arrival. All waiting queries share one entry.
//
// A replica that has just started or that lags may not have the row yet when a query arrives. So
// Punctual checks again at the reply, when the replica has applied all that the query has read.
type Punctual struct {
	core.Service
	group   core.GroupID
	machine Expiring
	expired expired // machine, or nil
	clock   Clock

	buffers, checks sync.Pool // of *[]core.Request and *check, so that Submit does not allocate

	mu      sync.Mutex
	asked   bool           // an entry was requested and is outstanding
	waiting []core.Request // requests that wait for that entry
	later   []core.Request // requests that arrived later and wait for the next entry
}

// NewPunctual returns a Punctual for the queries of a group, whose machine is m.
func NewPunctual(s core.Service, g core.GroupID, m Expiring, c Clock) *Punctual {
	e, _ := m.(expired)
	p := &Punctual{Service: s, group: g, machine: m, expired: e, clock: c}
	p.buffers.New = func() any { return new([]core.Request) }
	p.checks.New = func() any { return new(check) }
	return p
}

// Submit implements core.Service.
func (p *Punctual) Submit(requests []core.Request) {
	if !slices.ContainsFunc(requests, p.covers) {
		p.Service.Submit(requests)
		return
	}
	now := p.clock.Wall() / 1e6
	overdue := p.overdue(now)
	buffer := p.buffers.Get().(*[]core.Request)
	passed := (*buffer)[:0]
	var waiting []core.Request
	for _, r := range requests {
		switch {
		case !p.covers(r):
			passed = append(passed, r)
		case overdue:
			waiting = append(waiting, r)
		default:
			c := p.checks.Get().(*check)
			*c = check{punctual: p, query: r, arrived: now}
			r.Caller = c
			passed = append(passed, r)
		}
	}
	if len(passed) > 0 {
		p.Service.Submit(passed)
	}
	clear(passed)
	*buffer = passed
	p.buffers.Put(buffer)
	if len(waiting) > 0 {
		p.wait(waiting)
	}
}

// check is the Caller of a query that was passed on because no row was overdue at its arrival.
type check struct {
	punctual *Punctual
	query    core.Request // with the original Caller
	arrived  int64        // milliseconds since 1970
}

// HasLeft implements core.Leaver.
func (c *check) HasLeft(token uint64) bool {
	l, ok := c.query.Caller.(core.Leaver)
	return ok && l.HasLeft(token)
}

// Replied passes the reply on, unless the query may have read a row that was due at its arrival.
// It then repeats the query.
func (c *check) Replied(token uint64, r core.Reply) {
	p, query, arrived := c.punctual, c.query, c.arrived
	*c = check{}
	p.checks.Put(c)
	switch {
	case r.Err == nil && p.overdue(arrived):
		p.wait([]core.Request{query})
	case r.Err == nil && p.expired != nil && p.expired.LastExpiry() > r.Index:
		// The query read a view, and rows have expired since. The current state has none overdue.
		p.Service.Submit([]core.Request{query})
	default:
		query.Caller.Replied(token, r)
	}
}

// covers reports whether r is a query that must not return overdue rows.
func (p *Punctual) covers(r core.Request) bool {
	return r.Group == p.group && r.Kind == core.RequestQuery && isFresh(r.Level)
}

// isFresh reports whether queries of this level reflect all writes acknowledged before them.
func isFresh(l core.ReadLevel) bool { return l == core.Linearizable || l == core.Lease }

// overdue reports whether a row should have expired by now, in milliseconds since 1970.
func (p *Punctual) overdue(now int64) bool {
	ms, ok := p.machine.NextExpiry()
	return ok && ms <= now
}

// maxWaiting is the maximum number of waiting queries. Others are answered core.ErrBusy.
const maxWaiting = 65_536

// wait makes queries wait for an entry that is requested from now on.
func (p *Punctual) wait(queries []core.Request) {
	p.mu.Lock()
	room := min(len(queries), maxWaiting-len(p.waiting)-len(p.later))
	asked := p.asked
	p.asked = true
	if asked {
		p.later = append(p.later, queries[:room]...)
	} else {
		p.waiting = append(p.waiting, queries[:room]...)
	}
	p.mu.Unlock()
	refuse(queries[room:], core.ErrBusy)
	if !asked {
		p.Service.Submit([]core.Request{{
			Group: p.group, Kind: core.RequestCommand, Data: scripting.Fire(), Caller: p,
		}})
	}
}

// Replied receives the outcome of the entry; see core.Caller. A row may still be there if the clock
// of the leader is behind that of this node.
func (p *Punctual) Replied(_ uint64, r core.Reply) {
	p.mu.Lock()
	waiting, later := p.waiting, p.later
	p.waiting, p.later, p.asked = nil, nil, false
	p.mu.Unlock()
	switch {
	case r.Err == nil:
		p.Service.Submit(waiting)
	case errors.Is(r.Err, core.ErrUnknownOutcome): // queries do not have this outcome
		refuse(waiting, core.ErrBusy)
	default:
		refuse(waiting, r.Err)
	}
	if len(later) > 0 {
		p.Submit(later)
	}
}

func refuse(requests []core.Request, err error) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Err: err})
	}
}
