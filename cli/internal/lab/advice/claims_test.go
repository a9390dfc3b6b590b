package advice

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestFalseAlarmsAreCaught(t *testing.T) {
	scenario{seed: 1, voters: 3, parts: "mistakes"}.run(t, func(o *operator) {
		h := follower(o)
		want := func(cause string, want bool) {
			t.Helper()
			o.asked = time.Now()
			f := diagnose.Finding{Cause: cause, Nodes: []core.NodeID{h.ID}}
			if got := isTrue(o, asking{}, f); got != want {
				t.Errorf("%s: got %t, want %t", cause, got, want)
			}
			if !want && o.isOfOthers(f) {
				t.Errorf("a false %s is left to other parts", cause)
			}
		}
		o.changed = time.Now()
		want("replica_not_ready", true)
		o.Pass(rules.SettleTime)
		want("replica_not_ready", false)
		want("disk_low", false)
		want("history_short", false)
		h.Volume.Fill(1 << 20)
		want("disk_low", true)
		want("replica_not_ready", true)
	})
}
