package placement

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestReplaceLetsOtherMachinesGrow(t *testing.T) {
	for _, epoch := range []uint64{1, 2} {
		d := new(directory.Directory)
		d.Nodes = []directory.Node{{ID: 1}, {ID: 2}, {ID: 3, Down: true}, {ID: 4}}
		d.Groups = []*directory.Group{
			settled(10, 1, 1, 2, 3), settled(11, epoch, 4),
		}
		const size = 350 << 20
		holding := func(g core.GroupID) Offer {
			held := map[core.GroupID]Share{g: {Memory: size}}
			return Offer{RoomBytes: 1 << 40, MemoryLimit: 1 << 30, MemoryUsed: size, Held: held}
		}
		f := Facts{
			Offers: map[core.NodeID]Offer{1: holding(10), 2: holding(10), 4: holding(11)},
			Needs:  map[core.GroupID]Need{10: {Memory: size}, 11: {Memory: size}},
		}
		on, _, cause := NewStarts(d, f).Replace(d.Groups[0], 3, noneIsSilent)
		if cause != core.StuckNoRoom {
			t.Errorf("beside a machine of epoch %d: got %v, %q", epoch, on, cause)
		}
	}
}

func TestReplaceNeedsTheLibraries(t *testing.T) {
	d := &directory.Directory{Groups: []*directory.Group{settled(10, 1, 1, 2, 3)}}
	d.Nodes = []directory.Node{{ID: 1}, {ID: 2}, {ID: 3, Down: true}, {ID: 4}}
	f := Facts{Needs: map[core.GroupID]Need{10: {Libraries: []core.LibraryStatus{{Name: "geo"}}}}}
	on, _, cause := NewStarts(d, f).Replace(d.Groups[0], 3, noneIsSilent)
	if cause != core.StuckNoLibrary {
		t.Errorf("got %v, %q", on, cause)
	}
}

// The first machine has arrived on node 4 after that has answered, or is on its way without From.
func TestReplaceCountsTheDiskOfEarlierMoves(t *testing.T) {
	for _, epoch := range []uint64{2, 3} {
		d := new(directory.Directory)
		d.Nodes = []directory.Node{{ID: 1}, {ID: 2}, {ID: 3, Down: true}, {ID: 4}}
		d.Groups = []*directory.Group{settled(10, 2, 1, 2, 4), settled(11, 1, 1, 2, 3)}
		d.Groups[0].Epoch = epoch
		held := map[core.GroupID]Share{}
		if d.Groups[0].IsMoving() {
			held[10] = Share{}
		}
		f := Facts{
			Offers: map[core.NodeID]Offer{4: {RoomBytes: 300 << 20, Held: held}},
			Needs:  map[core.GroupID]Need{10: {Bytes: 200 << 20}, 11: {Bytes: 200 << 20}},
		}
		on, _, cause := NewStarts(d, f).Replace(d.Groups[1], 3, noneIsSilent)
		if cause != core.StuckNoRoom {
			t.Errorf("epoch %d: got %v, %q", epoch, on, cause)
		}
	}
}

func settled(id core.GroupID, epoch uint64, on ...core.NodeID) *directory.Group {
	return &directory.Group{
		ID: id, State: directory.Ready, Epoch: epoch, Settled: epoch, Replicas: on, Holders: on,
		Leader: on[0],
	}
}

func noneIsSilent(core.NodeID) bool { return false }
