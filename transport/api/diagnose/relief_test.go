package diagnose

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestFindingsNameTheMoveThatFreesANode(t *testing.T) {
	const set, add = "machine set m1 --nodes 3,4,5", "cluster add ID"
	one := []directory.Move{{Group: 11, From: 1, To: 5}, {Group: 11, From: 2, To: 4}}
	for name, c := range map[string]struct {
		relief        map[core.NodeID][]directory.Move // nil: the node refuses
		low, noMemory string                           // the only moves that the findings advise
	}{
		"one machine": {map[core.NodeID][]directory.Move{2: one}, set, set},
		"several": {
			map[core.NodeID][]directory.Move{2: append(one, directory.Move{Group: 12, From: 2, To: 4})},
			"cluster rebalance", "cluster rebalance",
		},
		"too few":   {map[core.NodeID][]directory.Move{2: one}, "cluster rebalance", "cluster rebalance"},
		"no target": {map[core.NodeID][]directory.Move{}, "", ""},
		"no answer": {nil, "", ""},
	} {
		h := withFullSecond()
		if name == "too few" {
			h.Census.Directory.Group(11).Wanted = 5
		}
		next := h.remediesWith(c.relief)
		for cause, want := range map[string]string{"memory_low": c.low, "no_memory": c.noMemory} {
			for _, command := range []string{set, add, "cluster rebalance", "cluster drain 2"} {
				if strings.Contains(next[cause], command) != (command == want) {
					t.Errorf("%s: %s advises\n%s\nwant only %q", name, cause, next[cause], want)
				}
			}
		}
	}
}

func TestMoveIsAdvisedOnlyIfItCanEnd(t *testing.T) {
	stall := func(h *hosting, id core.NodeID) { groupOf(&h.nodes[id-1]).Stalled = core.StalledDisk }
	lead := func(h *hosting, id core.NodeID) { // of m1, in place of node 1
		old, next := h.replica(1, 1), h.replica(1, id)
		old.GroupStatus, next.GroupStatus = next.GroupStatus, old.GroupStatus
		for _, n := range h.nodes {
			h.replica(1, n.ID).Leader = id
		}
	}
	for name, c := range map[string]struct {
		change func(*hosting)
		want   bool
	}{
		"nothing is in the way":           {func(*hosting) {}, true},
		"the node that it leaves leads":   {func(h *hosting) { lead(h, 2) }, true},
		"a follower that leaves is stuck": {func(h *hosting) { stall(h, 2) }, true},
		"a node that stays is down":       {func(h *hosting) { h.kill(3) }, true},
		"its leader cannot learn of it":   {func(h *hosting) { lead(h, 2); stall(h, 2) }, false},
		"the next leader cannot either":   {func(h *hosting) { stall(h, 3) }, false},
		"a link is cut": {func(h *hosting) {
			h.nodes[2].Status.Peers[0].HeardMS = 9000
		}, false},
		"the machine cannot commit": {func(h *hosting) {
			h.replica(1, 2).Stalled, h.replica(1, 3).Stalled = core.StalledDisk, core.StalledDisk
		}, false},
		"the directory cannot commit": {func(h *hosting) { stall(h, 2); h.kill(3) }, false},
	} {
		h := withFullSecond()
		c.change(h)
		next := h.remediesWith(map[core.NodeID][]directory.Move{2: {{Group: 11, From: 2, To: 4}}})
		if got := next["no_memory"]; !strings.Contains(got, "more memory") ||
			strings.Contains(got, "machine set m1 --nodes 1,3,4") != c.want {
			t.Errorf("%s: got\n%s\nwant more memory, and a move: %v", name, got, c.want)
		}
	}
}

// withFullSecond returns a cluster in which node 2 has no memory for m0 to grow.
func withFullSecond() *hosting {
	h := newHosting()
	for _, n := range h.nodes {
		groupOf(&n).FeatureLevel = core.FeatureLevel7
	}
	h.nodes[1].Status.Memory = &core.MemoryStatus{UsedBytes: 640 << 20, LimitBytes: 1 << 30}
	h.replica(0, 1).FullNode, h.replica(0, 1).LacksMemory = 2, true
	return h
}

// remediesWith returns the remedies of each cause, given the reply to directory.Relief; nil: none.
func (h *hosting) remediesWith(relief map[core.NodeID][]directory.Move) map[string]string {
	v := NewView(h.nodes)
	v.Survey(context.Background(), func(_ string, data []byte) ([]byte, error) {
		switch r, _ := directory.DecodeRequest(data); {
		case r.Verb != directory.Relief:
			return directory.Encode(h.Census), nil
		case relief == nil:
			return nil, errors.New("busy")
		}
		return directory.Encode(relief), nil
	})
	next := map[string]string{}
	for _, f := range v.checkedFindings() {
		next[f.Cause] = strings.Join(f.Next, "\n")
	}
	return next
}
