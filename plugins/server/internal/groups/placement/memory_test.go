package placement

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestReplicasGoWhereThereIsMemory(t *testing.T) {
	d := cluster(t, "---", 3)
	grow(d, "--")
	using := func(used ...int64) Facts {
		f := Facts{Offers: map[core.NodeID]Offer{}, Needs: map[core.GroupID]Need{}}
		for i, bytes := range used {
			f.Offers[core.NodeID(i+1)] = Offer{RoomBytes: 1 << 40, MemoryLimit: 1000, MemoryUsed: bytes}
		}
		for _, g := range d.Groups {
			f.Needs[g.ID] = Need{Memory: 100}
		}
		return f
	}
	moves, err := Drain(d, using(0, 0, 0, 700, 0), 1)
	if err != nil || len(moves) != 3 ||
		slices.ContainsFunc(moves, func(m directory.Move) bool { return m.To != 5 }) {
		t.Errorf("got %v, %v, want three moves to node 5", moves, err)
	}
	// Each fits alone, but not all three.
	if moves, err := Drain(d, using(0, 0, 0, 700, 500), 1); err == nil ||
		!strings.Contains(err.Error(), "without free capacity: nodes [4 5]. It needs 100 B of "+
			"memory") {
		t.Errorf("got %v, %v, want an error that names the nodes", moves, err)
	}
	if on, _, _ := New(d, using(0, 0, 0, 600, 600), 3, Need{}); slices.Max(on) > 3 {
		t.Errorf("a new machine is on %v, want none of the nodes that are short of memory", on)
	}
}
