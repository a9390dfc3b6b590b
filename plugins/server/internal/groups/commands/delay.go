package commands

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// Delays reports whether the leader must keep a call out of the log for now: the first list is not
// decided, or the call might stop the leader.
func (e *Enabler) Delays(q *engine.Proposal, call []byte) bool {
	if !e.own.IsListed || q.Group != core.DefaultGroup {
		return false
	}
	name := e.config.Lister.CommandName(call)
	if name == "" {
		return false
	}
	c, isSettled := e.config.Applied(), e.settled.Load() == uint64(q.Term)
	if c == nil {
		return !isSettled
	}
	mayBeEnabled := !isSettled || c.IsEnabled(name)
	return mayBeEnabled && !e.has(name)
}

// Gate returns a service that answers core.ErrBusy to a call of a command that this binary has, but
// that the list lacks. That holds only until the leader has asked this node, and the call would be
// refused as unknown. callOf returns the call in a request, and whether there is one.
func (e *Enabler) Gate(next core.Service, callOf func(*core.Request) ([]byte, bool)) core.Service {
	if !e.own.IsListed {
		return next
	}
	return gate{next, e, callOf}
}

type gate struct {
	core.Service
	enabler *Enabler
	callOf  func(*core.Request) ([]byte, bool)
}

// Submit implements core.Service.
func (g gate) Submit(requests []core.Request) {
	lo := 0
	for i := range requests {
		if g.isUnreported(&requests[i]) {
			g.Service.Submit(requests[lo:i:i])
			answer.All(requests[i:i+1], answer.Busy("the leader has not learned of this command yet"))
			lo = i + 1
		}
	}
	g.Service.Submit(requests[lo:])
}

func (g gate) isUnreported(r *core.Request) bool {
	c := g.enabler.config.Applied()
	if c == nil || r.Group != core.DefaultGroup {
		return false
	}
	call, ok := g.callOf(r)
	if !ok || len(call) == 0 {
		return false
	}
	name := g.enabler.config.Lister.CommandName(call)
	return !c.Has(name) && g.enabler.has(name)
}
