package engine

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Replica describes this node's replica of a group of the directory (core/directory). Such a group
// has a core.Membership.Epoch, and finds its members at their addresses in core.DefaultGroup.
type Replica struct {
	// Disk replaces Config.Disk. It must be new each time that the node creates the replica: a node
	// that returns to the group has forgotten its votes.
	Disk core.DiskID
}

// OpenReplica is Open for a group of the directory, between two Steps. core.DefaultGroup must be
// open.
func (e *Engine) OpenReplica(id core.GroupID, r Replica, st core.State, log raft.Log) error {
	root := e.byID[core.DefaultGroup]
	if root == nil || r.Disk == 0 {
		return fmt.Errorf("group %d needs a disk, and group %d", id, core.DefaultGroup)
	}
	c := e.config.Raft
	// An earlier replica may have asked for reads in this incarnation of the node.
	c.Incarnation, c.Disk, c.Epoch = e.config.Incarnation+uint32(r.Disk), r.Disk, 1
	c.Priority, c.API, c.Transient, c.Lost, c.RestoredIndex = 0, "", false, false, 0
	e.watchDisk(&c)
	if err := e.open(id, c, st, log); err != nil {
		return err
	}
	g := e.byID[id]
	g.root = root
	// The first replica of a new group has no other member, so it has no leader to wait for.
	if m := g.members().Members; e.wait.isOver && st.Last == st.Snapshot.Position &&
		g.members().Epoch <= 1 && len(m) == 1 && m[0].ID == g.node {
		g.raft.Campaign()
	}
	return nil
}

// retire ends the leadership of a node that was removed from the cluster. It no longer follows the
// directory, so as the leader of a replica it would never let another node take its place.
func (e *Engine) retire() {
	for _, g := range e.groups {
		if (g.id == core.DefaultGroup || g.root != nil) && !g.raft.Removed() {
			e.touch(g)
			g.raft.Retire()
		}
	}
}

// IsOpen reports whether the engine has a group.
func (e *Engine) IsOpen(id core.GroupID) bool { return e.byID[id] != nil }

// Close removes an open group between two Steps, and fills out with the answers to its callers.
// Later events of the group are ignored, so it must not be opened again before its work has ended.
func (e *Engine) Close(id core.GroupID, out *Effects) {
	out.reset(e.batch)
	g := e.byID[id]
	g.abandon(&core.NotLeaderError{}, out)
	e.forwards.close(id, out)
	if g.saving.at != 0 && g.saving.written == nil {
		e.writing--
	}
	delete(e.byID, id)
	isClosed := func(other *group) bool { return other == g }
	e.groups, e.dirty = slices.DeleteFunc(e.groups, isClosed), slices.DeleteFunc(e.dirty, isClosed)
	e.writes = slices.DeleteFunc(e.writes, func(w groupWrite) bool { return w.group == g })
	e.awake = slices.DeleteFunc(e.awake, isClosed)
	e.budget.used.replace(&g.used, &usage{})
	g.due.resetTimes()
	e.divide()
	a := &e.gathering
	a.waiting, a.calls = slices.DeleteFunc(a.waiting, isClosed), a.calls-g.pending
}

// addresses returns the replica whose memberships have the addresses of the group's nodes.
func (g *group) addresses() *raft.Raft {
	if g.root != nil {
		return g.root.raft
	}
	return g.raft
}

// located returns a member with its addresses.
func (g *group) located(m core.Member) core.Member {
	if g.root != nil {
		node, _ := g.root.members().Find(m.ID)
		m.Addr, _ = g.addr(m.ID)
		m.API = node.API
	}
	return m
}

// noteLeading makes a replica that leads for the first time ignore the requests that were forwarded
// in earlier terms. An earlier replica on this node may have carried them out.
func (g *group) noteLeading() {
	if g.root != nil && !g.hasLed && g.leads() {
		g.hasLed, g.duplicates.startTerm = true, max(g.duplicates.startTerm, g.raft.Term()-1)
	}
}

// isForEarlierReplica reports whether forwarded requests must be meant for an earlier replica on
// this node. Refusing one would state that it was not carried out.
func (g *group) isForEarlierReplica() bool { return g.root != nil && !g.hasLed }

// checkEpoch refuses a change by a node whose copy of the directory is older than that of an
// earlier change, and one that does not come from the directory although the group belongs to it.
func checkEpoch(m core.Membership, c core.Change) error {
	switch {
	case m.Epoch == 0 && c.Epoch != 0:
		return fmt.Errorf("%w: the group has no epoch", errStep)
	case m.Epoch != 0 && c.Epoch == 0:
		return fmt.Errorf("%w: the directory places the replicas of this machine", errStep)
	case c.Epoch < m.Epoch:
		return fmt.Errorf("%w: epoch %d, the group is at %d", errStep, c.Epoch, m.Epoch)
	}
	return nil
}
