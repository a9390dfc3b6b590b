package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestJoiningNodeJudgesAccessControlOnceItIsUpToDate(t *testing.T) {
	for _, isProtected := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			caughtUp := time.Now().Add(time.Minute)
			status := func() core.NodeStatus {
				g := core.GroupStatus{Group: core.DefaultGroup, Leader: 1, AppliedIndex: 1}
				if time.Now().Before(caughtUp) {
					g.Unready = "the node is catching up"
				}
				return core.NodeStatus{Groups: []core.GroupStatus{g}, Access: isProtected && g.Unready == ""}
			}
			if isOpen := joinsOpenCluster(t.Context(), status); isOpen == isProtected {
				t.Errorf("access control %t: got open %t", isProtected, isOpen)
			}
		})
	}
}
