package placement

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// factsOf gives node N the Nth room, and all groups a size of 100 bytes.
func factsOf(d *directory.Directory, rooms ...int64) Facts {
	f := Facts{Offers: map[core.NodeID]Offer{}, Needs: map[core.GroupID]Need{}}
	for i, room := range rooms {
		f.Offers[core.NodeID(i+1)] = Offer{RoomBytes: room}
	}
	for _, g := range d.Groups {
		f.Needs[g.ID] = Need{Bytes: 100}
	}
	return f
}

func TestReplicasGoWhereThereIsSpace(t *testing.T) {
	d := cluster(t, "---", 3)
	grow(d, "--")
	moves, err := Drain(d, factsOf(d, 0, 0, 0, 99, 1000), 1)
	if err != nil || len(moves) != 3 ||
		slices.ContainsFunc(moves, func(m directory.Move) bool { return m.To != 5 }) {
		t.Errorf("got %v, %v, want three moves to node 5", moves, err)
	}
	// Each fits alone, but not all three.
	if moves, err := Drain(d, factsOf(d, 0, 0, 0, 99, 250), 1); err == nil ||
		!strings.Contains(err.Error(), "without free capacity: nodes [4 5]. It needs 100 B of disk") {
		t.Errorf("got %v, %v, want an error that names the nodes", moves, err)
	}
	if moved := follow(t, d, Rebalance(d, factsOf(d, 0, 0, 0, 99, 150))); moved != 0 {
		t.Errorf("a rebalance moves %d replicas to nodes that have no space to spare", moved)
	}
	on, _, _ := New(d, factsOf(d, 1, 1, 1, 0, 0), 3, Need{})
	if !slices.Equal(on, d.Groups[0].Replicas) {
		t.Errorf("a new machine is on %v, want none of the nodes at their reserve", on)
	}
}

func TestRebalanceMovesToNodesWithTheServices(t *testing.T) {
	d := cluster(t, "---", 1)
	grow(d, "-")
	f, bank := factsOf(d, 1000, 1000, 1000, 1000), []string{"bank"}
	f.Needs[2], f.Offers[4] = Need{Services: bank}, Offer{RoomBytes: 1000, Services: bank}
	follow(t, d, Rebalance(d, f))
	if g := d.Groups[0]; g.Leader != 4 || len(Rebalance(d, f)) > 0 {
		t.Errorf("got %v led by %d, then %v; want node 4 to lead", g.Replicas, g.Leader, Rebalance(d, f))
	}
}

func TestDrainFindsAnotherTargetForAStalledMove(t *testing.T) {
	d := cluster(t, "---", 1)
	grow(d, "--")
	g := d.Groups[0]
	g.From, g.Replicas, g.Leader, g.Stalled = g.Replicas, []core.NodeID{2, 3, 4}, 2, true
	d.Nodes[3].Down = true
	want := []directory.Move{{Group: g.ID, From: 1, To: 5, Leader: 2}}
	if moves, err := Drain(d, Facts{}, 1); !slices.Equal(moves, want) {
		t.Errorf("got %v, %v, want %v", moves, err, want)
	}
	d.Nodes[4].Down = true
	if moves, err := Drain(d, Facts{}, 1); len(moves) > 0 || err != nil {
		t.Errorf("without another node: got %v, %v, want the move to stay", moves, err)
	}
}
