package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// crowded returns a cluster with machines of these sizes on the nodes 1 to 3, and further nodes
// with these offers. The ids ascend in the order of the indexes in order.
func crowded(sizes []Share, order []int, further ...Offer) (*directory.Directory, Facts) {
	d, o := hosting(3+len(further)), holding(0)
	for at, i := range order {
		id := core.GroupID(at + 2)
		d.Groups = append(d.Groups, &directory.Group{
			ID: id, Name: fmt.Sprint("m", i), State: directory.Ready, Epoch: 1,
			Replicas: []core.NodeID{1, 2, 3}, Leader: 2,
		})
		o.Held[id], o.MemoryUsed = sizes[i], o.MemoryUsed+sizes[i].Memory
	}
	f := offering(append([]Offer{o, o, o}, further...)...)
	for id, held := range o.Held {
		f.Needs[id] = Need{Bytes: held.Bytes, Memory: held.Memory}
	}
	return d, f
}

// drainInAnyOrder returns the targets or the error of a drain of node 1 with three machines. It
// checks that they do not depend on the ids.
func drainInAnyOrder(t *testing.T, sizes []Share, further ...Offer) string {
	t.Helper()
	var results []string
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		d, f := crowded(sizes, order, further...)
		moves, err := Drain(d, f, 1)
		targets := make([]core.NodeID, len(sizes))
		for _, m := range moves {
			targets[order[m.Group-2]] = m.To
		}
		results = append(results, fmt.Sprint(targets, err))
	}
	if results = slices.Compact(results); len(results) > 1 {
		t.Errorf("%v: the result depends on the ids: %q", sizes, results)
	}
	return results[0]
}

// empty returns the offer of a node without machines, with so many MiB.
func empty(memory, room int64) Offer {
	o := holding(0)
	o.MemoryLimit, o.RoomBytes = memory*mib, room*mib
	return o
}

// inMemory returns machines that take so many KiB.
func inMemory(sizes ...int64) (list []Share) {
	for _, size := range sizes {
		list = append(list, Share{Memory: size << 10})
	}
	return list
}

func TestTinyMachinesFollowAFullOne(t *testing.T) {
	for _, sizes := range [][]Share{
		inMemory(565<<10, 2, 2), {{Bytes: 600 * mib}, {Bytes: 2000}, {Bytes: 2000}},
	} {
		if got := drainInAnyOrder(t, sizes, empty(800, 1100)); got != "[4 4 4] <nil>" {
			t.Errorf("%v: got %s", sizes, got)
		}
	}
	got := drainInAnyOrder(t, inMemory(565<<10, 500, 500), empty(800, 1100))
	if !strings.Contains(got, "stop growing") {
		t.Errorf("two that are negligible only one by one: got %s", got)
	}
}

func TestDrainDoesNotDependOnTheIDs(t *testing.T) {
	for memory := int64(300); memory <= 1000; memory += 20 {
		for _, sizes := range [][]Share{inMemory(400<<10, 100<<10, 2), inMemory(9<<10, 9<<10, 9<<10)} {
			drainInAnyOrder(t, sizes, empty(memory, 1))
			drainInAnyOrder(t, sizes, empty(memory, 1), empty(500, 1))
		}
	}
}

func TestFullNodeIsReplacedByAnEmptyOneOfItsSize(t *testing.T) {
	const moved, refused = "[4 4 4] <nil>", "stop growing"
	sizes := inMemory(300<<10, 295<<10, 2)
	for name, c := range map[string]struct {
		further []Offer
		want    string
	}{
		"equal":           {[]Offer{empty(960, 1)}, moved},
		"about equal":     {[]Offer{empty(930, 1)}, moved},
		"smaller":         {[]Offer{empty(929, 1)}, refused},
		"a large default": {[]Offer{holding(31)}, refused},
		"two equal ones":  {[]Offer{empty(960, 1), empty(960, 1)}, "[4 5 5] <nil>"},
	} {
		if got := drainInAnyOrder(t, sizes, c.further...); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	for memory, fits := range map[int64]bool{960: true, 900: false} {
		d, f := crowded(sizes, []int{0, 1, 2}, empty(memory, 1))
		delete(f.Offers, 1)
		if _, err := Drain(d, f, 1); (err == nil) != fits {
			t.Errorf("from a node that is down to one with %d MiB: got %v", memory, err)
		}
	}
}

// halfDrained returns a cluster in which node 4 has one machine, and node 1 is to give it another
// that fills it.
func halfDrained(hasBegun bool, epoch uint64) (*directory.Directory, Facts) {
	d, f := crowded(inMemory(300<<10, 295<<10), []int{0, 1}, holding(0, 300))
	d.Nodes[0].Draining = hasBegun
	d.Groups[0].Replicas, d.Groups[0].Epoch = []core.NodeID{2, 3, 4}, epoch
	return d, f
}

func TestRepeatedDrainGoesOnReplacing(t *testing.T) {
	for name, c := range map[string]struct {
		hasBegun bool
		epoch    uint64
		fits     bool
	}{
		"moved there by the drain": {true, 2, true},
		"restored there":           {true, 1, false},
		"moved there before":       {false, 2, false},
	} {
		d, f := halfDrained(c.hasBegun, c.epoch)
		if _, err := Drain(d, f, 1); (err == nil) != c.fits {
			t.Errorf("beside a machine that was %s: got %v", name, err)
		}
	}
}

func TestMoveIsCheckedLikeItsDrain(t *testing.T) {
	m := directory.Move{Group: 3, From: 1, To: 4, Leader: 2}
	d, f := halfDrained(true, 2)
	d.Plan = []directory.Move{m}
	d.Groups = append(d.Groups, &directory.Group{
		ID: 4, State: directory.Ready, Epoch: 1, Replicas: []core.NodeID{4}, Leader: 4,
	})
	f.Needs[4] = Need{Memory: 2000}
	if err := NewStarts(d, f).Check(d, m); err != nil {
		t.Errorf("beside a machine of the drain, and a tiny new one: %v", err)
	}
	f.Needs[4] = Need{Memory: 10 * mib}
	if err := NewStarts(d, f).Check(d, m); !strings.Contains(fmt.Sprint(err), "stop growing") {
		t.Errorf("beside a new machine: got %v, want the figures", err)
	}
}
