package engine

import "github.com/tidelock-raft/tidelock/core"

// neededTails is how many times Config.TailBytes all groups keep for Config.NeededFrom.
const neededTails = 4

// needed delays compacting the entries that Config.NeededFrom asks for. A group keeps the entries
// since the snapshot before the newest, and those since older snapshots within its share of
// neededTails. It keeps none while the disk is short of space.
type needed struct {
	// snapshots has the earlier snapshots, ascending, each with the bytes of the entries up to the
	// next. No entries before the first are kept.
	snapshots []mark
	delayed   core.Index // up to which the log is to be compacted; zero: it is
}

// noteSnapshot is called before a new snapshot replaces the newest.
func (n *needed) noteSnapshot(g *group) {
	if g.config.NeededFrom == nil {
		return
	}
	n.snapshots = append(n.snapshots, mark{g.raft.Snapshot().Index, g.unsavedBytes})
	room := times(neededTails, g.budget.tailBytes) / int64(max(g.budget.groups, 1))
	first := len(n.snapshots) - 1
	for room -= n.snapshots[first].bytes; first > 0 && room >= n.snapshots[first-1].bytes; first-- {
		room -= n.snapshots[first-1].bytes
	}
	from := g.config.NeededFrom(g.id)
	for first+1 < len(n.snapshots) && n.snapshots[first+1].at < from {
		first++
	}
	n.snapshots = n.snapshots[first:]
}

// isBehind reports whether entries before the newest snapshot are needed.
func (n *needed) isBehind(g *group) bool {
	if g.config.NeededFrom == nil {
		return false
	}
	from := g.config.NeededFrom(g.id)
	return from != 0 && from <= g.raft.Snapshot().Index
}

// limit returns the index, at most cut, up to which the log may be compacted now. The rest follows
// when it is no longer needed.
func (n *needed) limit(g *group, cut core.Index) core.Index {
	n.delayed = 0
	if g.config.NeededFrom == nil || *g.short || g.relief.isShort {
		return cut
	}
	from := g.config.NeededFrom(g.id)
	if from == 0 || from > cut {
		return cut
	}
	n.delayed = cut
	if len(n.snapshots) > 0 {
		return min(cut, max(from-1, n.snapshots[0].at))
	}
	return from - 1
}

// tick repeats a compaction that was delayed.
func (n *needed) tick(g *group) {
	if n.delayed != 0 && g.ticks%g.config.DigestTicks == 0 {
		// This is refused while a snapshot is being restored; the log then has no tail.
		_ = g.raft.Snapshotted(*g.raft.Snapshot(), n.limit(g, n.delayed))
	}
}
