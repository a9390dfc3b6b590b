package diagnose

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
)

func TestFindingNamesTheCauseThatItFollowsFrom(t *testing.T) {
	fullDisk := func(h *hosting) {
		h.nodes[2].Status.Disk.FreeBytes = 0
		h.replica(0, 3).Stalled = core.StalledDisk
		h.replica(1, 3).SnapshotFailure = &core.SnapshotFailure{}
	}
	for name, c := range map[string]struct {
		change func(h *hosting)
		want   string
	}{
		"a dead host": {func(h *hosting) {
			*h = *stuckFor(core.StuckNoNode)
		}, "down cannot_heal<down"},
		"a lost majority": {func(h *hosting) { h.kill(1); h.kill(2) },
			"no_quorum down<no_quorum down<no_quorum machine_no_quorum<no_quorum"},
		"the host of an only replica": {func(h *hosting) { h.only(0, 3); h.kill(3) },
			"machine_no_quorum down<machine_no_quorum"},
		"a failing replica of another machine": {func(h *hosting) {
			h.only(0, 1)
			h.replica(0, 1).Error, h.replica(1, 1).Error = "not yet", "no library"
		}, "machine_no_quorum machine_no_leader replica_fails"},
		"a full disk": {fullDisk, "stalled disk_low<stalled no_snapshots<stalled"},
		"another node's disk": {func(h *hosting) {
			fullDisk(h)
			h.nodes[1].Status.Disk.FreeBytes = 0
		}, "stalled disk_low<stalled no_snapshots<stalled disk_low"},
		"memory beside a disk": {func(h *hosting) {
			h.nodes[2].Status.Disk.FreeBytes = 0
			h.replica(0, 3).Stalled = core.StalledMemory
		}, "stalled disk_low"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := hostingOf(2)
			c.change(h)
			var got []string
			for _, f := range h.view().checkedFindings() {
				got = append(got, strings.TrimSuffix(f.Cause+"<"+f.Follows, "<"))
				if f.Guide != causeTable[f.Cause].page {
					t.Errorf("%s has the guide %q", f.Cause, f.Guide)
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}
