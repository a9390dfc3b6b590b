package engine

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/fair"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// The budgets of all groups of a node together, in multiples of the budget of a single group.
const (
	nodeCaches    = 16 // raft.Config.CacheBytes
	nodeDistances = 4  // Config.SnapshotBytes
	nodeTails     = 2  // Config.TailBytes
)

const (
	// minCheckpointBytes is the minimum that a leader logs before it adds a checkpoint: see
	// markLog.
	minCheckpointBytes = 64 << 10
	// keptCheckpoints is the number of checkpoints that a group keeps while it is idle.
	keptCheckpoints = 8
	// A group without new entries releases its memory after restAfter times Config.DigestTicks, and
	// its tail after dropTailAfter times.
	restAfter     = 2
	dropTailAfter = 60
)

// budget divides the memory and the log of a node among its groups. It changes nothing for a group
// that is alone.
//
// Invariant: used is the sum of group.used.
type budget struct {
	groups    int
	limits    raft.Limits // the limits if there is only one group
	tailBytes int64       // likewise; Config.TailBytes is each group's share
	logBytes  int64       // the limit of usage.log
	used      usage
	replay    int64 // the sum of due.replayTime, also for a group that is alone
	period    int   // Engine.Period in ticks
}

// usage is what groups hold.
type usage struct {
	uncommitted, unapplied int // bytes
	queries, queryBytes    int // in group.gathered

	// log is the bytes applied since the newest snapshot, less the size of that snapshot: a
	// snapshot that saves less log than it takes space is not worth writing.
	log int64
}

// replace subtracts a group's old usage and adds its new one.
func (u *usage) replace(old, next *usage) {
	u.uncommitted += next.uncommitted - old.uncommitted
	u.unapplied += next.unapplied - old.unapplied
	u.queries += next.queries - old.queries
	u.queryBytes += next.queryBytes - old.queryBytes
	u.log += next.log - old.log
	*old = *next
}

// times returns n * bytes, limited so that twice the result does not overflow.
func times(n, bytes int64) int64 { return n * min(bytes, math.MaxInt64/2/n) }

// isShared reports whether the node has several groups.
func (b *budget) isShared() bool { return b.groups > 1 }

// divide adapts the budget to the number of groups.
func (e *Engine) divide() {
	b := &e.budget
	b.groups, e.forwards.groups = len(e.groups), len(e.groups)
	e.config.TailBytes = b.tailBytes
	if b.isShared() {
		e.config.TailBytes = min(b.tailBytes, times(nodeTails, b.tailBytes)/int64(b.groups))
	} else if b.groups == 1 {
		e.groups[0].raft.SetLimits(b.limits)
	}
}

// account records what the group holds now.
func (g *group) account() {
	b := g.raft.Backlog()
	g.budget.used.replace(&g.used, &usage{
		b.Uncommitted, b.Unapplied, len(g.gathered), g.gatheredBytes,
		max(g.sinceBytes-g.snapshotSize, 0),
	})
}

// takeShare sets the limits of raft by what the other groups hold. With nothing uncommitted, a
// group may use all that they leave, which a large command needs.
func (g *group) takeShare() {
	b, l := g.budget, g.budget.limits
	l.ApplyBytes = fair.Share(l.ApplyBytes, b.used.unapplied-g.used.unapplied, b.groups)
	others := b.used.uncommitted - g.used.uncommitted
	l.UncommittedBytes = fair.Share(l.UncommittedBytes, others, b.groups)
	if g.used.uncommitted == 0 {
		l.UncommittedBytes = max(l.UncommittedBytes, b.limits.UncommittedBytes-others)
	}
	if b.groups > nodeCaches {
		l.CacheBytes = l.CacheBytes / b.groups * nodeCaches
	}
	if g.audit.idle >= restAfter*g.config.DigestTicks {
		l.CacheBytes = 0
	}
	g.raft.SetLimits(l)
}

// mayGather reports whether there is room for another query that waits for a read of raft.
func (g *group) mayGather(q *core.Request) bool {
	b := g.budget
	bytes := fair.Share(maxGatheredBytes, b.used.queryBytes-g.used.queryBytes, b.groups)
	return len(g.gathered) < fair.Share(maxGathered, b.used.queries-g.used.queries, b.groups) &&
		(g.gatheredBytes == 0 || g.gatheredBytes+len(q.Data) <= bytes)
}

// exceedsLog reports whether the groups together hold more than the fraction t of the log's budget.
func (b *budget) exceedsLog(t turn) bool { return b.isShared() && b.used.log > t.share(b.logBytes) }

// holdsTooMuchLog reports whether the group must take a snapshot to relieve the node: the budget is
// exceeded, and the group has more than its share. Idle groups go first; otherwise the busy ones
// would take snapshots back to back.
func (g *group) holdsTooMuchLog() bool {
	b := g.budget
	limit, part := turn{1, 1}, turn{1, b.groups}
	if g.audit.idle > g.config.DigestTicks {
		limit, part = turn{1, 2}, turn{1, 4 * b.groups}
	}
	return b.exceedsLog(limit) && g.used.log >= part.share(b.logBytes) && g.stateTrusted()
}

// markLog makes a leader propose an empty entry, which is a checkpoint, once the entries since the
// last checkpoint take half of the group's part of the log's budget. Snapshots are taken only at
// checkpoints, and Config.DigestEvery large entries of each group would take far more.
func (g *group) markLog(at moment) {
	b, since := g.budget, g.sinceBytes-g.audit.tail.counted
	if since < minCheckpointBytes || since < b.logBytes/int64(2*b.groups) || !g.leads() ||
		g.lastHandedOut < g.marked {
		return
	}
	g.mark(at)
}

// mark proposes an empty entry.
func (g *group) mark(at moment) {
	mark := []core.Entry{{Kind: core.EntryNoop, Time: g.logTime(at.now, at.wall)}}
	if g.raft.Propose(mark) == nil { // else it is tried again
		g.marked = mark[0].Index
	}
}

// tickRest releases the caches of a group without new entries.
func (g *group) tickRest() {
	switch a := &g.audit; {
	case !g.budget.isShared():
	case a.idle == restAfter*g.config.DigestTicks:
		g.reusable = nil
		if len(g.batch) == 0 {
			g.batch, g.batchCalls = nil, nil
		}
		if n := len(a.checkpoints) - keptCheckpoints; n > 0 && g.saving.at == 0 {
			a.checkpoints = append([]checkpoint(nil), a.checkpoints[n:]...)
		}
	case a.idle == dropTailAfter*g.config.DigestTicks:
		// This is refused while the snapshot is being restored; the log then has no tail.
		_ = g.raft.Snapshotted(*g.raft.Snapshot(), g.needed.limit(g, g.raft.Snapshot().Index))
	}
}
