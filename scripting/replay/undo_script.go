package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// This file decides whether the script that runs now can take the rows of an earlier one.

// RefusalError says why some rows cannot be undone at all.
type RefusalError struct {
	Collection string // empty: any
	Reason     string
}

// Error returns the reason.
func (e *RefusalError) Error() string { return e.Reason }

// isNew is the reason why the first rows of a collection are omitted.
const isNew = "the collection is new with the change of the script"

// staleness says why a content is not of the form that the running script expects.
type staleness struct {
	reason  string
	version int // a rollback to an earlier one ends it; zero: none does
}

// HasCollection reports whether the running script declares a collection, or Selection.Keep has
// kept rows of it.
func (u *Undo) HasCollection(name string) bool {
	for row := range u.kept {
		if row.Collection == name {
			return true
		}
	}
	return u.real().s.Number(name) >= 0
}

// Earlier returns the entry before which a collection has the contents to which the undo would
// return its rows. An empty name stands for that of the first row, if there is one.
func (u *Undo) Earlier(name string) (collection string, before core.Index) {
	for _, t := range u.ordered {
		if name = cmp.Or(name, t.Collection); t.Collection == name && t.counts() {
			before = min(cmp.Or(before, t.before), t.before)
		}
	}
	return name, cmp.Or(before, u.selection.From)
}

// declaring returns the running script or else the one before, with the number of a collection in
// it, or -1.
func (u *Undo) declaring(collection string) (*script.Script, int) {
	if number := u.script.Number(collection); number >= 0 || u.previous == nil {
		return u.script, number
	}
	return u.previous, u.previous.Number(collection)
}

// startOf returns the start of a row that a selected write has changed.
func (u *Undo) startOf(by *writer, c journal.Change) start {
	st := start{
		Content: c.Before, by: by, sum: u.sumOf(c.Before), version: u.script.Version,
		before: cmp.Or(by.push, by.index),
	}
	switch {
	case by.kind == Conversion:
		st.stale = u.convertedBy(c.Collection)
	case by.kind == Migration && u.script.Version > u.previous.Version:
		st.stale = u.migratedBy(c.Collection, by.index)
	case by.kind == Migration && u.previous.Has(script.Migrate):
		st.migrated = u.previous.Version
	}
	return st
}

// starts yields the starts of a target.
func (t *target) starts(yield func(*start) bool) {
	if yield(&t.start) && t.byCall != nil {
		yield(t.byCall)
	}
}

// admit decides about the rows that a change of the script has changed first.
func (u *Undo) admit() {
	for _, t := range u.ordered {
		switch {
		case !t.isOmitted:
		case u.unfit(t) == "":
			t.isOmitted = false
			if t.restored != nil && t.byCall != nil && t.given == t.byCall.sum && t.given != t.sum &&
				!u.hasExpired(t) { // an earlier run has undone only the calls
				t.restored, t.left = nil, t.given
			}
		case t.byCall != nil:
			t.start, t.byCall, t.isOmitted = *t.byCall, nil, false
			maps.DeleteFunc(t.inner, func(tr *trail, _ bool) bool {
				return tr.laterThan(t.by.clock) == nil
			})
		case t.restored != nil:
			t.isOmitted = false
		}
	}
}

// unfit returns why the running script cannot take the earlier content of a row, or nothing.
func (u *Undo) unfit(t *target) string {
	if u.script.Number(t.Collection) < 0 {
		return fmt.Sprintf("'%s' is hidden, as the running script does not declare it", t.Collection)
	}
	if t.stale != nil {
		return t.stale.reason
	}
	if err := undo.Check(u.script, &undo.Row{Row: t.Row, Content: t.Content}); err != nil {
		return err.Error()
	}
	return ""
}

// check returns why the running script cannot take some rows, or nil.
func (u *Undo) check(targets []*target) error {
	u.followScript()
	switch {
	case !u.running.Exists():
		return &RefusalError{Reason: "the machine runs no script"}
	case u.script.Restore == nil:
		return &RefusalError{Reason: "the script runs in version 5 of the language; tidelock " +
			"script upgrade changes that"}
	case u.script.Name == "redis":
		return &RefusalError{Reason: "the machine redis keeps one key in several rows, which only " +
			"its commands may write"}
	}
	for _, t := range targets {
		if !t.isOpen() {
			continue
		}
		if reason := u.unfit(t); reason != "" {
			if u.script.Number(t.Collection) < 0 {
				reason += "; --keep " + t.Collection + " leaves it out"
			}
			return &RefusalError{t.Collection, undo.Show(t.Row) + " cannot be restored: " + reason}
		}
	}
	return nil
}

// followScript does what has waited for the end of the last entry.
func (u *Undo) followScript() {
	was, before := u.running, u.script
	u.running, u.script = u.machine.Running()
	for _, e := range u.converted {
		u.addConverted(e)
	}
	for _, t := range u.unchecked {
		st := cmp.Or(t.byCall, &t.start)
		u.checkForm(t, st)
		if st.stale != nil && u.selection.selects(new(u.conversion())) {
			st.before = pushOf(u.running)
		}
	}
	if u.running != was {
		u.previous = before
		u.changeScript()
	}
	for _, e := range u.migrations {
		e.isSelected = e.isSelected && u.running != was
		u.note(e)
	}
	u.converted, u.unchecked, u.migrations = nil, nil, nil
}

// addConverted adds the rows that a selected conversion has changed for a call of others, which has
// then written them.
func (u *Undo) addConverted(e *event) {
	by := new(u.conversion())
	by.clock = e.by.clock - 1
	for _, c := range e.unconverted {
		next, f := convert(u.script, c.Row, c.Before.Value)
		if f != nil || next == c.Before.Value || u.targets[c.Row] != nil {
			continue
		}
		if t := u.addTarget(by, c); t != nil {
			t.departures = append(t.departures, departure{e.by, t.sum, t.standing})
			t.selected, t.later, t.left = by, e.by, u.sumOf(c.After)
		}
	}
}

// changeScript checks the targets against the script that the last entry has installed.
func (u *Undo) changeScript() {
	index, version := u.entry.Index, u.script.Version
	if index <= u.selection.To {
		u.report.Pushes = append(u.report.Pushes, index)
	}
	migrated := u.migrated()
	if index == u.selection.From {
		u.first.collections = migrated
	}
	for _, t := range u.ordered {
		for st := range t.starts {
			if st.stale != nil && st.stale.version > version {
				st.stale, st.version = nil, min(st.version, version)
			}
			if version >= u.previous.Version || st.version > version {
				st.stale = cmp.Or(st.stale, migrated[t.Collection])
			}
			u.checkForm(t, st)
		}
		number := u.script.Number(t.Collection)
		if t.Owner == "" && number >= 0 && u.script.Collections[number].Owns { // perhaps only now
			u.follow(u.script, t, cmp.Or(t.byCall, &t.start).by)
		}
	}
}

// migrated returns the collections that migrate or rollback has used in the last entry. The rows
// that an undo would bring back have missed that function. Reading counts too: the function has
// found nothing to write if all rows were deleted.
func (u *Undo) migrated() map[string]*staleness {
	var names []string
	for _, s := range []*script.Script{u.previous, u.script} { // rollback is of the one before
		for number, c := range s.Collections {
			if s.HasMigrated(u.entry.Index, number) {
				names = append(names, c.Name)
			}
		}
	}
	for _, e := range u.migrations {
		for _, c := range e.rows {
			if !slices.Contains(names, c.Collection) {
				names = append(names, c.Collection)
			}
		}
	}
	all := map[string]*staleness{}
	for _, name := range names {
		all[name] = u.migratedBy(name, u.entry.Index)
	}
	return all
}

// checkForm notes if the script would convert the earlier value of a row.
func (u *Undo) checkForm(t *target, st *start) {
	if st.stale != nil {
		return
	}
	if next, f := convert(u.script, t.Row, st.Value); f != nil || next != st.Value {
		st.stale = u.convertedBy(t.Collection)
	}
}

// checkConverted notes the targets that a step of a conversion has rewritten.
func (u *Undo) checkConverted(e *event) {
	for _, c := range e.rows {
		if t := u.targets[c.Row]; t != nil {
			for st := range t.starts {
				st.stale = cmp.Or(st.stale, u.convertedBy(c.Collection))
			}
		}
	}
}

func (u *Undo) convertedBy(collection string) *staleness {
	return u.untilRollback(fmt.Sprintf("version %d of the script has converted the rows of '%s'",
		u.script.Version, collection))
}

func (u *Undo) migratedBy(collection string, index core.Index) *staleness {
	reason := fmt.Sprintf("the change of the script in entry %d has migrated the rows of '%s'", index,
		collection)
	if u.script.Version < u.previous.Version {
		return &staleness{reason: reason}
	}
	return u.untilRollback(reason)
}

// untilRollback returns a staleness that the running version causes. Many rows share one.
func (u *Undo) untilRollback(reason string) *staleness {
	st := staleness{reason + ", and is not rolled back", u.script.Version}
	if u.lastStale == nil || *u.lastStale != st {
		u.lastStale = &st
	}
	return u.lastStale
}

// isUnconverted reports whether a map has rows that are not converted yet.
func isUnconverted(x side, collection string) bool {
	at, ok := x.s.Companion(x.s.Number(collection), script.Converting)
	return ok && x.space.Live().Len(at) > 0
}
