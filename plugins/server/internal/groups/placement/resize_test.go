package placement

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestResizeKeepsTheBestReplicas(t *testing.T) {
	for _, c := range []struct {
		zones    string
		down     []int // among the nodes, from 0
		replicas int
		want     string
	}{
		{"-----", nil, 1, "[2] 2"},
		{"-----", []int{1, 2, 3, 4}, 1, "[1] 1"},
		{"aabbc", nil, 3, "[2 3 5] 2"},
		{"aabbc", []int{4}, 3, "[1 2 3] 2"},
		{"-----", []int{0, 1, 2}, 3, "fewer than 3"},
		{"--------", []int{5}, 7, "[1 2 3 4 5 7 8] 2"},
		{"------", nil, 7, "7 replicas need"},
		{"-----", nil, 4, "odd number"},
	} {
		d := cluster(t, c.zones, 0)
		g := &directory.Group{State: directory.Ready, Replicas: []core.NodeID{1, 2, 3, 4, 5}, Leader: 2}
		d.Groups = append(d.Groups, g)
		for _, i := range c.down {
			d.Nodes[i].Down = true
		}
		on, leader, err := Resize(d, Facts{}, g, c.replicas)
		if got := fmt.Sprint(on, leader, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
