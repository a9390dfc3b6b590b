package diagnose

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestHistoryIsShortOnlyIfNoReplicaHasIt(t *testing.T) {
	whole := &core.RetainedLog{Index: 1, KeepMS: 3600e3}
	short := &core.RetainedLog{Index: 90, KeepMS: 3600e3, LacksMS: 600e3}
	for name, c := range map[string]struct {
		logs [3]*core.RetainedLog
		want int
	}{
		"young":              {[3]*core.RetainedLog{whole, whole, whole}, 0},
		"two are new":        {[3]*core.RetainedLog{short, whole, short}, 0},
		"an earlier version": {[3]*core.RetainedLog{short, short, {Index: 5}}, 0},
		"all are short":      {[3]*core.RetainedLog{short, short, nil}, 1},
	} {
		nodes := healthyNodes()
		for i := range nodes {
			groupOf(&nodes[i]).Retained = c.logs[i]
		}
		got := NewView(nodes).checkedFindings()
		if len(got) != c.want || c.want > 0 && (got[0].Severity != Warning ||
			got[0].Evidence[0] != "the retained log reaches back 50m0s of 1h0m0s, to entry 90") {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
