package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// redirectReads ends the queries that wait for entries at a follower of Events.Stalled. They get a
// *core.NotLeaderError, so that they are repeated elsewhere. Those with Request.Local keep waiting.
func (g *group) redirectReads(out *Effects) {
	if g == nil || g.leads() {
		return
	}
	for i := range g.ready {
		r := &g.ready[i]
		r.requests = slices.DeleteFunc(r.requests, func(q core.Request) bool {
			if !q.Local {
				g.answer(q.Caller, q.Token, &core.NotLeaderError{Leader: g.raft.Leader()}, out)
			}
			return !q.Local
		})
	}
	g.ready = slices.DeleteFunc(g.ready, func(r read) bool { return len(r.requests) == 0 })
}
