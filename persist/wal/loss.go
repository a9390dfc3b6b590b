package wal

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// lack is a set of the parts of a group's state that damaged records may have changed.
type lack uint8

const (
	lacksHard     lack = 1 << iota // until a hard state or a checkpoint
	lacksEnd                       // Last; until an entry, an install or a checkpoint
	lacksSnapshot                  // until a snapshot, an install or a checkpoint
)

// lacksAfter is what a group lacks after a damaged record of a kind. A lost moved entry or
// compaction shows as an entry that is missing.
var lacksAfter = [...]lack{
	recordEntry: lacksEnd, recordHard: lacksHard, recordSnapshot: lacksSnapshot,
	recordInstall: lacksEnd | lacksSnapshot, recordRemove: lacksHard | lacksEnd | lacksSnapshot,
	recordGroup: 0,
}

// loss is the damage of a group. After recovery, only a group that cannot be read has one.
type loss struct {
	err   error
	in    *segment // of the damage; nil: none
	lacks lack
	sure  core.Index // the entries up to here were committed when the group began to lack its end

	// most is the highest index that the log can have reached while it lacks its end. Zero: any.
	most core.Index

	unsure   core.Index // with index.keepsUnsure, the first entry that may have been replaced
	isPinned bool       // it counts as a live byte of its segment, so that the file stays
}

// lose records that a damaged record may have changed parts of the group's state.
func (g *group) lose(s *segment, damage error, lacks lack) {
	if g.loss == nil {
		g.loss = new(loss)
	}
	if g.loss.lacks&lacksEnd == 0 {
		g.loss.sure, g.loss.most = max(g.Hard.Commit, g.Snapshot.Index), g.Last.Index+1
	} else if lacks&lacksEnd != 0 && g.loss.most > 0 {
		g.loss.most++
	}
	if lacks&lacksEnd != 0 && lacks != lacksAfter[recordEntry] {
		g.loss.most = 0
	}
	g.loss.err, g.loss.in = damage, s
	g.loss.lacks |= lacks
}

// loseAll records a gap. A lost snapshot record needs no mark: the state then names an earlier
// snapshot, which either still works or is found missing.
func (x *index) loseAll(s *segment, damage error) {
	x.gap = &loss{err: damage, in: s}
	for _, g := range x.groups {
		g.lose(s, damage, lacksHard|lacksEnd)
	}
}

// forgetLoss ends the damage of a group whose log is removed.
func (g *group) forgetLoss() {
	if g.loss != nil && g.loss.isPinned {
		g.loss.in.live--
		g.loss = nil
	}
}

// bridge prepares the group of a record, which may be nil, for a record after damage.
func (x *index) bridge(g *group, r *record) *group {
	if g == nil && x.gap != nil && r.kind != recordInstall {
		g = &group{}
		g.lose(x.gap.in, x.gap.err, lacksHard|lacksEnd|lacksSnapshot)
		x.groups[r.group] = g
	}
	if g == nil || g.loss == nil {
		return g
	}
	switch r.kind {
	case recordEntry:
		if g.loss.lacks&lacksEnd != 0 {
			x.endAt(g, core.Position{Index: core.Index(r.word(0)) - 1, Term: core.Term(r.word(1))})
		}
		g.loss.lacks &^= lacksEnd
	case recordMoved, recordCompact:
		at := core.Position{Index: core.Index(r.word(0)), Term: core.Term(r.word(1))}
		if g.loss.lacks&lacksEnd != 0 && at.Index > g.Last.Index {
			x.endAt(g, at)
		}
	case recordHard:
		g.loss.lacks &^= lacksHard
	case recordSnapshot:
		g.loss.lacks &^= lacksSnapshot
		if meta, err := r.snapshot(); err == nil && g.loss.lacks&lacksEnd != 0 &&
			meta.Index == g.loss.most && meta.Index > 0 {
			x.endAt(g, meta.Position)
			g.loss.lacks &^= lacksEnd
		}
	case recordInstall:
		g.loss.lacks &^= lacksEnd | lacksSnapshot
	}
	return g
}

// endAt moves the end of a log that lacks it. The log is known to have an entry of the term of last
// at or after its index.
//
// The damaged records may have replaced entries. They have not replaced those that were committed,
// nor those up to one of that same term (Raft §5.3). The others are dropped.
func (x *index) endAt(g *group, last core.Position) {
	kept, term := g.Last.Index, g.Last.Term
	if last.Index < kept {
		kept, term = last.Index, g.table.at(last.Index).term
	}
	if sure := max(g.loss.sure, g.Start.Index); kept > sure && term != last.Term {
		if !x.keepsUnsure {
			kept = sure
		} else if g.loss.unsure == 0 {
			g.loss.unsure = sure + 1
		}
	}
	g.table.forget(kept+1, g.Last.Index+1, x.released)
	g.table.trim(0, kept+1)
	g.Last = last
}

// adoptAfterLoss gives a group that may have lost records its state from a checkpoint.
func (x *index) adoptAfterLoss(id core.GroupID, st core.State) error {
	g := x.groups[id]
	if g == nil {
		if err := x.adopt(id, st); err != nil {
			return err
		}
		x.groups[id].lose(x.gap.in, x.gap.err, 0)
		return nil
	}
	if g.loss.lacks&lacksEnd != 0 {
		x.endAt(g, st.Last)
	}
	g.table.forget(0, st.Start.Index+1, x.released)
	g.table.trim(st.Start.Index+1, st.Last.Index+1)
	g.State, g.loss.lacks = st, 0
	return nil
}

// dropUnlisted removes the groups whose removal may be lost, and that a checkpoint does not list.
func (x *index) dropUnlisted(listed map[core.GroupID]bool) {
	for id, g := range x.groups {
		if g.loss != nil && !listed[id] {
			g.table.forget(0, g.Last.Index+1, x.released)
			delete(x.groups, id)
		}
	}
}

// lastMissing returns the last entry of a group whose position is not known, or zero.
func (g *group) lastMissing() core.Index {
	for i := g.Last.Index; i > g.Start.Index; i-- {
		if g.table.at(i).length == 0 {
			return i
		}
	}
	return 0
}

// settle ends recovery. It leaves a loss to the groups that lack something that they need. The
// others may miss entries that their snapshots cover; it returns the compactions that remove those.
// absent makes the error for entries that are missing without any damage.
func (x *index) settle(absent func(error) error) (compactions []core.Update) {
	for _, id := range x.ids() {
		g := x.groups[id]
		missing := g.lastMissing()
		if missing > 0 && g.loss == nil {
			g.lose(nil, absent(fmt.Errorf("%w: it held entry %d of group %d", ErrMissing, missing, id)), 0)
		}
		if g.loss == nil || g.loss.lacks != 0 || missing > g.Snapshot.Index ||
			g.Start.Index > g.Snapshot.Index || g.Snapshot.Index > g.Last.Index ||
			g.loss.unsure > g.Snapshot.Index {
			continue
		}
		if missing == g.Snapshot.Index && missing > 0 { // the compaction needs its term
			g.table.put(missing, slot{term: g.Snapshot.Term})
		}
		g.loss = nil
		if missing > 0 {
			compactions = append(compactions, core.Update{Group: id, Compact: g.Snapshot.Index})
		}
	}
	return compactions
}

// pinLosses keeps the segments with the damage of groups that cannot be read. A later checkpoint
// would pass off a doubtful state as the true one, so such a group gets one more entry, which is
// missing.
func (x *index) pinLosses() {
	for _, g := range x.groups {
		if g.loss == nil {
			continue
		}
		if g.loss.lacks != 0 {
			g.Last.Index++
		}
		if g.loss.in == nil {
			g.loss.in = x.segments[0]
		}
		g.loss.in.live++
		g.loss.isPinned = true
	}
}
