package raft

import "github.com/tidelock-raft/tidelock/core"

// Raft assumes that a leader has all committed entries (Raft §5.4). That fails if disks were set
// back to older copies, or restored from different backups. A follower whose committed entries are
// not a prefix of the leader's log then has a state that is wrong however far it has applied. Once
// it notices, it takes no entries and confirms no reads, until the term ends or a snapshot replaces
// its log. The leader notices by itself: see hasEntry.

// Differs reports whether this follower is known to hold committed entries that its leader lacks.
func (r *Raft) Differs() bool { return r.differs }

// Fits reports whether the state of this follower reflects the leader's log up to index i once it
// has applied that index. i is a commit index that the leader has just sent.
func (r *Raft) Fits(i core.Index) bool { return !r.differs && r.fits(i, r.commit) }

// fits is Fits for an index that the leader has taken after this replica had committed up to known.
// The commit index only rises by entries that match, so a higher index needs no check. Another must
// not be below known, and the entry at the commit index must be one that this leader has appended.
func (r *Raft) fits(i, known core.Index) bool {
	if i > r.commit || r.commit == 0 {
		return true
	}
	return i >= known && r.commit != r.config.RestoredIndex &&
		r.matches(core.Position{Term: r.term, Index: r.commit})
}

// endsInLaterTerm reports whether an Append that ends within the committed entries does so in a
// later term than they do. Terms never decrease along a log.
func (r *Raft) endsInLaterTerm(m *core.Message) bool {
	end := m.Log
	if n := len(m.Entries); n > 0 {
		end = m.Entries[n-1].Position
	}
	term, err := r.log.term(r.commit)
	if err != nil {
		r.fail("read the term of the commit index", err)
	}
	return err == nil && end.Term > term
}

// continuesOtherLog reports whether the entry after the backup that this replica was restored from
// shows that the leader has not begun with that backup, although the terms are equal by chance. The
// first leader of a restored group starts a history there, unless a recovery came first or the
// backup has none.
func (r *Raft) continuesOtherLog(m *core.Message, next []core.Entry) bool {
	at := r.config.RestoredIndex
	awaitsHistory := at != 0 && r.commit == at && r.history.After != 0
	return awaitsHistory && m.History() != 0 && len(next) > 0 && next[0].Index == at+1 &&
		next[0].Kind != core.EntryMembership && core.DecodeHistory(next[0].Data).From != at
}
