package machinesim

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
)

// Machines and nodes have no real memory here. Their sizes are those of a usual cluster, and leave
// room for every move, unless a fault squeezes a host.
const (
	mib        = 1 << 20
	nodeMemory = 1024 * mib // twice that on every fourth host
	// maxSmall is the size of the largest machine whose moves may be Small.
	maxSmall = 8 * mib
)

// memoryOf returns the memory of a machine. Most are small.
func (w *world) memoryOf(g core.GroupID) int64 {
	if w.isPlain {
		return 0
	}
	return []int64{2000, 2000, 3 * mib, 20 * mib, 45 * mib}[g%5]
}

// facts returns what the nodes would report. Each figure is off by up to 1%.
func (w *world) facts(d *directory.Directory) placement.Facts {
	f := placement.Facts{
		Offers: map[core.NodeID]placement.Offer{}, Needs: map[core.GroupID]placement.Need{},
	}
	noisy := func(bytes int64) int64 { return bytes - w.Rand.Int64N(bytes/100+1) }
	for _, g := range d.Groups {
		f.Needs[g.ID] = placement.Need{Memory: noisy(w.memoryOf(g.ID))}
	}
	for _, n := range d.Nodes {
		o := placement.Offer{
			RoomBytes: 1 << 40, MemoryLimit: nodeMemory, Held: map[core.GroupID]placement.Share{},
		}
		if n.ID%4 == 0 && !w.isPlain {
			o.MemoryLimit *= 2
		}
		o.MemoryLimit = noisy(o.MemoryLimit)
		for _, g := range d.Groups {
			if slices.Contains(g.Holders, n.ID) {
				o.Held[g.ID] = placement.Share{Memory: f.Needs[g.ID].Memory}
				o.MemoryUsed += f.Needs[g.ID].Memory
			}
		}
		f.Offers[n.ID] = o
	}
	return f
}

// answers returns the facts that a reconciler gets. Only running nodes answer, replicas take disk
// space, and hosts may be short of room.
func (w *world) answers(d *directory.Directory) placement.Facts {
	f := w.facts(d)
	runs := func(id core.NodeID) bool { return w.host(id).process != nil }
	for _, g := range d.Groups {
		need := f.Needs[g.ID]
		need.Bytes = need.Memory
		f.Needs[g.ID] = need
		if !slices.ContainsFunc(g.Holders, runs) {
			delete(f.Needs, g.ID)
		}
	}
	for _, n := range d.Nodes {
		h, o := w.host(n.ID), f.Offers[n.ID]
		o.MemoryLimit = cmp.Or(h.memory, o.MemoryLimit)
		o.RoomBytes = cmp.Or(h.space, o.RoomBytes) - o.MemoryUsed
		for id, held := range o.Held {
			o.Held[id] = placement.Share{Bytes: held.Memory, Memory: held.Memory}
		}
		f.Offers[n.ID] = o
		if !runs(n.ID) {
			delete(f.Offers, n.ID)
		}
	}
	return f
}

// checkBalanced checks ruleBalanced for the moves of a rebalance.
func (w *world) checkBalanced(d *directory.Directory, moves []directory.Move) {
	if d.IsMoving() || slices.ContainsFunc(d.Nodes, func(n directory.Node) bool { return n.Down }) {
		return
	}
	after := directory.Directory{Nodes: d.Nodes}
	for _, g := range d.Groups {
		after.Groups = append(after.Groups, new(*g))
	}
	for _, m := range moves {
		g := after.Group(m.Group)
		g.Leader = m.Leader
		if m.To != 0 {
			g.Replicas = slices.Clone(g.Replicas)
			g.Replicas[slices.Index(g.Replicas, m.From)] = m.To
			slices.Sort(g.Replicas)
			g.Holders = g.Replicas
		}
	}
	again := placement.Rebalance(&after, w.facts(&after))
	// The manual: "A rebalance leaves nodes alone that differ by less than 1/16". Nodes that were left
	// alone may differ by just that much.
	movesReplica := func(m directory.Move) bool { return m.To != 0 }
	if !slices.ContainsFunc(moves, movesReplica) && slices.ContainsFunc(again, movesReplica) {
		return
	}
	if len(again) > 0 {
		w.Fail(ruleBalanced, "after the moves %v of %s, a rebalance has the moves %v", moves,
			directory.Encode(d), again)
	}
}
