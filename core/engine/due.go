package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Besides the entries and bytes of its log (saving.go), four things make a snapshot due:
//
//   - A start of the node would take long to replay the logs.
//   - More than half of the state is gone.
//   - The last snapshot was not recorded.
//   - The log has a command that is too old, or a Purge asks for it (aging.go).
//
// All but a Purge are derived from the log and the machine, so a replay finds them again.

// The time that the machines of a node have spent on entries after their snapshots, in nanoseconds.
// A start takes as long to replay them, which is to be less than 10 s; but see applyRatio.
const (
	longReplay    = 5e9 // the groups with more than the mean take snapshots, one at a time
	overdueReplay = 7e9 // up to maxUrgent at a time, without pauses
)

const (
	// applyRatio bounds the share of snapshots in the work of a machine. For longReplay, it must have
	// spent this many times as long on entries as its last snapshot took to write.
	applyRatio = 4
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
	group *group

	spent, saved int64 // Applied.Spent: the newest, and that of the recorded snapshot
	took         int64 // Saved.Took of the recorded snapshot; zero: it was not written in this run
	size, peak   int64 // Applied.Size: the newest, and the highest since the state last shrank
	smallTicks   int   // for which hasShrunk has held
	failures     int   // snapshots in a row that were not recorded
	pausedUntil  int   // no snapshot is due before
	askAt        int   // no checkpoint is requested before
	dropTailAt   int   // when to remove the entries before the snapshot; zero: never
}

// noteProgress records what the machine has reported.
func (d *due) noteProgress(a *Applied) {
	d.setTimes(a.Spent, d.saved)
	d.size, d.peak = a.Size, max(d.peak, a.Peak)
}

// setTimes sets the times in due, and keeps their sum in the budget up to date.
func (d *due) setTimes(spent, saved int64) {
	g := d.group
	g.budget.replay -= d.replayTime()
	d.spent, d.saved = spent, saved
	g.budget.replay += d.replayTime()
}

// resetTimes is called when the state of the machine is replaced, or the group is closed.
func (d *due) resetTimes() {
	g := d.group
	d.setTimes(0, 0)
	*d, g.relief.hasFailed = due{group: g}, false
}

// replayTime returns how long the machine took to apply the entries after its snapshot.
func (d *due) replayTime() int64 { return max(d.spent-d.saved, 0) }

// slowsReplay reports whether the replay of the node takes longer than limit, and that of this
// group at least the mean. For a state that is slow to write, the limit grows in proportion.
func (d *due) slowsReplay(limit int64) bool {
	g := d.group
	b := g.budget
	const milli = 1e6 // so that the product does not overflow
	worth := applyRatio * d.took / (longReplay / milli) * (limit / milli)
	return b.replay >= limit && d.replayTime() >= max(b.replay/int64(b.groups), worth)
}

// hasShrunk reports whether a state of this size is less than half of what it was, and its snapshot
// frees a good part of the files. A snapshot also has sessions and keys, which size does not count.
func (d *due) hasShrunk(size int64) bool {
	g := d.group
	freed := d.peak - size + g.unsavedBytes + g.sinceBytes
	return size < d.peak/2 && freed >= max(minFreedBytes, g.snapshotSize/4)
}

// isUrgent reports whether the snapshot of this group must neither pause nor wait for others.
func (d *due) isUrgent() bool {
	g := d.group
	return d.slowsReplay(overdueReplay) || d.smallTicks >= shrunkAfter*g.config.DigestTicks ||
		g.aging.needsSnapshot(g)
}

// isDue reports whether one of the rules of this file calls for a snapshot. Its verdict needs a
// leader. On a disk that is short of space, a Relief decides when one that has failed is repeated.
func (d *due) isDue() bool {
	g := d.group
	if d.failures == 0 && !d.slowsReplay(longReplay) && !d.isUrgent() && !g.aging.isDue(g) {
		return false
	}
	isPaused := g.ticks < d.pausedUntil || g.relief.hasFailed && g.relief.isShort
	return (!isPaused || g.saving.wanted) && g.stateTrusted() && g.raft.Leader() != 0 &&
		g.lastHandedOut > g.raft.Snapshot().Index
}

// tick follows a state that has shrunk, and requests a checkpoint for a snapshot that is due. A
// group with slow or few commands would not reach one in time. An idle group needs no entry for it:
// see tickAudit.
func (d *due) tick(at moment, out *Effects) {
	g := d.group
	d.smallTicks++
	if !d.hasShrunk(d.size) {
		d.smallTicks = 0
	}
	if d.dropTailAt != 0 && g.ticks >= d.dropTailAt {
		d.dropTail()
	}
	isIdle := g.audit.idle > g.config.DigestTicks
	if isIdle || g.ticks < d.askAt || g.sick || !d.isDue() || !g.mayTakeSnapshot() {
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
func (d *due) dropTail() {
	g := d.group
	snapshot := g.raft.Snapshot()
	// This is refused while the snapshot is being restored.
	_ = g.raft.Snapshotted(*snapshot, g.needed.limit(g, snapshot.Index))
	d.dropTailAt = 0
	if g.raft.Status().First <= snapshot.Index {
		d.dropTailAt = g.ticks + g.config.DigestTicks
	}
}

// noteRecorded is called before a snapshot is recorded. If the state has shrunk, the entries before
// the snapshot are removed as soon as the followers have had time to fetch them.
func (d *due) noteRecorded(s *Saved) {
	g := d.group
	d.setTimes(d.spent, s.Spent)
	d.took, d.failures, d.pausedUntil, d.askAt = s.Took, 0, 0, 0
	if d.hasShrunk(s.Size) {
		d.peak, d.smallTicks = max(s.Size, d.size), 0
		d.dropTailAt = g.ticks + g.config.DigestTicks
	}
}

// noteUnrecorded is called for a snapshot that has failed or has no verdict. Failures for lack of
// space do not lengthen the pause, or they would delay the snapshots after the shortage.
func (d *due) noteUnrecorded() {
	g := d.group
	if g.relief.hasFailed && g.relief.isShort {
		d.failures = 0
	}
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
	if g == nil || first < 0 || !g.due.slowsReplay(longReplay) || g.saving.trusted ||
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
	g.aging.frozen = g.aging.since // it lacks entries that were handed out before now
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
