package engine

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Sound returns an error if the state of this replica may differ from the majority's:
// core.ErrNoGroup, core.ErrQuarantined, or core.ErrBusy until its replay is compared.
func (e *Engine) Sound(id core.GroupID) error {
	g := e.byID[id]
	switch {
	case g == nil:
		return core.ErrNoGroup
	case g.replay.isPending():
		return fmt.Errorf("%w: the node is still replaying its log", core.ErrBusy)
	case !g.stateTrusted():
		return g.replay.refusal(g)
	}
	return nil
}

// MembershipAt returns the membership in force at an index of an open group, or the oldest one
// known.
func (e *Engine) MembershipAt(id core.GroupID, i core.Index) core.Membership {
	return e.byID[id].raft.MembershipAt(i)
}
