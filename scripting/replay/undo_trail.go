package replay

import (
	"hash/maphash"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
)

// This file follows the writes of the rows that an undo depends on.
//
// A step of another undo cancels the writes of a row that it takes back. Its client has made sure
// that no other write lies between them, so the row returns to its state before the first. Only the
// states to which a return matters are kept. A row that others go on writing costs no memory.

// maxInner is the number of rows within new owners whose writes an undo follows one by one. The
// write of a further row is never cancelled.
const maxInner = 100_000

// trail is the history of the Value or the Existence of a row.
type trail struct {
	standing
	since      *writer // the latest with which standing.later is compared
	departures []departure
}

// standing is the writes of a row that no undo has cancelled. Each is the last of its kind, or nil.
type standing struct {
	later, selected, restored *writer

	left, given uint64 // the sums of the contents after selected and after restored
	isMixed     bool   // a later write came before selected
}

// departure is a write that has changed a row, with the state that it has found.
type departure struct {
	by     *writer
	sum    uint64 // of the content
	before standing
}

// laterThan returns the last write by others if it came after a clock, or nil.
func (tr *trail) laterThan(clock uint64) *writer {
	if tr.later == nil || tr.later.clock <= clock {
		return nil
	}
	return tr.later
}

// cancel takes back the writes from the first one on that an undo selects, and that has found the
// content which the undo restores. It reports whether there is one, at or after a clock.
//
// The trail of an Existence lacks the writes that have only set the row. There any content will do,
// unless the undo may go back to an earlier life of the row than the one that is watched.
func (tr *trail) cancel(s *Selection, aspect journal.Aspect, sum, clock uint64) bool {
	takesAny := aspect == journal.Existence && sum != 0 && s.From > tr.since.index
	i := slices.IndexFunc(tr.departures, func(d departure) bool {
		return (d.sum == sum || takesAny && d.sum != 0) && d.by.clock >= clock && s.selects(d.by)
	})
	if i >= 0 {
		tr.standing = tr.departures[i].before
	}
	return i >= 0
}

// sumOf returns a hash of a content. It is zero for a missing row.
func (u *Undo) sumOf(c journal.Content) uint64 {
	if c.Value == "" {
		return 0
	}
	return maphash.Comparable(u.seed, c) | 1
}

// watch returns the trail of a touch, whose writes after that of a writer count as later ones.
func (u *Undo) watch(touch journal.Touch, since *writer) *trail {
	tr := u.trails[touch]
	if tr == nil {
		tr = &trail{since: since}
		u.trails[touch] = tr
	} else if since.clock > tr.since.clock {
		tr.since = since
	}
	return tr
}

// rowWrite is what a writer has done to an aspect of a row.
type rowWrite struct {
	journal.Touch
	before, after journal.Content
	isTouched     bool // else it is the Existence of a row that a step has only set
	isListed      bool // in the rows of a step
}

// rowWrites returns the writes of an event, each once. They include the rows that have changed
// with their owners.
func (e *event) rowWrites() (all []rowWrite) {
	at := map[journal.Touch]int{}
	of := func(row journal.Row, aspect journal.Aspect) *rowWrite {
		touch := journal.Touch{Row: row, Aspect: aspect}
		i, ok := at[touch]
		if !ok {
			w := rowWrite{Touch: touch}
			if value, ok := at[journal.Touch{Row: row}]; ok {
				w.before, w.after = all[value].before, all[value].after
			}
			i, at[touch], all = len(all), len(all), append(all, w)
		}
		return &all[i]
	}
	for _, c := range e.rows {
		if c.Before != c.After {
			w := of(c.Row, journal.Value)
			w.before, w.after, w.isTouched = c.Before, c.After, true
		}
	}
	for _, r := range e.listed {
		w := of(r.Row, journal.Value)
		if w.before == w.after {
			w.before, w.after = r.Content, r.Content
		}
		w.isListed, w.isTouched = true, true
		of(r.Row, journal.Existence).isListed = true
	}
	for _, touch := range e.touches {
		of(touch.Row, touch.Aspect).isTouched = true
	}
	return all
}

// noteWrites adds the writes of an event to the trails.
func (u *Undo) noteWrites(e *event) {
	for _, w := range e.rowWrites() {
		owner := u.ownerToDelete(w.Row)
		if owner != nil && u.trails[w.Touch] == nil {
			if u.inner++; u.inner > maxInner {
				if !e.isSelected && !e.isOwn {
					u.trails[owner.conflicts[1]].later = e.by
				}
				continue
			}
		}
		tr := u.trails[w.Touch]
		if owner != nil {
			tr = u.watch(w.Touch, u.trails[owner.conflicts[1]].since)
		}
		if tr == nil {
			continue
		}
		u.noteWrite(e, tr, &w)
		if owner != nil {
			owner.noteInner(tr)
		}
	}
}

func (u *Undo) noteWrite(e *event, tr *trail, w *rowWrite) {
	before, sum, isChange := tr.standing, u.sumOf(w.after), w.before != w.after
	t, found := u.targets[w.Row], uint64(0)
	if w.Aspect != journal.Value {
		t = nil
	} else if t != nil && t.restored == nil { // an undo that goes back further is a later write
		found = t.by.clock
	}
	switch {
	case e.isOwn:
		if w.isListed && w.Aspect == journal.Value {
			tr.restored, tr.given, tr.since = e.by, sum, e.by
		}
	case w.isListed && tr.cancel(&e.undoes, w.Aspect, sum, found):
	case !w.isTouched:
		return
	case !e.isSelected:
		tr.later = e.by
	}
	if t != nil && e.isSelected && isChange {
		tr.selected, tr.left, tr.isMixed = e.by, sum, u.laterWrite(t) != nil
	}
	matters := before.later == nil || before.later.clock <= tr.since.clock || e.by.kind == Restore
	if isChange && matters {
		tr.departures = append(tr.departures, departure{e.by, u.sumOf(w.before), before})
	}
}

// ownerToDelete returns the owner of a row if that is a target which the undo may delete, or nil.
func (u *Undo) ownerToDelete(row journal.Row) *target {
	if row.Owner == "" {
		return nil
	}
	s, number := u.script, u.script.Number(row.Collection)
	if number < 0 || s.Collections[number].Of == 0 {
		return nil
	}
	of := s.Collections[s.Collections[number].Of-1].Name
	t := u.targets[journal.Row{Collection: of, Key: row.Owner}]
	if t == nil || len(t.conflicts) < 2 || t.Value != "" && t.Expires == 0 {
		return nil
	}
	return t
}

// noteInner keeps target.inner up to date with the trail of a row within the target.
func (t *target) noteInner(tr *trail) {
	switch {
	case tr.laterThan(t.by.clock) == nil:
		delete(t.inner, tr)
	case t.inner == nil:
		t.inner = map[*trail]bool{tr: true}
	default:
		t.inner[tr] = true
	}
}

// laterWrite returns one of the writes by others since the first selected one of a row, or nil.
func (u *Undo) laterWrite(t *target) *writer {
	if w := t.laterThan(t.by.clock); w != nil || len(t.conflicts) < 2 {
		return w
	}
	if t.conflicts[1].Aspect == journal.Inner && u.wanted(t).Value != "" {
		return nil
	}
	for tr := range t.inner {
		return tr.later
	}
	return u.trails[t.conflicts[1]].laterThan(t.by.clock)
}
