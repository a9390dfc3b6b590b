package raft

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/assert"
)

// recordLeader accepts the sender of m as the leader of this term and restarts the election timer.
// It returns false if another leader is known: a term has at most one (Raft §5.2).
func (r *Raft) recordLeader(m *core.Message) bool {
	if r.leader != 0 && r.leader != m.From {
		return false
	}
	r.becomeFollower(r.term, m.From)
	r.learnHistory(m.History())
	r.admitted, r.leaderlessTerms, r.blockingTicks = nil, 0, 0
	r.electionElapsed, r.sinceLeader, r.timerReset = 0, 0, true
	return true
}

// handleAppend makes the log match the leader's up to the end of the message (Raft §5.3).
func (r *Raft) handleAppend(m core.Message) {
	if !r.recordLeader(&m) {
		return
	}
	if d := m.Disk(); d != 0 && d != r.config.Disk {
		m.Log, m.Entries = core.Position{}, nil // sent to the previous disk of this node
	}
	prev, entries := m.Log, m.Entries
	end := prev.Index + core.Index(len(entries))
	if end <= r.commit {
		r.differs = r.differs || r.endsInLaterTerm(&m)
		r.endAmnesia(m)
		r.acceptAppend(m, r.commit) // Leader Completeness (Raft §5.4)
		return
	}
	if skip := int(r.commit) - int(prev.Index); skip > 0 {
		// Committed entries match, and may be compacted here.
		prev, entries = entries[skip-1].Position, entries[skip:]
	}
	switch {
	case r.differs, prev.Index == r.commit && (!r.matches(prev) || r.continuesOtherLog(&m, entries)):
		r.differs = true
		r.acceptAppend(m, r.commit) // the leader lacks committed entries: see hasEntry
		return
	case !r.matches(prev):
		r.rejectAppend(m)
		return
	}
	r.merge(entries)
	r.commit = max(r.commit, min(m.Commit, end))
	r.endAmnesia(m)
	r.acceptAppend(m, end)
}

// matches reports whether the log has an entry at p, which must not be below the commit index.
func (r *Raft) matches(p core.Position) bool {
	if p.Index > r.log.last.Index || r.err != nil {
		return false
	}
	term, err := r.log.term(p.Index)
	if err != nil {
		r.fail("read the term before received entries", err)
	}
	return term == p.Term
}

// merge appends the entries that the log lacks. It truncates the log only at a conflict: a delayed
// message may end before entries that were acknowledged since.
func (r *Raft) merge(entries []core.Entry) {
	for len(entries) > 0 && r.matches(entries[0].Position) {
		entries = entries[1:]
	}
	if len(entries) == 0 || r.err != nil {
		return
	}
	if first := entries[0].Index; first <= r.log.last.Index {
		r.truncate(first)
	}
	r.log.append(entries)
	r.adoptMemberships(entries)
}

// truncate removes the entries from index from on, which conflict with the leader's.
func (r *Raft) truncate(from core.Index) {
	assert.That(from > r.commit, "entry %d conflicts, commit is %d", from, r.commit)
	term, err := r.log.term(from - 1)
	if err != nil {
		r.fail("read the term before a conflict", err)
		return
	}
	r.log.truncate(core.Position{Term: term, Index: from - 1})
	r.truncateWrites(from - 1)
	r.revertMemberships(from)
	r.recordDropped(from)
}

// truncateWrites makes the writes in progress count only up to index i, as the entries after it
// were removed.
func (r *Raft) truncateWrites(i core.Index) {
	for n := range r.writes.Len() {
		w := r.writes.At(n)
		w.logEnd = min(w.logEnd, i)
	}
}

// recordDropped records that entries from index from on were removed or replaced.
func (r *Raft) recordDropped(from core.Index) {
	if r.staged.droppedFrom == 0 || from < r.staged.droppedFrom {
		r.staged.droppedFrom = from
	}
}

// acceptAppend acknowledges the log up to i once it is durable. A new round is echoed at once,
// because that does not depend on the disk.
func (r *Raft) acceptAppend(m core.Message, i core.Index) {
	if r.err != nil || m.Kind == core.MsgAppend && m.Round == 0 && len(m.Entries) == 0 {
		return // m only carried a commit index
	}
	reply := core.Message{Kind: core.MsgAppendReply, To: m.From, Round: m.Round,
		Token: r.announcedPriority()}
	late := i > r.log.durable
	if late && m.Round > r.answeredRound {
		r.send(reply)
	}
	r.answeredRound = max(r.answeredRound, m.Round)
	term, err := r.log.term(i)
	if err != nil {
		r.fail("read the term at the end of received entries", err)
		return
	}
	reply.Log = core.Position{Term: term, Index: i}
	if late {
		r.sendAfterWrite(reply)
	} else {
		r.send(reply)
	}
}

// rejectAppend replies that the position before the entries does not match. The hint is the last
// position of this log that can match: it has a lower index, and no higher term (Raft §5.3).
func (r *Raft) rejectAppend(m core.Message) {
	if r.err != nil {
		return
	}
	r.answeredRound = max(r.answeredRound, m.Round)
	hint, err := r.log.lastAtMost(m.Log.Term, r.commit, min(m.Log.Index-1, r.log.last.Index))
	if err != nil {
		r.fail("find where the logs match", err)
		return
	}
	r.send(core.Message{
		Kind: core.MsgAppendReply, To: m.From, Reject: true,
		Log: m.Log, Hint: hint, Round: m.Round, Token: r.announcedPriority(),
	})
}

// ineligible is sent instead of a priority by a replica that must not lead.
const ineligible = math.MaxUint64

// announcedPriority returns the priority to send to the leader.
func (r *Raft) announcedPriority() uint64 {
	if r.barred || r.removed {
		return ineligible
	}
	return r.priority()
}
