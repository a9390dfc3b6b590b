package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// startWait holds, after a start, the replicas that are the only voter of their group. Only other
// nodes can tell that the data of this one are an older copy, and such a replica would serve
// without asking any. The wait ends once they have had the chance:
//
//   - every other member of core.DefaultGroup has sent a message, so it has accepted the node, and
//   - every other replica has caught up, so its leader has compared the logs.
//
// It ends after Config.PeerWait at the latest, because the other nodes may be lost.
type startWait struct {
	hasBegun, isOver bool
	unheard          []core.NodeID
}

// step begins, continues or ends the wait, before the engine handles the messages.
func (w *startWait) step(e *Engine, messages []core.Message) {
	if !w.hasBegun && !w.begin(e) {
		w.isOver = true
		return
	}
	for i := range messages {
		w.unheard = slices.DeleteFunc(w.unheard, func(id core.NodeID) bool {
			return id == messages[i].From
		})
	}
	if int64(e.ticks)*e.config.Tick < e.config.PeerWait &&
		(len(w.unheard) > 0 || slices.ContainsFunc(e.groups, (*group).isCatchingUp)) {
		return
	}
	w.isOver, e.out.Unheard = true, w.unheard
	for _, g := range e.groups {
		if g.awaitsPeers {
			e.touch(g)
			g.awaitsPeers = false
			g.bar()
			g.raft.Campaign()
		}
	}
}

// begin holds the replicas that have to wait, and reports whether there are any.
func (w *startWait) begin(e *Engine) (holdsAny bool) {
	w.hasBegun = true
	root := e.byID[core.DefaultGroup]
	if root == nil || e.config.PeerWait == 0 {
		return false
	}
	for _, m := range root.members().Members {
		if m.ID != root.node {
			w.unheard = append(w.unheard, m.ID)
		}
	}
	for _, g := range e.groups {
		voters := g.members().With(core.Voter | core.Outgoing)
		if g.root != nil && len(w.unheard) > 0 && slices.Equal(voters, []core.NodeID{g.node}) {
			e.touch(g)
			g.awaitsPeers, holdsAny = true, true
			g.bar()
		}
	}
	return holdsAny
}

// isCatchingUp reports whether a replica that does not wait has yet to apply what was committed
// when it first reached a leader.
func (g *group) isCatchingUp() bool {
	return !g.awaitsPeers && (g.readiness.first == 0 || g.readiness.applied < g.readiness.first)
}
