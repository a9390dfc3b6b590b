package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestMachineWithFewerReplicasThanWantedIsReported(t *testing.T) {
	for _, c := range []struct {
		wanted  int
		isLater bool
		remedy  string // the first one; empty: no finding
	}{
		{0, false, ""},
		{3, false, "wait until"},
		{3, true, "wait until"},
		{5, false, "cluster add"},
		{5, true, ""},
	} {
		h := newHosting()
		h.only(0, 1)
		h.Directory.Groups[0].Wanted, h.Directory.Groups[0].WantedLater = c.wanted, c.isLater
		list, text := adviceOn(h.view(), "few_replicas")
		if (list == nil) != (c.remedy == "") || list != nil &&
			(!strings.Contains(list[0].Next[0], c.remedy) || !strings.Contains(text, "--replicas 1")) {
			t.Errorf("%+v: got %s", c, text)
		}
	}
}

func TestMachineWithoutItsLastReplicaIsNotReduced(t *testing.T) {
	h := newHosting()
	h.Directory.Groups[0].Replicas, h.Directory.Groups[0].Wanted = []core.NodeID{1, 2}, 3
	_, text := adviceOn(h.view(), "few_replicas")
	if !strings.Contains(text, "by itself") || strings.Contains(text, "--replicas 1") {
		t.Errorf("got %s", text)
	}
}

func TestRestoreWithFewerReplicasKeepsTheWantedNumber(t *testing.T) {
	h := recovered()
	h.Directory.Groups[7].Replicas = []core.NodeID{4, 5, 6, 7, 8}
	_, text := adviceOn(h.view(), "machine_no_quorum")
	if !strings.Contains(text, "--replicas 3 --wanted-replicas 5") {
		t.Errorf("got %s", text)
	}
}
