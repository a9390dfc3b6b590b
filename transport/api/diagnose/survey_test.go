package diagnose

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// mirrored returns the census of a machine whose replicas are like those of the default group.
func mirrored(w []Node) *directory.Census {
	g := &directory.Group{ID: 10, Name: "pay", State: directory.Ready}
	c := &directory.Census{Directory: &directory.Directory{Groups: []*directory.Group{g}}}
	for _, n := range w {
		r := directory.Replica{GroupStatus: *n.Group()}
		r.Group, g.Replicas = g.ID, append(g.Replicas, n.ID)
		c.Nodes = append(c.Nodes, directory.Holding{Node: n.ID, Replicas: []directory.Replica{r}})
	}
	return c
}

func TestMachineToleratesAsMuchAsDefaultOnTheSameLinks(t *testing.T) {
	pairs := [][2]core.NodeID{{2, 3}, {2, 4}, {2, 5}, {3, 4}, {3, 5}, {4, 5}}
	for set := range 1 << len(pairs) {
		w := greetingNodes(5)
		for i, pair := range pairs {
			if set&(1<<i) != 0 {
				cut(w, pair[0], pair[1], "", "")
			}
		}
		v := NewView(w)
		v.setCensus(mirrored(w))
		if got, want := v.machines[0].Tolerance(), v.Tolerance(); got != want {
			t.Errorf("cuts %06b: got %d, want %d", set, got, want)
		}
	}
}

func TestNodeThatMissesASurveyIsAskedItself(t *testing.T) {
	w := greetingNodes(3)
	for want, own := range map[string][]directory.Holding{
		"the weakest tolerates 1 failure": mirrored(w).Nodes[:1],
		"no answer; asked at e:1: busy":   nil,
		"state unknown":                   mirrored(w).Nodes[1:2], // another node answers
	} {
		v, c := NewView(w), mirrored(w)
		c.Nodes[0] = directory.Holding{Node: 1, Error: "no answer"}
		v.CompleteCensus(c, func(string, []byte) ([]byte, error) {
			if own == nil {
				return nil, errors.New("busy")
			}
			return directory.Encode(directory.Census{Directory: c.Directory, Nodes: own}), nil
		})
		v.setCensus(c)
		if got := fmt.Sprint(v.checkedReport()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
