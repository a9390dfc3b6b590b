package machines

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestVotersAreLimited(t *testing.T) {
	add := func(id core.NodeID) core.ChangeStep {
		return core.ChangeStep{Op: core.ChangeAdd, Node: id}
	}
	remove := core.ChangeStep{Op: core.ChangeRemove, Node: 1}
	members := []core.MemberStatus{
		{ID: 1, Role: "voter"}, {ID: 2, Role: "voter"}, {ID: 3, Role: "voter"},
		{ID: 4, Role: "joining"}, {ID: 5, Role: "learner"},
	}
	for _, c := range []struct {
		steps    []core.ChangeStep
		learners int
	}{
		{[]core.ChangeStep{add(6)}, 0},
		{[]core.ChangeStep{add(6), add(7)}, 1},
		{[]core.ChangeStep{add(6), add(7), remove}, 0},
		{[]core.ChangeStep{add(6), {Op: core.ChangePromote, Node: 5}}, 1},
		{[]core.ChangeStep{add(6), {Op: core.ChangeReplace, Node: 1, By: 5}}, 0},
		{[]core.ChangeStep{add(6), add(7), {Op: core.ChangeReplace, Node: 1, By: 5}}, 1},
	} {
		isChanged, learners := limitVoters(&core.Change{Steps: c.steps}, members), 0
		for _, s := range c.steps {
			if s.Learner {
				learners++
			}
		}
		if learners != c.learners || isChanged != (learners > 0) {
			t.Errorf("got %+v and %t, want %d learners", c.steps, isChanged, c.learners)
		}
	}
}
