package machine

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestListShowsNodesThatTakeNoReplicas(t *testing.T) {
	all := list{{Name: core.DefaultMachine, Nodes: []replica{{Node: 1}, {Node: 2}, {Node: 3}}}}
	all[0].add(replica{Node: 4}, &core.GroupStatus{Machine: "no script yet"})
	all.markNodes(&directory.Directory{
		Nodes: []directory.Node{{ID: 1}, {ID: 2, Down: true}, {ID: 3, Draining: true}},
	})
	var out strings.Builder
	want := "-\nnode 2 is down\nnode 3 is drained,"
	if err := all.Text(&out); err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
