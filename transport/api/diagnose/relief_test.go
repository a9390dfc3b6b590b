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
		"cut link":  {map[core.NodeID][]directory.Move{2: one}, "", ""},
		"no target": {map[core.NodeID][]directory.Move{}, "", ""},
		"no answer": {nil, "", ""},
	} {
		h := newHosting()
		for _, n := range h.nodes {
			groupOf(&n).FeatureLevel = core.FeatureLevel7
		}
		h.nodes[1].Status.Memory = &core.MemoryStatus{UsedBytes: 640 << 20, LimitBytes: 1 << 30}
		h.replica(0, 1).FullNode, h.replica(0, 1).LacksMemory = 2, true
		if name == "too few" {
			h.Census.Directory.Group(11).Wanted = 5
		}
		if name == "cut link" {
			h.nodes[2].Status.Peers[0].HeardMS = 9000
		}
		v := NewView(h.nodes)
		v.Survey(context.Background(), func(_ string, data []byte) ([]byte, error) {
			switch r, _ := directory.DecodeRequest(data); {
			case r.Verb != directory.Relief:
				return directory.Encode(h.Census), nil
			case c.relief == nil:
				return nil, errors.New("busy")
			}
			return directory.Encode(c.relief), nil
		})
		next := map[string]string{}
		for _, f := range v.checkedFindings() {
			next[f.Cause] = strings.Join(f.Next, "\n")
		}
		for cause, want := range map[string]string{"memory_low": c.low, "no_memory": c.noMemory} {
			for _, command := range []string{set, add, "cluster rebalance", "cluster drain 2"} {
				if strings.Contains(next[cause], command) != (command == want) {
					t.Errorf("%s: %s advises\n%s\nwant only %q", name, cause, next[cause], want)
				}
			}
		}
	}
}
