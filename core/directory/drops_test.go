package directory

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestMayServeAfterADrop(t *testing.T) {
	for _, c := range []struct {
		name                          string
		from, replicas, released      []core.NodeID // nodes from 7 on are down
		deleted                       []core.NodeID
		mayServe, mayServeBelowLevel8 bool
	}{
		{"replaced hosts", nil, ids(1, 2, 3), ids(7, 8, 9), ids(1, 2), false, true},
		{"a majority is left", nil, ids(1, 2, 3), ids(7), ids(1), true, true},
		{"a majority is down", nil, ids(1, 7, 8), nil, ids(1), true, true},
		{"a single replica", nil, ids(1), ids(7), ids(1), false, true},
		{"a move with the old majority", ids(1, 7, 8), ids(1, 2, 7), nil, ids(1, 2), true, true},
		{"a move off a dead node", ids(1, 2, 7), ids(1, 2, 3), ids(8), ids(1, 2, 3), false, true},
		{"growth with the old voter", ids(1), ids(1, 2, 3), nil, ids(2, 3), true, false},
		{"growth with a new replica", ids(1), ids(1, 2, 7), nil, ids(1, 2), false, false},
		{"growth with two new replicas", ids(1), ids(1, 2, 3, 4, 5), nil, ids(1, 2, 3), true, false},
		{"shrinking", ids(1, 2, 3), ids(1), nil, ids(2, 3), true, true},
	} {
		for isExact, want := range map[bool]bool{true: c.mayServe, false: c.mayServeBelowLevel8} {
			d := &Directory{Index: 1}
			for id := core.NodeID(1); id <= 9; id++ {
				d.Nodes = append(d.Nodes, Node{ID: id, Down: id >= 7})
			}
			g := Group{
				ID: 10, Name: "a", State: Ready, Epoch: 4, Settled: 3, From: c.from, Replicas: c.replicas,
				Holders: union(c.from, c.replicas...),
			}
			if c.from == nil {
				g.Settled = g.Epoch
			}
			for _, id := range c.released {
				g.Removed = append(g.Removed, Removal{id, 3})
			}
			d.set(g)
			d = after(t, d, Change{Op: OpDrop, Group: 10, Exact: isExact})
			for _, id := range c.deleted {
				d = after(t, d, deletion(10, id, 4))
			}
			if left := d.Group(10); (left != nil && left.MayServe()) != want {
				t.Errorf("%s, exact %t: got %s, want MayServe %t", c.name, isExact, Encode(left), want)
			}
		}
	}
}

// A machine grows from node 1 to three nodes. Node 1 may be its only voter until the move ends.
func TestMayServeAfterAMoveThatWasPlacedAgain(t *testing.T) {
	cancel, forget := Change{Op: OpCancel}, Change{Op: OpForget, Node: 3}
	repair := Change{Op: OpPlace, Group: 10, Epoch: 2, Replicas: ids(1, 2, 4), Leader: 1}
	retarget := Change{Op: OpAdopt, Group: 10, Epoch: 3, Replicas: ids(1, 2, 4)}
	for _, c := range []struct {
		name     string
		changes  []Change
		deleted  []core.NodeID
		mayServe bool
	}{
		{"a repair", []Change{forget, repair}, ids(2, 4), true},
		{"another target", []Change{retarget}, ids(2, 3, 4), true},
		{"cancelled", []Change{cancel}, ids(2, 3), true},
		{"cancelled, without the voter", []Change{cancel}, ids(1, 2), false},
	} {
		d := &Directory{Index: 1, Nodes: []Node{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}}
		d.set(Group{
			ID: 10, Name: "a", State: Ready, Epoch: 1, Settled: 1, Replicas: ids(1), Holders: ids(1),
		})
		d = after(t, d, Change{Op: OpResize, Group: 10, Epoch: 1, Replicas: ids(1, 2, 3), Leader: 1})
		for _, change := range c.changes {
			d = after(t, d, change)
		}
		if old := after(t, d, Change{Op: OpDrop, Group: 10}).Group(10); old.VotersUnknown {
			t.Errorf("%s: got %s below level 8", c.name, Encode(old))
		}
		d = after(t, d, Change{Op: OpDrop, Group: 10, Exact: true})
		for _, id := range c.deleted {
			d = after(t, d, deletion(10, id, d.Group(10).Epoch))
		}
		if left := d.Group(10); left.MayServe() != c.mayServe {
			t.Errorf("%s: got %s, want MayServe %t", c.name, Encode(left), c.mayServe)
		}
	}
}
