package views

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file describes what a rollback has left in the data, and a push would take up again.

// repeatedMigration returns a note for each migration that a rollback has left in the data, unless
// the migrate and the convert of next are harmless. Clients refuse the push unless isRepeatable.
// next is of no use afterwards.
func (v *View) repeatedMigration(next *script.Script) (notes []string, isRepeatable bool) {
	at := slices.Index(v.v.Names(), stored.MigratedName)
	if at < 0 || stored.AcceptedBy(v.v) != 0 || next.Version <= v.s.Version {
		return nil, false
	}
	var harms []string
	if names := v.overwrittenByConvert(next); names != nil {
		harms = append(harms, fmt.Sprintf("convert of version %d overwrites values in '%s'"+checkRows,
			next.Version, strings.Join(names, "', '")))
	}
	h := v.tryMigrate(next)
	if h.what != "" {
		harms = append(harms, fmt.Sprintf("migrate of version %d would run on it with from = %d, and %s",
			next.Version, v.s.Version, h.what))
	}
	if harms == nil {
		return nil, false
	}
	script.Walk(v.v, at, func(p state.Pair) {
		notes = append(notes, fmt.Sprintf("version %d "+reserved.NoteMigrated+"; %s",
			script.VersionIn(p.Val), strings.Join(harms, "; ")))
	})
	return notes, h.what == "" || h.isRepeatable
}

// overwrittenByConvert returns the maps in whose first rows the convert of next changes a value.
func (v *View) overwrittenByConvert(next *script.Script) (names []string) {
	for number, c := range next.Collections {
		at := slices.Index(v.v.Names(), c.Name)
		if !c.Converts || at < 0 {
			continue
		}
		if slices.ContainsFunc(v.v.Page(nil, at, "", "", maxProbedRows), func(p state.Pair) bool {
			converted, f := next.Convert(number, p)
			return f == nil && takeover.ChangesScalar(p.Val, converted)
		}) {
			names = append(names, c.Name)
		}
	}
	return names
}

// harm is what migrate may do to migrated data.
type harm struct {
	what         string // empty: nothing
	isRepeatable bool   // a second run changes nothing
}

const (
	untried   = "cannot be tried twice: " // begins the harm of a trial that has no result
	checkRows = "; check that it leaves the migrated rows alone"
)

// tryMigrate returns the result of harmOf for a copy of the state.
func (v *View) tryMigrate(next *script.Script) (h harm) {
	if !takeover.Migrates(next, v.s) {
		return harm{}
	}
	old, err := v.installed.NewUnrecorded()
	if err != nil {
		return harm{what: untried + err.Error()}
	}
	c := v.newCheck(takeover.NewTrial(nil, nil, old, next))
	next.Watch(c.isAbandoned)
	hasRoom := c.onCopy(func(space *state.Space, fx *effects.Store) {
		h = harmOf(c.trial, &c.entry, space, fx)
	})
	if !hasRoom {
		return harm{what: untried + noRoomForCopy}
	}
	return h
}

// harmOf runs migrate twice. The first run is a repetition already, and may do harm that a second
// run does not add to. No trial tells that from work on rows of the earlier version. So a
// repeatable migrate is harmless only under these conditions:
//
//  1. The first run deletes no row, and changes or removes no field.
//  2. If the first run changes a scalar, a third run restores all scalars that the first has
//     written, after they have been disturbed. So the results do not depend on what they replace.
func harmOf(t *takeover.Trial, e *core.Entry, space *state.Space, fx *effects.Store) harm {
	space.OnCommit(func() {}) // so that it notes Misses
	if _, f := t.ChangeCopy(e, space, fx); f != nil {
		return harm{what: untried + f.Message}
	}
	lost, disturbed := t.Overwritten(space)
	space.Commit()
	fx.Commit()
	switch changed, f := t.MigrateAgain(e, space, fx, nil); {
	case f != nil:
		return harm{what: "fails if it runs twice: " + f.Message}
	case changed != "":
		return harm{what: "each run changes " + changed + " again"}
	case len(disturbed) > 0:
		if changed, f := t.MigrateAgain(e, space, fx, disturbed); f != nil || changed != "" {
			lost = "overwrites values that it does not recompute from other rows"
		}
	}
	if lost != "" {
		lost += checkRows
	}
	return harm{what: lost, isRepeatable: true}
}

// maxProbedRows is the number of rows on which convert must show that it overwrites a field.
const maxProbedRows = 1000

// leftField is a field that rows have, and that only the next script declares.
type leftField struct {
	rows   int
	isKept bool // the next script gets its stored value in some row
}

// leftFields describes the fields that a push declares again. A rollback leaves them in the rows,
// and the earlier version writes them back as it has read them.
func (v *View) leftFields(next *script.Script) (notes []string) {
	next.Watch(v.request.IsAbandoned)
	next.TimeZones.Trial = v.v
	for _, c := range v.s.Collections {
		fields := v.leftFieldsOf(c.Name, next)
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			if f := fields[name]; f.isKept {
				notes = append(notes, fmt.Sprintf("the field %s is left in %s of '%s', as after a rollback; "+
					"version %d does not declare it, so its values may be outdated; let convert overwrite it",
					name, lint.Counted(f.rows, "row"), c.Name, v.s.Version))
			}
		}
	}
	return notes
}

func (v *View) leftFieldsOf(collection string, next *script.Script) map[string]leftField {
	was, number := v.s.RowType(v.s.Number(collection)), next.Number(collection)
	if was == nil || number < 0 || next.Version <= v.s.Version {
		return nil
	}
	fields, limit := map[string]leftField{}, int(v.s.Limits().Steps)
	at := slices.Index(v.v.Names(), collection)
	script.WalkUntil(v.request.IsAbandoned, v.v, at, func(p state.Pair) {
		names := was.Undeclared(script.Raw(p.Val), limit)
		var ignored []string
		if now := next.RowType(number); now != nil && names != nil {
			ignored = now.Undeclared(script.Raw(p.Val), limit)
		}
		for _, name := range names {
			if slices.Contains(ignored, name) {
				continue
			}
			f := fields[name]
			if f.rows++; !f.isKept && f.rows <= maxProbedRows {
				f.isKept = !overwrites(next, number, p, name)
			}
			fields[name] = f
		}
	})
	return fields
}

// overwrites reports whether convert gives a row the same form if a field has another value.
func overwrites(s *script.Script, number int, row state.Pair, field string) bool {
	other, ok := withOtherValue(row.Val, field)
	if !ok || !s.Collections[number].Converts {
		return false
	}
	converted, f := s.Convert(number, row)
	converted = strings.Clone(converted)
	otherConverted, otherFailure := s.Convert(number, state.Pair{Key: row.Key, Val: other})
	return f == nil && otherFailure == nil && converted == otherConverted
}

// withOtherValue replaces the values of a field in a stored value, at any depth. ok is false if
// there is none. What is stored has been checked, so errors are not.
func withOtherValue(row, field string) (_ string, ok bool) {
	r := value.NewReader(script.Raw(row))
	var other []byte // stands for row[:copied]
	copied := 0
	var visit func()
	visit = func() {
		head, _ := r.Next()
		for i := 0; (head.Kind == value.Map || head.Kind == value.Array) && i < head.Len; i++ {
			var key value.Token
			if head.Kind == value.Map {
				key, _ = r.Next()
			}
			if key.Kind != value.String || string(key.Bytes) != field {
				visit()
				continue
			}
			other = append(other, row[copied:r.Pos()]...)
			other = value.AppendString(other, "another value than "+field)
			_ = r.Skip()
			copied = r.Pos()
		}
	}
	visit()
	return string(other) + row[copied:], copied > 0
}
