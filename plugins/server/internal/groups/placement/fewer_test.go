package placement

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNewOrFewerLeavesOutOneReplicaForAnAbsentNode(t *testing.T) {
	for _, c := range []struct {
		nodes    string // up, down, silent, or x: down and drained
		replicas int
		want     string
	}{
		{"uuu", 3, "[1 2 3]"},
		{"udu", 3, "[1 3]"},
		{"usu", 3, "[1 3]"},
		{"uduu", 3, "[1 3 4]"},
		{"uss", 3, "[1 2 3]"},
		{"uuuud", 5, "[1 2 3 4]"},
		{"uuudd", 5, "5 replicas need"},
		{"udd", 3, "3 replicas need"},
		{"uux", 3, "3 replicas need"},
		{"uu", 3, "3 replicas need"},
		{"d", 1, "1 replicas need"},
	} {
		d := cluster(t, strings.Repeat("-", len(c.nodes)), 0)
		f := Facts{Offers: map[core.NodeID]Offer{}}
		for i, state := range c.nodes {
			d.Nodes[i].Down, d.Nodes[i].Draining = state == 'd' || state == 'x', state == 'x'
			if state == 'u' {
				f.Offers[d.Nodes[i].ID] = Offer{RoomBytes: 1 << 30}
			}
		}
		on, _, err := NewOrFewer(d, f, c.replicas, Need{})
		if got := fmt.Sprint(on, err); !strings.Contains(got, c.want) {
			t.Errorf("%d replicas on %s: got %s, want %s", c.replicas, c.nodes, got, c.want)
		}
	}
}
