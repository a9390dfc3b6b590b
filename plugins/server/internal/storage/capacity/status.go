package capacity

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// AddStatus adds to the status of a replica why it is stalled, and which node keeps it from
// growing.
func (g *Guard) AddStatus(s *core.GroupStatus) {
	if f := g.followers[s.Group]; f != nil && s.Role != "leader" {
		s.Stalled = g.lackOf(f)
		if f.gate != nil {
			s.Stalled = cmp.Or(f.gate.lack, s.Stalled)
		}
	}
	r := g.byGroup[s.Group]
	if r == nil {
		return
	}
	growth := max(cmp.Or(r.refusedMemory(g.round), r.leastMemory(0)), r.byBound.bytes)
	if full := g.lastingLack(r, growth); full != nil {
		s.FullNode, s.LacksMemory, s.KeptBytes = full.id, true, r.kept()
		return
	}
	growth = r.forDisk.recent(g.round)
	if r.byBound.bytes > 0 {
		growth = max(growth, r.byBound.bytes+r.next.unsaved)
	}
	if full := g.lackOfDisk(r, demand{grows, r.snapshotSize(g.round) + growth, growth}); full != nil {
		s.FullNode, s.KeptBytes = full.id, r.kept()
	}
}

// MemoryOf returns the memory that a replica takes with its kept results, in bytes.
func (g *Guard) MemoryOf(id core.GroupID) int64 {
	if r := g.byGroup[id]; r != nil {
		return r.footprint()
	}
	return 0
}

// CheckMemory returns an error if the node must stop loading a state that is not yet a replica's.
func (g *Guard) CheckMemory() error {
	limit := g.memory.limit
	if limit == 0 || g.sum.current <= Stall.Of(limit) {
		return nil
	}
	return fmt.Errorf("node %d has no memory to load the state: it uses %s of %s; restart it with "+
		"more memory, or use another node", g.id, inUnits(g.sum.current), inUnits(limit))
}

// MayStall reports whether Stalled may find a replica, even if no write of the log waits.
func (g *Guard) MayStall() bool {
	return len(g.stalled) > 0 || g.isBelowReserve() ||
		slices.ContainsFunc(g.replicas, func(r *replica) bool { return g.holdsBack(r.Group) })
}

// Stalled returns the leaders of the replicas whose requests the node has to pass on. That holds
// from when the node has no room for what a leader sends, until the replica has caught up. A
// replica that leads or knows no leader is not among them, since no other could serve its requests.
// The result must not be changed.
func (g *Guard) Stalled(s *core.NodeStatus) map[core.GroupID]core.NodeID {
	leaders := map[core.GroupID]core.NodeID{}
	for i := range s.Groups {
		r := &s.Groups[i]
		isBehind := r.KnownIndex > r.AppliedIndex
		switch {
		case r.Leader == 0 || r.Leader == s.Node || r.Role == "removed":
		case g.holdsBack(r.Group), IsWaiting(s.Disk),
			isBehind && (g.isBelowReserve() || g.stalled[r.Group] != 0):
			leaders[r.Group] = r.Leader
		}
	}
	g.stalled = leaders
	return leaders
}

// IsWaiting reports whether a write of the log waits for space, or hangs. d may be nil.
func IsWaiting(d *core.DiskStatus) bool { return d != nil && d.State != core.DiskOK }

// holdsBack reports whether messages of a group have recently found no room, or may not pass its
// gate.
func (g *Guard) holdsBack(id core.GroupID) bool {
	f := g.followers[id]
	return f != nil && (g.lackOf(f) != "" || f.gate != nil && f.gate.to != anyIndex)
}

func (g *Guard) isBelowReserve() bool { return g.self.disk != nil && g.disk.Free < g.disk.Reserve }
