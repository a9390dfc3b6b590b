package engine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// saving is the snapshot that is being taken. It is recorded in the log only after the digest at
// its checkpoint has agreed with the majority, so that a diverged state is neither restored after a
// restart nor sent to a peer.
type saving struct {
	wanted  bool       // take a snapshot at the next checkpoint
	trusted bool       // requested from this leader by a member: needs no majority
	at      core.Index // the checkpoint at which it was taken; zero: none is in progress
	ruling  ruling     // the verdict about the checkpoint; zero: none yet
	hasty   bool       // it was delayed too long by other groups: write it without pauses
	written *Saved     // the result of writing it; nil while it is being written
	age     int        // ticks since it was written
}

// turn is the fraction part/of of the distance between snapshots after which a replica takes its
// next one.
//
// Replicas that count from the same index would all take snapshots at the same checkpoint, which
// would slow down clients. So the first distance is different for each replica. The later ones are
// equal.
type turn struct{ part, of int }

// turnOf returns the turn of replica self. All replicas count from the snapshot of member first or,
// if first is zero, from the beginning of the log.
func turnOf(m core.Membership, self, first core.NodeID) turn {
	rank := func(id core.NodeID) int {
		return slices.IndexFunc(m.Members, func(member core.Member) bool { return member.ID == id })
	}
	n, own := len(m.Members), rank(self)
	if own < 0 {
		return turn{1, 1}
	}
	return turn{(own-rank(first)-1+n)%n + 1, n} // rank(0) is -1
}

// share returns this fraction of a distance, at least one.
func (t turn) share(whole int64) int64 {
	n := int64(t.of)
	return max(whole/n*int64(t.part)+whole%n*int64(t.part)/n, 1)
}

// scheduleSnapshot requests a snapshot at the next checkpoint when enough entries have been applied
// since the last one. While the store is short of space, a quarter of the distance is enough.
//
// It ends the pauses of a snapshot being written if a member or a resync waits for it (see
// tickResync), if the snapshot is no longer useful and only keeps an old state in memory, if the
// store is short of space, if it is urgent, if half of the distance to the next has been applied,
// or if the node's log exceeds its budget by a quarter.
func (g *group) scheduleSnapshot(out *Effects) {
	s := &g.saving
	switch {
	case s.at != 0 && s.written == nil:
		useless := !g.stateTrusted() || s.at < g.raft.Snapshot().Index
		waited := s.hasty || s.wanted || s.trusted || g.relief.isShort || g.due.isUrgent()
		if *g.short || useless || waited || g.covered(turn{1, 2}) || g.budget.exceedsLog(turn{5, 4}) {
			out.Hurry = append(out.Hurry, g.id)
		}
	case s.at == 0 && !s.wanted:
		s.wanted = g.stateTrusted() && (g.covered(g.turn) || *g.short && g.covered(turn{1, 4}))
	}
}

// replaceSnapshot requests a new snapshot if the damaged one at index i is the newest. Until then,
// this replica can neither restart nor send its state. The new one needs a higher index, so an idle
// leader proposes an empty entry.
func (g *group) replaceSnapshot(i core.Index, at moment) {
	s := &g.saving
	if i != g.raft.Snapshot().Index || s.wanted || s.at != 0 || !g.stateTrusted() {
		return
	}
	s.wanted, g.newestBody = true, max(g.newestBody, i)
	if g.leads() && g.lastHandedOut <= g.newestBody {
		// On an error there is no room, and other entries will bring the next checkpoint.
		_ = g.raft.Propose([]core.Entry{{Kind: core.EntryNoop, Time: g.logTime(at.now, at.wall)}})
	}
}

// mayTakeSnapshot reports whether to take a snapshot at a checkpoint now. A node writes one
// snapshot at a time, slowly (see Effects.Hurry). Other groups wait before they freeze their state,
// because writes to a frozen state make copies. They stop waiting when a member has requested the
// snapshot, when it is urgent, or after 1.5 times the distance or the budget of the node's log.
func (g *group) mayTakeSnapshot() bool {
	s := &g.saving
	if s.at != 0 || g.brake.isOn || !s.wanted && !g.holdsTooMuchLog() && !g.due.isDue() {
		return false
	}
	return *g.writing == 0 || s.trusted || *g.writing < maxUrgent && g.due.isUrgent() ||
		g.covers(g.sinceEntries/3*2, g.sinceBytes/3*2, g.turn) || g.budget.exceedsLog(turn{3, 2})
}

// covered reports whether the fraction t of the distance between two snapshots has been applied,
// and at least as many bytes as the newest snapshot has.
func (g *group) covered(t turn) bool { return g.covers(g.sinceEntries, g.sinceBytes, t) }

func (g *group) covers(entries int, bytes int64, t turn) bool {
	c := g.config
	return bytes >= g.snapshotSize &&
		(entries >= int(t.share(int64(c.SnapshotEntries))) || bytes >= t.share(c.SnapshotBytes))
}

// addCheckpoint makes the newest entry passed to the machine, with w or before, a checkpoint.
func (g *group) addCheckpoint(w Work) Work {
	w.Note, g.audit.requested = true, g.lastHandedOut
	oldest := g.lastHandedOut // the oldest index at which a snapshot may still be recorded
	if g.saving.at != 0 {
		oldest = g.saving.at
	}
	g.audit.tail.mark(g.lastHandedOut, g.sinceBytes, oldest, g.config)
	if g.mayTakeSnapshot() {
		w.Save = true
		g.beginSnapshot()
	}
	return w
}

// beginSnapshot begins a snapshot after the newest entry passed to the machine.
func (g *group) beginSnapshot() {
	g.saving = saving{at: g.lastHandedOut, trusted: g.saving.trusted, hasty: *g.writing > 0}
	*g.writing++
	g.aging.frozen = g.ticks
	g.unsavedBytes += g.sinceBytes
	g.audit.tail.counted -= g.sinceBytes
	g.sinceEntries, g.sinceBytes, g.turn = 0, 0, turn{1, 1}
	g.account()
}

// snapshotWritten handles the result of writing a snapshot.
func (g *group) snapshotWritten(s Saved, out *Effects) {
	g.newestBody = max(g.newestBody, s.Meta.Index)
	g.saving.written, g.relief.hasFailed = &s, !s.OK
	*g.writing--
	g.finishSnapshot(out)
}

// tickSaving discards a written snapshot if no verdict arrives within three times DigestTicks. A
// leader to which no member reports records it, because no other node could send a verdict, and the
// log must be compacted. It waits only DigestTicks if a member has asked, and none may report.
func (g *group) tickSaving(out *Effects) {
	patience := 3 // times DigestTicks
	s := &g.saving
	if s.written == nil {
		return
	}
	if s.trusted && g.areOthersUnfit() {
		patience = 1
	}
	if s.age++; s.age < patience*g.config.DigestTicks {
		return
	}
	s.ruling = undecided
	if g.leads() && g.audit.sinceVerdict >= s.age {
		s.ruling = agreed
	}
	g.finishSnapshot(out)
}

// yieldSpace discards a snapshot that waits for its verdict, if m is a chunk of a newer one. The
// disk may have room for only one of them.
func (g *group) yieldSpace(m *core.Message, out *Effects) {
	s := &g.saving
	isNewer := m.Kind == core.MsgSnapshotChunk && m.Snapshot != nil && m.Snapshot.Index > s.at
	if isNewer && s.written != nil && s.ruling == 0 {
		s.ruling = undecided
		g.finishSnapshot(out)
	}
}

// areOthersUnfit reports whether each other member of a leader's group is silent or must not lead,
// as a braked one. No digest may then come from any.
func (g *group) areOthersUnfit() bool {
	return !slices.ContainsFunc(g.raft.Status().Peers, func(p raft.Peer) bool {
		return p.ID != g.node && p.Active && !p.Barred
	})
}

// finishSnapshot records a snapshot that is written and agrees with the majority, or discards it.
func (g *group) finishSnapshot(out *Effects) {
	s := &g.saving
	if s.written == nil || s.ruling == 0 && s.written.OK && g.stateTrusted() {
		return
	}
	right := s.ruling == agreed || s.ruling == undecided && s.trusted
	discarded := Installed{g.id, s.written.Meta.Position}
	switch {
	case s.at < g.raft.Snapshot().Index: // a newer one has been installed
		g.relief.hasFailed = false
		out.Discarded = append(out.Discarded, discarded)
	case s.written.OK && right && g.stateTrusted():
		g.due.noteRecorded(s.written)
		g.record(s.written.Meta)
	default:
		g.due.noteUnrecorded()
		out.Discarded = append(out.Discarded, discarded)
	}
	*s = saving{wanted: s.wanted, trusted: s.wanted && s.trusted}
}

// record records a snapshot and compacts the log, without a tail if the store is short of space. It
// does nothing if a newer snapshot has been installed.
func (g *group) record(meta core.SnapshotMeta) {
	g.needed.noteSnapshot(g)
	g.snapshotSize, g.unsavedBytes = meta.Size, 0
	meta.Membership = g.raft.MembershipAt(meta.Index)
	compact := meta.Index
	if !*g.short {
		compact = g.needed.limit(g, g.audit.tail.before(meta.Index, g.config))
	}
	if err := g.raft.Snapshotted(meta, compact); err != nil && !errors.Is(err, raft.ErrOutdated) {
		g.err = fmt.Errorf("record snapshot: %w", err)
	}
	g.trim()
	g.aging.noteRecorded(g, meta.Index)
}
