package raft

import "github.com/tidelock-raft/tidelock/core"

// A group has a history: see core.History. The first leader that finds none starts one with the
// first entry of its term. If two leaders do so, the entry that is committed first counts, and so
// all replicas agree. A replica that received a snapshot instead of the entry learns the history
// from messages, which name it once the entry is committed.
//
// Replicas of earlier versions do not record histories. A snapshot from one of them would hide the
// history from the receiver, which could then start another. So no history is started while the
// group may have such members: see mayStartHistory.

// historyRecord is a history and the index of the entry that started it.
type historyRecord struct {
	index   core.Index
	history core.History
}

// mayStartHistory reports whether all members record histories. They do if votes belong to disks,
// or will by the first entry of this term (withDisks); and in groups that were restored from a
// backup. Replicas without a disk do not take part in this.
func (r *Raft) mayStartHistory(withDisks bool) bool {
	return withDisks || r.placed() || r.config.Disk == 0 || r.history.After != 0
}

// newHistoryData returns the data of a leader's first entry, which starts a history if the group
// has none.
func (r *Raft) newHistoryData(withDisks bool) []byte {
	if r.history.ID != 0 || r.config.NewHistory == 0 || len(r.newHistories) > 0 ||
		!r.mayStartHistory(withDisks) {
		return nil // the group has one, or will once its log is committed
	}
	return core.History{
		ID: r.config.NewHistory, After: r.history.After, From: r.log.last.Index,
		Earlier: r.history.Earlier,
	}.Encode()
}

// startHistoryIn lets the first empty EntryNoop of a proposal start the history. A group of version
// 0.1 has none after its upgrade, and would have to wait for its next leader.
func (r *Raft) startHistoryIn(entries []core.Entry) {
	if r.config.NewHistory == 0 || r.membership().FeatureLevel() < core.LevelHistories {
		return
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == core.EntryNoop && len(e.Data) == 0 {
			if h := core.DecodeHistory(r.newHistoryData(false)); h.ID != 0 {
				h.From += core.Index(i)
				e.Data = h.Encode()
			}
			return
		}
	}
}

// recordHistory records the history that a newly appended entry starts, if any.
func (r *Raft) recordHistory(e *core.Entry) {
	if h := core.DecodeHistory(e.Data); h.ID != 0 {
		r.newHistories = append(r.newHistories, historyRecord{e.Index, h})
	}
}

// revertHistories removes the histories of entries from index from on, which are being truncated.
func (r *Raft) revertHistories(from core.Index) {
	for n := len(r.newHistories); n > 0 && r.newHistories[n-1].index >= from; n = len(r.newHistories) {
		r.newHistories = r.newHistories[:n-1]
	}
}

// learnHistory adopts the history named in a message if this replica knows none.
func (r *Raft) learnHistory(id core.HistoryID) {
	if r.history.ID == 0 && id != 0 {
		r.history.ID = id
	}
}

// hasOtherHistory reports whether m belongs to a different history, so that its terms, votes and
// entries have no meaning here.
func (r *Raft) hasOtherHistory(m *core.Message) bool {
	id := m.History()
	return id != 0 && r.history.ID != 0 && id != r.history.ID
}

// commitHistories brings committed histories into force.
func (r *Raft) commitHistories() {
	for len(r.newHistories) > 0 && r.newHistories[0].index <= r.commit {
		r.history = r.history.Continue(r.newHistories[0].history)
		r.newHistories = r.newHistories[1:]
	}
}

// takeHistory returns the history in out if it has changed.
func (r *Raft) takeHistory(out *Output) {
	r.commitHistories()
	if r.history != r.staged.reportedHistory {
		r.staged.reportedHistory, out.History = r.history, r.history
	}
}

// History returns the history of the group as far as this replica knows it.
func (r *Raft) History() core.History { return r.history }
