package gateway

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestOnlyACurrentNodeChangesWhatIsKnownOfAccessControl(t *testing.T) {
	led := []core.GroupStatus{{Group: core.DefaultGroup, Leader: 1}}
	closed := []core.GroupStatus{
		{Group: core.DefaultGroup, Leader: 1, Unready: "closed", UnreadyCause: core.UnreadyClosed},
	}
	for name, c := range map[string]struct {
		status core.NodeStatus
		want   [3]accessState // after accessUnknown, accessOn and accessOff
	}{
		"loading": {core.NodeStatus{}, [...]accessState{accessUnknown, accessOn, accessOff}},
		"joining": {core.NodeStatus{Access: true, Closed: true},
			[...]accessState{accessUnknown, accessOn, accessOff}},
		"no leader": {core.NodeStatus{Access: true}, [...]accessState{accessOn, accessOn, accessOff}},
		"on": {core.NodeStatus{Access: true, Groups: led},
			[...]accessState{accessOn, accessOn, accessOn}},
		"off": {core.NodeStatus{Groups: led}, [...]accessState{accessOff, accessOff, accessOff}},
		"closed": {core.NodeStatus{Access: true, Closed: true, Groups: closed},
			[...]accessState{accessOff, accessOff, accessOff}},
	} {
		for before, want := range c.want {
			if got := accessState(before).after(&c.status); got != want {
				t.Errorf("%s, after %d: got %d, want %d", name, before, got, want)
			}
		}
	}
}
