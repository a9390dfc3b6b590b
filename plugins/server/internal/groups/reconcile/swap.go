package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// A new replica usually votes before the old one is removed. If the old one is silent, three of
// four voters answer in between, and the loss of the new one stops the group. So a replica that
// replaces a silent voter joins as a learner, and one joint change swaps their votes. The two
// voters that stay are a majority throughout.

// add adds the missing members of a move, and records its epoch.
func (r *Reconciler) add(
	t task, g *directory.Group, s *core.GroupStatus, target, missing []core.NodeID,
) {
	list := steps(core.ChangeAdd, missing)
	if len(list) == 1 && r.heals() {
		list[0].Learner = replaceable(s, target) != 0
	}
	r.changeMembers(t, g, list, false)
}

// promote gives votes to the learners of a move. Raft promotes the joining members by itself.
func (r *Reconciler) promote(
	t task, g *directory.Group, s *core.GroupStatus, target []core.NodeID,
) {
	learners := slices.DeleteFunc(slices.Clone(target), func(id core.NodeID) bool {
		m, _ := member(s, id)
		return m.Role != "learner"
	})
	switch silent := replaceable(s, target); {
	case len(learners) == 0:
	case silent == 0:
		r.changeMembers(t, g, steps(core.ChangePromote, learners), false)
	default: // refused until the learner has caught up
		swap := core.ChangeStep{Op: core.ChangeReplace, Node: silent, By: learners[0]}
		r.changeMembers(task{kind: swapping, group: g.ID}, g, []core.ChangeStep{swap}, false)
	}
}

// replaceable returns a silent voter that a move removes, if exactly one node of the target lacks a
// vote; else zero.
func replaceable(s *core.GroupStatus, target []core.NodeID) core.NodeID {
	voting := voters(s)
	if len(except(target, voting)) != 1 {
		return 0
	}
	for _, id := range except(voting, target) {
		if m, _ := member(s, id); !m.Alive && id != s.Leader {
			return id
		}
	}
	return 0
}
