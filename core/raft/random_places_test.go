package raft_test

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// named reports whether any node has a disk ID.
func (w *world) named() bool {
	return slices.ContainsFunc(w.nodes, func(n *raftscript.Node) bool { return n.Disk() != 0 })
}

// placed reports whether the log of any node has a placed membership.
func (w *world) placed() bool {
	return slices.ContainsFunc(w.nodes, func(n *raftscript.Node) bool {
		all := n.Memberships()
		return all[len(all)-1].Placed
	})
}

// decides reports whether the present disks, without that of one node, fill a majority of the
// places.
func (w *world) decides(m core.Membership, without core.NodeID) bool {
	for _, half := range []core.Role{core.Voter, core.Outgoing} {
		places, left := m.With(half), 0
		for _, id := range places {
			member, _ := m.Find(id)
			n := w.Node(id)
			if id != without && n != nil && member.Disk != 0 && n.Disk() == member.Disk {
				left++
			}
		}
		if len(places) > 0 && 2*left <= len(places) {
			return false
		}
	}
	return m.Placed
}

// expendable reports whether a node may lose its disk. The group must be able to continue without
// it, and no two nodes may have empty logs, which could start a new group. A learner must keep its
// disk: it may already be one of two voters in a membership that it does not know yet.
func (w *world) expendable(lost *raftscript.Node) bool {
	for _, n := range w.nodes {
		if n != lost && n.Empty() {
			return false
		}
		for _, m := range n.Memberships() {
			if member, _ := m.Find(lost.ID); member.Role&core.Voter == 0 || !w.decides(m, lost.ID) {
				return false
			}
		}
	}
	return true
}

// loseDisks sometimes wipes a node, and sometimes calls Admit for a disk that is the first of its
// node.
func loseDisks(w *world) error {
	n, other := w.node(), w.node()
	if w.rand.IntN(40) == 0 && other.Disk() == core.DiskID(16*other.ID+1) {
		return w.Admit(n, other)
	}
	if w.rand.IntN(40) > 0 || !w.expendable(n) {
		return nil
	}
	if err := w.Crash(n, n.Writes()); err != nil {
		return err
	}
	w.Wipe(n)
	w.up[n.ID] = true
	return w.Restart(n)
}

// upgrade restarts nodes without a disk ID as nodes with one. Once all have one, a leader proposes
// a placed membership. From then on nodes lose disks.
func upgrade(w *world) error {
	n := w.node()
	unnamed := slices.ContainsFunc(w.nodes, func(n *raftscript.Node) bool { return n.Disk() == 0 })
	switch {
	case w.rand.IntN(40) > 0:
		return nil
	case n.Disk() == 0:
		if err := w.Crash(n, w.rand.IntN(n.Writes()+1)); err != nil {
			return err
		}
		w.NameDisk(n)
		w.up[n.ID] = true
		return w.Restart(n)
	case unnamed || w.rand.IntN(4) > 0:
		return nil
	}
	w.config.Disk = 1 // for nodes added later
	return w.Upgrade(n)
}

// TestRandomUpgrades tests groups whose votes belong to nodes at first and to disks later.
func TestRandomUpgrades(t *testing.T) {
	placed := 0
	seeds := []uint64{
		2126,  // an interim leader gave up before its successor had synced the term
		12495, // a replica with an empty log forgot that it had voted
		23342, // a voter without a disk was counted among the remaining ones
	}
	runWorlds(t, *randomSeeds/8, seeds, 0, func(w *world) error {
		if w.placed() {
			placed++
			return loseDisks(w)
		}
		return upgrade(w)
	})
	if placed == 0 && *randomSeed == 0 {
		t.Error("no group was upgraded")
	}
}

// TestRandomDisksGetLost tests groups with placed memberships that lose one disk after the other,
// as long as a majority of the places remains.
func TestRandomDisksGetLost(t *testing.T) {
	kept := []uint64{
		4119,    // an interim leader gave up before the reply of its successor arrived
		1030667, // the back-off left as few different timeouts as before, and votes stayed split
	}
	runWorlds(t, *randomSeeds*2/3, kept, 1, loseDisks)
}
