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

// cluster returns a directory with a node for each letter, which is its zone, and machines of three
// replicas. A dash is no zone.
func cluster(t *testing.T, zones string, machines int) *directory.Directory {
	d := new(directory.Directory)
	grow(d, zones)
	for i := range machines {
		on, leader, err := New(d, Facts{}, 3, Need{})
		if err != nil {
			t.Fatal(err)
		}
		d.Groups = append(d.Groups, &directory.Group{
			ID: core.GroupID(i + 2), Name: fmt.Sprint("m", i), State: directory.Ready, Replicas: on,
			Leader: leader,
		})
	}
	return d
}

func grow(d *directory.Directory, zones string) {
	for _, zone := range zones {
		n := directory.Node{ID: core.NodeID(len(d.Nodes) + 1), Zone: strings.Trim(string(zone), "-")}
		d.Nodes = append(d.Nodes, n)
	}
}

// follow carries out moves, each of which has to be valid, and counts those of replicas.
func follow(t *testing.T, d *directory.Directory, moves []directory.Move) (replicas int) {
	t.Helper()
	for _, m := range moves {
		g := d.Group(m.Group)
		if m.To != 0 {
			at := slices.Index(g.Replicas, m.From)
			if at < 0 || slices.Contains(g.Replicas, m.To) {
				t.Fatalf("move %+v of the replicas %v", m, g.Replicas)
			}
			g.Replicas[at] = m.To
			replicas++
		}
		g.Leader = m.Leader
		if !slices.Contains(g.Replicas, m.Leader) {
			t.Fatalf("move %+v leaves the leader outside of %v", m, g.Replicas)
		}
	}
	return replicas
}

// counts returns the replicas and the leaders of each node, and the pairs of replicas in one zone.
func counts(d *directory.Directory) (replicas, leaders []int, pairs int) {
	replicas, leaders = make([]int, len(d.Nodes)), make([]int, len(d.Nodes))
	for _, g := range d.Groups {
		leaders[g.Leader-1]++
		for i, id := range g.Replicas {
			replicas[id-1]++
			for _, other := range g.Replicas[:i] {
				if zone := d.Nodes[id-1].Zone; zone != "" && zone == d.Nodes[other-1].Zone {
					pairs++
				}
			}
		}
	}
	return replicas, leaders, pairs
}

func spread(counts []int) int { return slices.Max(counts) - slices.Min(counts) }

func TestZonesComeBeforeEvenCounts(t *testing.T) {
	replicas, _, pairs := counts(cluster(t, "aabbc", 12))
	if want := []int{6, 6, 6, 6, 12}; pairs != 0 || !slices.Equal(replicas, want) {
		t.Errorf("got %v and %d pairs in a zone, want %v and none", replicas, pairs, want)
	}
}

func TestNewRefusesWhatCannotBePlaced(t *testing.T) {
	d := cluster(t, "abc", 0)
	d.Nodes[0].Down = true
	for _, replicas := range []int{-1, 0, 2, 3, 9} {
		if on, _, err := New(d, Facts{}, replicas, Need{}); err == nil {
			t.Errorf("%d replicas: got %v, want an error", replicas, on)
		}
	}
	on, _, err := New(cluster(t, "ab", 0), Facts{}, DefaultReplicas(2), Need{})
	if err != nil || len(on) != 1 {
		t.Errorf("the default for two nodes: got %v, %v, want one replica", on, err)
	}
}

func TestRebalanceMovesOnlyWhatNewNodesGet(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		before, added := 3+r.IntN(5), 1+r.IntN(6)
		d := cluster(t, strings.Repeat("-", before), 12+r.IntN(40))
		grow(d, strings.Repeat("-", added))
		moved := follow(t, d, Rebalance(d, Facts{}))
		replicas, leaders, _ := counts(d)
		for _, n := range replicas[before:] {
			moved -= n
		}
		if spread(replicas) > 1 || spread(leaders) > 1 || moved != 0 || len(Rebalance(d, Facts{})) > 0 {
			t.Fatalf("replicas %v, leaders %v, %d needless moves, then %v", replicas, leaders, moved,
				Rebalance(d, Facts{}))
		}
	}
}

func TestRebalanceSeparatesZones(t *testing.T) {
	d := cluster(t, "aab", 6)
	grow(d, "c")
	moved := follow(t, d, Rebalance(d, Facts{}))
	replicas, _, pairs := counts(d)
	if want := []int{3, 3, 6, 6}; moved != 6 || pairs != 0 || !slices.Equal(replicas, want) {
		t.Errorf("got %v by %d moves with %d pairs, want %v by 6 with none", replicas, moved, pairs, want)
	}
}

func TestDrainEmptiesANodeOrSaysWhyNot(t *testing.T) {
	d := cluster(t, "aabbc", 12)
	moves, err := Drain(d, Facts{}, 1)
	follow(t, d, moves)
	replicas, leaders, pairs := counts(d)
	if want := []int{0, 12, 6, 6, 12}; !slices.Equal(replicas, want) || leaders[0]+pairs != 0 {
		t.Errorf("got %v, leaders %v, %d pairs, %v; want %v", replicas, leaders, pairs, err, want)
	}
	if moves, err := Drain(cluster(t, "abc", 1), Facts{}, 1); err == nil ||
		!strings.Contains(err.Error(), "all other nodes already hold one;") {
		t.Errorf("of three nodes: got %v, %v, want an error that names them", moves, err)
	}
}

func TestRepairReplacesARemovedNodeInItsZone(t *testing.T) {
	d := cluster(t, "abcba", 1)
	d.Nodes = d.Nodes[1:]
	on, leader, err := NewStarts(d, Facts{}).Repair(d.Groups[0])
	if want := []core.NodeID{2, 3, 5}; !slices.Equal(on, want) || !slices.Contains(on, leader) {
		t.Errorf("got %v led by %d, %v; want %v", on, leader, err, want)
	}
}
