package archive

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestVotersHaveTheirTurnsBeforeLearners(t *testing.T) {
	g := core.GroupStatus{Leader: 4, Members: []core.MemberStatus{
		{ID: 1, Role: "learner"}, {ID: 2, Role: "learner"},
		{ID: 3, Role: "voter"}, {ID: 4, Role: "voter"}, {ID: 5, Role: "voter"},
	}}
	for want, id := range []core.NodeID{3, 5, 1, 2, 4} {
		if got := followersBefore(id, &g); got != want {
			t.Errorf("node %d: got rank %d, want %d", id, got, want)
		}
	}
}
