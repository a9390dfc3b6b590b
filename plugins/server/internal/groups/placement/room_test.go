package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

const mib, limit = 1 << 20, 960 * mib

// holding returns the offer of a node whose machines take so many MiB, beginning with default.
func holding(sizes ...int64) Offer {
	o := Offer{RoomBytes: 1 << 40, MemoryLimit: limit, Held: map[core.GroupID]Share{}}
	for i, size := range sizes {
		o.Held[core.DefaultGroup+core.GroupID(i)] = Share{Memory: size * mib}
		o.MemoryUsed += size * mib
	}
	return o
}

// offering returns the facts with the Nth offer for node N.
func offering(offers ...Offer) Facts {
	f := Facts{Offers: map[core.NodeID]Offer{}, Needs: map[core.GroupID]Need{}}
	for i, o := range offers {
		f.Offers[core.NodeID(i+1)] = o
		for id, held := range o.Held {
			f.Needs[id] = Need{Memory: max(f.Needs[id].Memory, held.Memory)}
		}
	}
	return f
}

// hosting returns a directory with so many nodes, and a machine for each list of replicas.
func hosting(nodes int, machines ...[]core.NodeID) *directory.Directory {
	d := new(directory.Directory)
	grow(d, strings.Repeat("-", nodes))
	for i, on := range machines {
		d.Groups = append(d.Groups, &directory.Group{
			ID: core.GroupID(i + 2), Name: fmt.Sprint("m", i), State: directory.Ready, Replicas: on,
			Leader: on[0],
		})
	}
	return d
}

func TestReplicaLeavesOtherMachinesTheMemoryToGrow(t *testing.T) {
	earlier := holding(0, 320)
	earlier.Held = nil
	beside := capacity.GrowthCeiling(limit, 320*mib) - capacity.Resume.Of(limit) - 320*mib
	stall := capacity.Stall.Of(limit)
	for name, c := range map[string]struct {
		offer     Offer
		isRebuilt bool
		most      int64
	}{
		"beside a machine":       {holding(0, 320), false, beside},
		"beside a large default": {holding(320), false, beside},
		"beside a small default": {holding(30), false, stall - 30*mib},
		"beside a full machine":  {holding(0, 570), false, limit / negligibleShare},
		"beside a stalled one":   {holding(0, 730), false, 0},
		"rebuilt":                {holding(0, 320), true, stall - 320*mib},
		"an earlier version":     {earlier, false, stall - 320*mib},
	} {
		d := hosting(1, []core.NodeID{1})
		if len(c.offer.Held) == 1 {
			d.Groups = nil
		}
		for _, memory := range []int64{c.most, c.most + 1} {
			_, _, err := New(d, offering(c.offer), 1, Need{Memory: memory, IsRebuilt: c.isRebuilt})
			if (err == nil) != (memory == c.most) {
				t.Errorf("%s: got %v for %d bytes, want room for %d", name, err, memory, c.most)
			}
		}
	}
}

func TestEmptyMachinesDoNotTakeANodeBeyondItsLimit(t *testing.T) {
	d, o := hosting(1, []core.NodeID{1}), holding(0)
	o.MemoryUsed = capacity.Peak.Of(limit)
	if _, _, err := New(d, offering(o), 1, Need{}); err != nil {
		t.Errorf("on a full node: %v", err)
	}
	o.MemoryUsed++
	const want = "needs 1.00 MiB of memory, but node 1 uses 864 MiB of its 960 MiB"
	if _, _, err := New(d, offering(o), 1, Need{}); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestOneNodeWithoutMemoryDoesNotStopSignUps(t *testing.T) {
	d, full := hosting(3, []core.NodeID{1, 2, 3}), holding(0)
	full.MemoryUsed = capacity.Peak.Of(limit) + 1
	on, _, err := NewOrFewer(d, offering(holding(0), holding(0), full), 3, Need{})
	if got := fmt.Sprint(on, err); got != "[1 2] <nil>" {
		t.Errorf("got %s, want the nodes 1 and 2", got)
	}
}

func TestRefusalHasTheFigures(t *testing.T) {
	d, o := hosting(1, []core.NodeID{1}), holding(0, 320)
	o.RoomBytes, o.GrowthBytes = 500*mib, 300*mib
	for want, need := range map[string]Need{
		"needs 300 MiB of memory, but node 1 uses 320 MiB of its 960 MiB of memory, and its " +
			"other machines stop growing at 600 MiB, so it can take 250 MiB. Give the nodes more " +
			"memory": {Memory: 300 * mib},
		"needs 201 MiB of disk, but node 1 has 500 MiB free on its disk beyond the reserve, and " +
			"its other machines stop growing below 300 MiB, so it can take 200 MiB. Give the nodes " +
			"more disk space": {Bytes: 201 * mib},
	} {
		if _, _, err := New(d, offering(o), 1, need); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, need := range []Need{{Bytes: 200 * mib}, {Bytes: 500 * mib, IsRebuilt: true}} {
		if _, _, err := New(d, offering(o), 1, need); err != nil {
			t.Errorf("%+v: %v", need, err)
		}
	}
}

func TestReplicasOnTheirWayCount(t *testing.T) {
	for name, begin := range map[string]func(*directory.Directory, *directory.Group){
		"created": func(_ *directory.Directory, g *directory.Group) {
			g.State, g.Replicas = directory.Creating, []core.NodeID{1}
		},
		"moving": func(_ *directory.Directory, g *directory.Group) {
			g.From, g.Replicas = g.Replicas, []core.NodeID{1}
		},
		"lagging": func(_ *directory.Directory, g *directory.Group) { g.Replicas = []core.NodeID{1, 2} },
		"planned": func(d *directory.Directory, g *directory.Group) {
			d.Plan = []directory.Move{{Group: g.ID, From: 2, To: 1, Leader: 1}}
		},
		"unplaced": func(d *directory.Directory, _ *directory.Group) { d.Groups = nil },
	} {
		for _, arrived := range []int64{0, 100, 320} {
			d, f := hosting(2, []core.NodeID{2}), offering(holding(0))
			begin(d, d.Groups[0])
			if d.Plan == nil && d.Groups != nil {
				f = offering(holding(0, arrived))
			}
			f.Needs[2] = Need{Memory: 320 * mib, IsUnplaced: true}
			room := RoomOn(d, f, 1)
			if fits, over := room(Need{Memory: 250 * mib}), room(Need{Memory: 251 * mib}); fits != nil ||
				over == nil {
				t.Errorf("%s, %d MiB there: got %v and %v, want room for 250 MiB", name, arrived, fits, over)
			}
		}
	}
}

func TestMovesAvoidNodesWhoseMachinesWouldStop(t *testing.T) {
	d := hosting(4, []core.NodeID{1, 2, 3}, []core.NodeID{4})
	crowded := holding(0, 0, 320)
	delete(crowded.Held, 2)
	f := offering(holding(0, 320), holding(0, 320), holding(0, 320), crowded)
	if moves, err := Drain(d, f, 1); !strings.Contains(fmt.Sprint(err), "node 4 uses 320 MiB") {
		t.Errorf("drain: got %v, %v, want the figures of node 4", moves, err)
	}
	if on, _, err := Resize(d, f, d.Groups[1], 3); err == nil {
		t.Errorf("resize: got %v, want an error", on)
	}
	d.Nodes[0].Draining = true
	if moved := follow(t, d, Rebalance(d, f)); moved > 0 {
		t.Errorf("a rebalance moves %d replicas", moved)
	}
	d.Nodes = d.Nodes[1:]
	if on, _, err := NewStarts(d, f).Repair(d.Groups[0]); !slices.Contains(on, 4) {
		t.Errorf("repair: got %v, %v, want node 4", on, err)
	}
	d.Nodes, f.Offers[5] = append(d.Nodes, directory.Node{ID: 5}), holding(0, 0, 200)
	d.Groups[1].Replicas = []core.NodeID{4, 5}
	f.Needs[3] = Need{}
	if on, _, err := NewStarts(d, f).Repair(d.Groups[0]); !slices.Contains(on, 5) {
		t.Errorf("repair: got %v, %v, want node 5, whose machine goes on growing", on, err)
	}
}

func TestRebalanceLeavesTheSpaceForSnapshots(t *testing.T) {
	d := cluster(t, "---", 3)
	grow(d, "-")
	f := factsOf(d, 1000, 1000, 1000)
	large := map[core.GroupID]Share{core.DefaultGroup: {Bytes: 950}}
	f.Offers[4] = Offer{RoomBytes: 1000, GrowthBytes: 950, Held: large}
	if moved := follow(t, d, Rebalance(d, f)); moved > 0 {
		t.Errorf("a rebalance moves %d replicas", moved)
	}
}

func TestClusterIsEmptyWhileItIsRestored(t *testing.T) {
	d, f, now := hosting(1, []core.NodeID{1}), offering(holding(1)), time.Unix(0, 0)
	if !IsEmpty(hosting(1), f, false, now) || IsEmpty(hosting(1), offering(holding(31)), true, now) ||
		IsEmpty(d, f, true, now) {
		t.Error("want only a cluster with nothing but a small default to be empty")
	}
	d.Groups[0].History.After, d.Groups[0].Epoch = 7, 1
	if !IsEmpty(d, f, true, now) || IsEmpty(d, f, false, now) ||
		IsEmpty(d, f, true, now.Add(restoreTime)) {
		t.Error("want a restored machine to count for a copy, and after restoreTime")
	}
}

func TestWantedReplicasAreRebuilt(t *testing.T) {
	d := hosting(5, []core.NodeID{1}, []core.NodeID{1, 2, 3, 4, 5})
	other := holding(0, 0, 320)
	f, g := offering(holding(0, 320, 320), other, other, other, other), d.Groups[0]
	for _, c := range []struct{ wanted, replicas int }{{0, 3}, {3, 3}, {5, 3}, {3, 5}} {
		g.Wanted = c.wanted
		if _, _, err := Resize(d, f, g, c.replicas); (err == nil) != (c.replicas <= c.wanted) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestClusterIsNotEmptyForACopyBesideAnother(t *testing.T) {
	d, f := hosting(1), offering(holding(1))
	f.Needs[2] = Need{Memory: mib, IsUnplaced: true}
	if now := time.Unix(0, 0); IsEmpty(d, f, false, now) || !IsEmpty(d, f, true, now) {
		t.Error("want a machine that is being placed to count like one that was just restored")
	}
}

func TestRecoveredMachineIsNotARestoredOne(t *testing.T) {
	d, f, now := hosting(1, []core.NodeID{1}, []core.NodeID{1}), offering(holding(1)), time.Unix(1, 0)
	old, g := d.Groups[0], d.Groups[1]
	old.Name, old.State, old.History.ID = g.Name, directory.Dropped, 7
	g.History.After, g.Epoch, g.Changed = 7, 1, 100
	old.Changed = 99
	if !IsEmpty(d, f, true, now) {
		t.Error("a machine that was dropped and then restored counts")
	}
	old.Changed = 101
	if IsEmpty(d, f, true, now) {
		t.Error("a machine that has replaced another does not count")
	}
	d.Groups, g.Replaces = d.Groups[1:], old.ID
	if IsEmpty(d, f, true, now) {
		t.Error("a machine that is to replace another does not count")
	}
}

func TestSmallDefaultDoesNotGuardTheDisk(t *testing.T) {
	for _, c := range []struct {
		limit   int64
		held    Share
		isSmall bool
	}{
		{limit, Share{100 * mib, 30 * mib}, true},
		{limit, Share{100 * mib, 31 * mib}, false},
		{0, Share{30 * mib, 30 * mib}, true},
		{0, Share{31 * mib, 30 * mib}, false},
	} {
		f := offering(Offer{
			RoomBytes: 960 * mib, GrowthBytes: 30 * mib, MemoryLimit: c.limit,
			Held: map[core.GroupID]Share{core.DefaultGroup: c.held},
		})
		if _, _, err := New(hosting(1), f, 1, Need{Bytes: 960 * mib}); (err == nil) != c.isSmall {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
