package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Besides the entries and bytes of its log (saving.go), three things make a snapshot due:
//
//   - A start of the node would take long to replay the logs.
//   - More than half of the state is gone.
//   - The last snapshot was not recorded.
//
// All three are derived from what the machine reports, so a replay finds them again.

// The time that the machines of a node have spent on entries after their snapshots, in nanoseconds.
// A start takes as long to replay them, which is to be less than 10 s.
const (
	longReplay    = 5e9 // the groups with more than the mean take snapshots, one at a time
	overdueReplay = 7e9 // up to maxUrgent at a time, without pauses
)

const (
	// maxUrgent is the number of snapshots being written up to which an urgent one does not wait.
	maxUrgent = 8
	// minFreedBytes is the least that a snapshot of a state that has shrunk is expected to free.
	minFreedBytes = 128 << 10
	// shrunkAfter is how long a state must stay small, in multiples of Config.DigestTicks. That of a
	// queue does so for moments only.
	shrunkAfter = 2
	// maxDoublings bounds the pause after a snapshot that was not recorded, which begins at
	// Config.DigestTicks and doubles with each.
	maxDoublings = 5
)

// due is the state of these rules in a group. Points in time are values of group.ticks.
type due struct {
	spent, saved int64 // Applied.Spent: the newest, and that of the recorded snapshot
	size, peak   int64 // Applied.Size: the newest, and the highest since the state last shrank
	smallTicks   int   // for which hasShrunk has held
	failures     int   // snapshots in a row that were not recorded
	pausedUntil  int   // no snapshot is due before
	askAt        int   // no checkpoint is requested before
	dropTailAt   int   // when to remove the entries before the snapshot; zero: never
}

// noteProgress records what the machine has reported.
func (g *group) noteProgress(a *Applied) {
	d := &g.due
	g.setDue(a.Spent, d.saved)
	d.size, d.peak = a.Size, max(d.peak, a.Peak)
}

// setDue sets the times in due, and keeps their sum in the budget up to date.
func (g *group) setDue(spent, saved int64) {
	g.budget.replay -= g.replayTime()
	g.due.spent, g.due.saved = spent, saved
	g.budget.replay += g.replayTime()
}

// resetDue is called when the state of the machine is replaced, or the group is closed.
func (g *group) resetDue() {
	g.setDue(0, 0)
	g.due, g.relief.hasFailed = due{}, false
}

// replayTime returns how long the machine took to apply the entries after its snapshot.
func (g *group) replayTime() int64 { return max(g.due.spent-g.due.saved, 0) }

// slowsReplay reports whether the replay of the node takes longer than limit, and that of this
// group at least the mean.
func (g *group) slowsReplay(limit int64) bool {
	b := g.budget
	return b.replay >= limit && g.replayTime() >= b.replay/int64(b.groups)
}

// hasShrunk reports whether a state of this size is less than half of what it was, and its snapshot
// frees a good part of the files. A snapshot also has sessions and keys, which size does not count.
func (g *group) hasShrunk(size int64) bool {
	freed := g.due.peak - size + g.unsavedBytes + g.sinceBytes
	return size < g.due.peak/2 && freed >= max(minFreedBytes, g.snapshotSize/4)
}

// isUrgent reports whether the snapshot of this group must neither pause nor wait for others.
func (g *group) isUrgent() bool {
	return g.slowsReplay(overdueReplay) || g.due.smallTicks >= shrunkAfter*g.config.DigestTicks
}

// isDue reports whether one of the rules of this file calls for a snapshot. Its verdict needs a
// leader. On a disk that is short of space, a Relief decides when one that has failed is repeated.
func (g *group) isDue() bool {
	if g.due.failures == 0 && !g.slowsReplay(longReplay) && !g.isUrgent() {
		return false
	}
	isPaused := g.ticks < g.due.pausedUntil || g.relief.hasFailed && g.relief.isShort
	return (!isPaused || g.saving.wanted) && g.stateTrusted() && g.raft.Leader() != 0 &&
		g.lastHandedOut > g.raft.Snapshot().Index
}

// tickDue follows a state that has shrunk, and requests a checkpoint for a snapshot that is due. A
// group with slow or few commands would not reach one in time. An idle group needs no entry for it:
// see tickAudit.
func (g *group) tickDue(at moment, out *Effects) {
	d := &g.due
	d.smallTicks++
	if !g.hasShrunk(d.size) {
		d.smallTicks = 0
	}
	if d.dropTailAt != 0 && g.ticks >= d.dropTailAt {
		g.dropTail()
	}
	isIdle := g.audit.idle > g.config.DigestTicks
	if isIdle || g.ticks < d.askAt || g.sick || !g.isDue() || !g.mayTakeSnapshot() {
		return
	}
	d.askAt = g.ticks + g.config.DigestTicks
	switch {
	case g.leads() && g.lastHandedOut >= g.marked:
		g.mark(at)
	case !g.leads():
		only := core.Position{Index: onlyCheckpoint}
		g.send(out, core.Message{Kind: core.MsgResync, To: g.raft.Leader(), Log: only})
	}
}

// dropTail removes the entries before the snapshot. It tries again later while raft keeps some for
// a follower that is receiving a snapshot.
func (g *group) dropTail() {
	snapshot := g.raft.Snapshot()
	_ = g.raft.Snapshotted(*snapshot, snapshot.Index) // refused while the snapshot is being restored
	g.due.dropTailAt = 0
	if g.raft.Status().First <= snapshot.Index {
		g.due.dropTailAt = g.ticks + g.config.DigestTicks
	}
}

// noteRecorded is called before a snapshot is recorded. If the state has shrunk, the entries before
// the snapshot are removed as soon as the followers have had time to fetch them.
func (g *group) noteRecorded(s *Saved) {
	d := &g.due
	g.setDue(d.spent, s.Spent)
	d.failures, d.pausedUntil, d.askAt = 0, 0, 0
	if g.hasShrunk(s.Size) {
		d.peak, d.smallTicks = max(s.Size, d.size), 0
		d.dropTailAt = g.ticks + g.config.DigestTicks
	}
}

// noteUnrecorded is called for a snapshot that has failed or has no verdict.
func (g *group) noteUnrecorded() {
	d := &g.due
	d.failures++
	d.pausedUntil = g.ticks + g.config.DigestTicks<<min(d.failures, maxDoublings)
}

// SaveEarly moves a snapshot to the first checkpoint in the work that a machine has yet to begin,
// if a replay would take long. It is called between two Steps, with all such work of the group, and
// changes Work.Save in it.
//
// A Step can put a snapshot only after the work that it has handed out. For a replica that replays
// or catches up, that may be minutes away, and a crash would lose all its progress.
func (e *Engine) SaveEarly(id core.GroupID, waiting []Work) {
	if e.budget.replay < longReplay {
		return
	}
	g := e.byID[id]
	first := slices.IndexFunc(waiting, func(w Work) bool { return w.Note && len(w.Entries) > 0 })
	if g == nil || first < 0 || !g.slowsReplay(longReplay) || g.saving.trusted ||
		slices.ContainsFunc(waiting, func(w Work) bool { return w.Restore != nil }) {
		return
	}
	switch planned := slices.IndexFunc(waiting, func(w Work) bool { return w.Save }); {
	case planned > first:
		waiting[planned].Save = false
		waiting = waiting[:planned+1]
	case g.mayTakeSnapshot():
		g.beginSnapshot()
	default:
		return
	}
	w := &waiting[first]
	w.Save, g.saving.at, g.saving.ruling = true, w.Entries[len(w.Entries)-1].Index, 0
	for _, later := range waiting[first+1:] {
		bytes := sizeOf(later.Entries)
		g.sinceEntries += len(later.Entries)
		g.sinceBytes, g.unsavedBytes = g.sinceBytes+bytes, g.unsavedBytes-bytes
		g.audit.tail.counted += bytes
	}
	g.account()
}

func sizeOf(entries []core.Entry) (bytes int64) {
	for i := range entries {
		bytes += int64(entries[i].Size())
	}
	return bytes
}
