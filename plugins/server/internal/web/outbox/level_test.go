package outbox

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestLeaderSendsNoCallsBelowTheServedLevel(t *testing.T) {
	for level, want := range map[core.FeatureLevel]core.Term{
		core.ServedLevel - 1: 0, core.ServedLevel: 7,
	} {
		r := &Runner{status: func() (core.GroupStatus, core.History) {
			return core.GroupStatus{Role: "leader", Term: 7, FeatureLevel: level}, core.History{}
		}}
		if got, _ := r.Leads(); got != want {
			t.Errorf("level %d: got the term %d, want %d", level, got, want)
		}
	}
}
