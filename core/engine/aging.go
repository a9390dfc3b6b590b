package engine

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// A value that a command has deleted stays in the snapshot before that command, and in the entry
// that wrote it. So both have a latest time, which is counted in periods (see Engine.Period):
//
//  1. A snapshot is due one period after the first command that the newest one lacks. It waits
//     while Config.NeededFrom is behind that one, whose entries a further snapshot could remove.
//  2. The entries before a snapshot are removed half a period after it was recorded. A leader waits
//     for another half while a member lacks some of them, and longer only for one that is
//     catching up after it was sent a snapshot.
//
// Only commands count. The empty entries of checkpoints, elections and probes delete nothing, so a
// group without commands comes to rest.

const (
	// byteTime is the least period for each byte of the snapshots and logs of a node, in nanoseconds.
	// It limits the snapshots of rule 1 to 1 MiB a second. A log that grows faster never becomes old
	// enough, and gets its snapshots by size.
	byteTime = 1e9 / float64(1<<20)
	// minGroupBytes is the least that a group counts as, for the syncs of its snapshots.
	minGroupBytes = 256 << 10
	// startTicks is the least wait for what a start has found overdue, and purgeTicks the longest
	// wait of a Purge for a member. Both are multiples of Config.DigestTicks.
	startTicks = 5
	purgeTicks = 5
)

// Purge asks a replica to remove the entries up to Index now, and to take the snapshot that this
// needs. It is ignored unless the replica has applied Index. Config.NeededFrom still holds.
type Purge struct {
	Group core.GroupID
	Index core.Index
}

// aging is the state of these rules in a group. Points in time are values of group.ticks.
type aging struct {
	command core.Index // the newest that was passed to the machine; zero: the snapshot has all
	since   int        // when the first of them that the snapshot lacks was
	frozen  int        // the same for the snapshot that is being taken
	tails   []oldTail  // ascending; at most one for each entry before the snapshot

	startsAt int  // nothing is due before; zero: the group has had no tick
	isLive   bool // it has had a command since it was opened, so the next ones are no replay

	purge    core.Index // of the newest Purge
	purgedAt int        // when that came
}

// oldTail is the entries up to a snapshot, and when that was recorded.
type oldTail struct {
	last  core.Index
	since int
}

// Period returns Config.LogAge in nanoseconds, or more if the snapshots and logs are large. It is
// zero if entries have no latest time.
func (e *Engine) Period() int64 { return int64(e.budget.period) * e.config.Tick }

// measurePeriod sets budget.period.
func (e *Engine) measurePeriod() {
	if e.config.LogAge < 0 {
		return
	}
	var bytes int64
	for _, g := range e.groups {
		bytes += max(g.snapshotSize+g.logBytes(), minGroupBytes)
	}
	period := max(e.config.LogAge, int64(float64(bytes)*byteTime))
	e.budget.period = int(min(max(period/e.config.Tick, 1), math.MaxInt/2))
}

// start is called at the first tick of a group, when the time of day is known. A tail that the log
// had when it was opened is as old as its snapshot.
func (a *aging) start(g *group) {
	a.startsAt = g.ticks + startTicks*g.config.DigestTicks
	if s := g.raft.Snapshot(); g.budget.period != 0 && g.raft.Status().First <= s.Index {
		a.tails = []oldTail{{s.Index, g.tickOf(s.Time)}}
	}
}

// noteEntries is called with the entries that are passed to the machine. The first command of a run
// counts from its own time, so that restarts postpone nothing. The others do not, or a clock that
// is ahead would make each of them overdue.
func (a *aging) noteEntries(g *group, entries []core.Entry) {
	isCommand := func(e core.Entry) bool {
		return e.Kind == core.EntryCommand || e.Kind == core.EntrySession
	}
	if a.command == 0 {
		first := slices.IndexFunc(entries, isCommand)
		if first < 0 {
			return
		}
		a.since = g.ticks
		if !a.isLive {
			a.since, a.isLive = g.tickOf(entries[first].Time), true
		}
	}
	for i := len(entries) - 1; i >= 0; i-- {
		if isCommand(entries[i]) {
			a.command = entries[i].Index
			return
		}
	}
}

// tickOf returns the tick of a time of the log. That of a time in the future, or of none, is now.
func (g *group) tickOf(time int64) int {
	if time <= 0 || time >= *g.wall {
		return g.ticks
	}
	return g.ticks - int(min((*g.wall-time)/g.config.Tick, math.MaxInt/2))
}

// noteRecorded is called when the snapshot at an index is recorded.
func (a *aging) noteRecorded(g *group, at core.Index) {
	a.since = a.frozen
	if a.command <= at {
		a.command = 0
	}
	first := g.raft.Status().First
	a.tails = slices.DeleteFunc(append(a.tails, oldTail{at, g.ticks}), func(t oldTail) bool {
		return t.last < first || g.budget.period == 0
	})
}

// noteRestored is called when the state is replaced by a snapshot.
func (a *aging) noteRestored(g *group, at core.Index) {
	a.command = 0
	a.noteRecorded(g, at) // the log may have stayed
}

// notePurge handles a Purge.
func (a *aging) notePurge(g *group, through core.Index) {
	if through > a.purge && through <= g.lastHandedOut {
		a.purge, a.purgedAt = through, g.ticks
	}
}

// needsSnapshot reports whether a Purge waits for a snapshot.
func (a *aging) needsSnapshot(g *group) bool { return a.purge > g.raft.Snapshot().Index }

// isDue reports whether rule 1 calls for a snapshot. The replicas spread theirs over the last
// quarter of the period, because snapshots at the same time would slow down clients.
func (a *aging) isDue(g *group) bool {
	period, age := int64(g.budget.period), int64(g.ticks-a.since)
	if a.command == 0 || period == 0 || age < period-period/4 || g.ticks < a.startsAt {
		return false
	}
	return age >= period-period/4+turnOf(g.members(), g.node, 0).share(period/4) &&
		!g.needed.isBehind(g)
}

// tick applies rule 2, and continues a Purge. Both are repeated until the entries are gone, because
// raft or Config.NeededFrom may keep them.
func (a *aging) tick(g *group) {
	if a.startsAt == 0 {
		a.start(g)
	}
	if len(a.tails) == 0 && a.purge == 0 || g.ticks%max(g.config.DigestTicks/quietShare, 1) != 0 {
		return
	}
	snapshot, period := g.raft.Snapshot(), g.budget.period
	var wanted, overdue core.Index
	for _, t := range a.tails {
		age := g.ticks - t.since
		if age < period/2 || g.ticks < a.startsAt {
			break
		}
		wanted = t.last
		if age >= period {
			overdue = t.last
		}
	}
	if a.purge != 0 && a.purge <= snapshot.Index {
		wanted = max(wanted, a.purge)
		if g.ticks-a.purgedAt >= purgeTicks*g.config.DigestTicks {
			overdue = max(overdue, a.purge)
		}
	}
	if wanted != 0 {
		a.compact(g, wanted, overdue)
	}
}

// compact removes the entries up to overdue, and those up to wanted that all members have.
func (a *aging) compact(g *group, wanted, overdue core.Index) {
	s := g.raft.Status()
	for _, p := range s.Peers {
		if g.leads() && p.ID != g.node {
			wanted = min(wanted, max(p.Match, overdue))
		}
	}
	if overdue >= s.First {
		g.raft.ReleaseSilent()
	}
	if wanted >= s.First {
		// This is refused while the snapshot is being restored.
		_ = g.raft.Snapshotted(*g.raft.Snapshot(), g.needed.limit(g, max(wanted, g.needed.delayed)))
		s = g.raft.Status()
	}
	a.tails = slices.DeleteFunc(a.tails, func(t oldTail) bool { return t.last < s.First })
	if a.purge < s.First {
		a.purge = 0
	}
}
