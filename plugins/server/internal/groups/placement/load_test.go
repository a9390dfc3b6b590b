package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// fleet is a cluster whose nodes and machines have sizes, in MiB.
type fleet struct {
	*directory.Directory
	limits []int64
	sizes  []int64
}

func newFleet(limits ...int64) *fleet {
	return &fleet{Directory: hosting(len(limits)), limits: limits}
}

// with adds so many machines of a size on some nodes, or else where New places them.
func (c *fleet) with(machines int, size int64, on ...core.NodeID) *fleet {
	for range machines {
		g := &directory.Group{
			ID: core.GroupID(len(c.Groups) + 2), Name: fmt.Sprint("m", len(c.Groups)),
			State: directory.Ready, Replicas: slices.Clone(on),
		}
		if on == nil {
			g.Replicas, g.Leader, _ = New(c.Directory, c.facts(nil), 3, Need{Memory: size * mib})
		} else {
			g.Leader = on[len(c.Groups)%len(on)]
		}
		c.Groups, c.sizes = append(c.Groups, g), append(c.sizes, size)
	}
	return c
}

// facts returns what the nodes report. With noise, each figure is off by up to 1%.
func (c *fleet) facts(noise *rand.Rand) Facts {
	bytes := func(size int64) int64 {
		if noise == nil {
			return size * mib
		}
		return size*mib - noise.Int64N(size*mib/100+1)
	}
	var offers []Offer
	for i, limit := range c.limits {
		o := holding(0)
		o.MemoryLimit = bytes(limit)
		for k, g := range c.Groups {
			if slices.Contains(g.Replicas, core.NodeID(i+1)) {
				o.Held[g.ID] = Share{Memory: bytes(c.sizes[k])}
				o.MemoryUsed += o.Held[g.ID].Memory
			}
		}
		offers = append(offers, o)
	}
	return offering(offers...)
}

// used returns the MiB on each node.
func (c *fleet) used() (used []int64) {
	f := c.facts(nil)
	for _, n := range c.Nodes {
		used = append(used, f.Offers[n.ID].MemoryUsed/mib)
	}
	return used
}

func (c *fleet) rebalance(t *testing.T) int {
	return follow(t, c.Directory, Rebalance(c.Directory, c.facts(nil)))
}

// halfFull has two machines that fill three nodes, and two empty ones on three others.
func halfFull() *fleet {
	return newFleet(192, 192, 192, 192, 192, 192).with(2, 60, 1, 2, 3).with(2, 0, 4, 5, 6)
}

func TestRebalanceRelievesFullNodes(t *testing.T) {
	c := halfFull()
	c.rebalance(t)
	if !slices.Equal(c.used(), []int64{60, 60, 60, 60, 60, 60}) {
		t.Errorf("got %v MiB, want 60 on each node", c.used())
	}
	c = newFleet(1000, 1000).with(2, 320, 1).with(1, 190, 2).with(1, 0, 2)
	c.rebalance(t)
	if slices.Max(c.used()) != 510 {
		t.Errorf("got %v MiB, want the full node relieved although the other then warns", c.used())
	}
}

func TestRebalanceDoesNotMoveMuchForLittle(t *testing.T) {
	for name, c := range map[string]*fleet{
		"one machine":      newFleet(1000, 1000).with(1, 300, 1),
		"a gain of a 15th": newFleet(1000, 1000).with(2, 150, 1).with(1, 140, 2),
		"nearly even":      newFleet(1000, 1000).with(103, 0, 1).with(100, 0, 2),
	} {
		if moved := c.rebalance(t); moved != 0 {
			t.Errorf("%s: got %d moves, want none", name, moved)
		}
	}
	c := newFleet(1000, 1000).with(1, 300, 1).with(1, 100, 1)
	c.rebalance(t)
	if !slices.Equal(c.used(), []int64{300, 100}) {
		t.Errorf("got %v MiB, want the smaller machine moved", c.used())
	}
}

func TestNodesAreUsedInProportionToTheirMemory(t *testing.T) {
	created := newFleet(1000, 1000, 1000, 1000, 2000, 2000).with(80, 0)
	moved := newFleet(1000, 1000, 1000, 1000, 2000, 2000).with(80, 0, 1, 2, 3)
	moved.rebalance(t)
	for _, c := range []*fleet{created, moved} {
		replicas, _, _ := counts(c.Directory)
		for i, n := range replicas {
			if want := int(c.limits[i]) * 3 / 100; n < want-2 || n > want+2 {
				t.Errorf("got %v replicas, want about %d on node %d", replicas, want, i+1)
			}
		}
	}
}

func TestAllPlacementsAvoidTheNodeWithMoreMemoryInUse(t *testing.T) {
	c := newFleet(1000, 1000, 1000, 1000, 1000).with(1, 0, 1, 2, 3).with(1, 100, 4).with(5, 0, 5)
	d, f, g := c.Directory, c.facts(nil), c.Groups[0]
	created, _, _ := New(d, f, 3, Need{})
	drained, _ := Drain(d, f, 1)
	d.Nodes = d.Nodes[1:]
	rebuilt, _, _ := NewStarts(d, f).Repair(g)
	if got := fmt.Sprint(created, drained[0].To, rebuilt); got != "[1 2 3] 5 [2 3 5]" {
		t.Errorf("got %s, want nothing on node 4", got)
	}
}

func TestBriefFactsWeighTheReplicasThatTheyOmit(t *testing.T) {
	c := newFleet(1000, 1000).with(2, 0, 1).with(3, 0, 2)
	f := c.facts(nil)
	o := f.Offers[1]
	o.StatesMemory = 2 * mib
	f.Offers[1] = o
	if on, _, _ := New(c.Directory, f, 1, Need{}); on[0] != 2 {
		t.Errorf("got %v, want node 2", on)
	}
}

// TestBriefFactsCountAReplicaOnce has machines that are negligible only on the larger node.
func TestBriefFactsCountAReplicaOnce(t *testing.T) {
	c := newFleet(2000, 2000, 4000).with(400, 3, 1, 3).with(400, 3, 2, 3)
	f := c.facts(nil)
	o := f.Offers[3]
	o.Held, o.StatesMemory = map[core.GroupID]Share{2: o.Held[2]}, o.MemoryUsed
	f.Offers[3] = o
	if err := RoomOn(c.Directory, f, 3)(Need{Memory: 20 * mib}); err != nil {
		t.Error(err)
	}
}

func TestSecondRebalanceMovesNothingDespiteNoise(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for round := range 200 {
		var limits []int64
		for range 4 + r.IntN(4) {
			limits = append(limits, []int64{1024, 1024, 1024, 2048}[r.IntN(4)])
		}
		c := newFleet(limits...).with(r.IntN(4), 20+r.Int64N(70), 1, 2, 3).with(r.IntN(9), 9, 2, 3, 4).
			with(r.IntN(40), 0, 1, 2, 3)
		follow(t, c.Directory, Rebalance(c.Directory, c.facts(r)))
		if again := Rebalance(c.Directory, c.facts(r)); len(again) > 0 {
			t.Fatalf("round %d: with %v of %v MiB, got the moves %v", round, c.used(), limits, again)
		}
	}
}

func TestMovesThatBeginTogetherShareTheRoom(t *testing.T) {
	c := newFleet(1000, 1000).with(16, 8, 1).with(1, 500, 2)
	starts, begun := NewStarts(c.Directory, c.facts(nil)), 0
	for range 2 { // a repeated proposal takes no more
		begun = 0
		for _, g := range c.Groups[:16] {
			if starts.Check(c.Directory, directory.Move{Group: g.ID, From: 1, To: 2}) == nil {
				starts.Begin(g, []core.NodeID{2}, 2)
				begun++
			}
		}
	}
	if begun != 9 { // (2/3 − 1/32) × 1000 − 500/8 − 500 = 72.9
		t.Errorf("got %d moves of 8 MiB, want 9", begun)
	}
}

func TestMoveToChecksEachNode(t *testing.T) {
	for want, change := range map[string]func(c *fleet){
		"[4 5 6] 5 <nil>":        func(*fleet) {},
		"node 6 is not a member": func(c *fleet) { c.Nodes = c.Nodes[:5] },
		"node 5 is down":         func(c *fleet) { c.Nodes[4].Down = true },
		"node 4 is drained":      func(c *fleet) { c.Nodes[3].Draining = true },
		"node 6 does not answer": func(c *fleet) { c.limits = c.limits[:5] },
		"stop growing":           func(c *fleet) { c.with(1, 70, 5) },
		"no majority":            func(c *fleet) { c.Nodes[0].Down, c.Nodes[1].Down = true, true },
	} {
		c := halfFull()
		change(c)
		on, leader, err := MoveTo(c.Directory, c.facts(nil), c.Groups[0], []core.NodeID{6, 4, 5})
		if got := fmt.Sprint(on, leader, err); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestReliefIsAcceptedWhileAnotherReplicaIsDown(t *testing.T) {
	c := halfFull()
	c.Nodes[2].Down = true
	f := c.facts(nil)
	delete(f.Offers, 3)
	moves := Relief(c.Directory, f)[1]
	if len(moves) != 2 {
		t.Fatalf("got %v, want a machine to leave the nodes 1 and 2", moves)
	}
	g := c.Group(moves[0].Group)
	if _, _, err := MoveTo(c.Directory, f, g, []core.NodeID{3, moves[0].To, moves[1].To}); err != nil {
		t.Error(err)
	}
	if _, _, err := MoveTo(c.Directory, f, g, []core.NodeID{3}); err == nil {
		t.Error("the only replica may be on a node that is down")
	}
}

func TestReliefPrefersAMachineThatHasItsReplicas(t *testing.T) {
	c := newFleet(1000, 1000).with(1, 400, 1).with(1, 150, 1)
	c.Groups[1].Wanted = 3
	if moves := Relief(c.Directory, c.facts(nil))[1]; len(moves) != 1 || moves[0].Group != 2 {
		t.Errorf("got %v, want a move of the larger machine", moves)
	}
}

func TestReliefNamesOnlyMovesThatHelp(t *testing.T) {
	for name, c := range map[string]struct {
		*fleet
		machines int     // that move
		used     []int64 // afterwards
	}{
		"one machine":    {halfFull(), 1, []int64{60, 60, 60, 60, 60, 60}},
		"the smallest":   {newFleet(1000, 1000).with(1, 400, 1).with(1, 150, 1), 1, []int64{400, 150}},
		"many machines":  {newFleet(1000, 1000).with(12, 50, 1), 6, []int64{300, 300}},
		"a larger node":  {newFleet(1000, 2000).with(1, 600, 1), 1, []int64{0, 600}},
		"an equal node":  {newFleet(1000, 1000).with(1, 600, 1), 0, []int64{600, 0}},
		"all nodes full": {newFleet(1000, 1000).with(2, 300, 1).with(2, 290, 2), 0, []int64{600, 580}},
		"no node full":   {newFleet(1000, 1000).with(2, 200, 1), 0, []int64{400, 0}},
	} {
		moves := Relief(c.Directory, c.facts(nil))[1]
		machines := map[core.GroupID]bool{}
		for _, m := range moves {
			machines[m.Group] = true
		}
		follow(t, c.Directory, moves)
		if len(machines) != c.machines || !slices.Equal(c.fleet.used(), c.used) {
			t.Errorf("%s: got %v and then %v MiB, want %d machines and %v", name, moves, c.fleet.used(),
				c.machines, c.used)
		}
	}
}

func BenchmarkRebalanceOfAThousand(b *testing.B) {
	c := newFleet(1024, 1024, 1024, 1024, 1024).with(1000, 0, 1, 2, 3)
	f := c.facts(nil)
	for b.Loop() {
		Rebalance(c.Directory, f)
	}
}
