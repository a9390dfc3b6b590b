// Package undo has the replicated half of tidelock log undo: the command that gives rows their
// earlier values, and the guard that keeps it from overwriting a later write. Package replay finds
// the rows and their values in the log.
//
// A state does not say when a row was last written, least of all a deleted one. So each step of an
// undo takes two entries:
//
//  1. @undo("guard", hashes) begins to watch the rows of the step. Its result is its index. The
//     client reads the log up to that entry, and leaves out the rows that were written before it.
//  2. @undo("restore", name, guard, skips, rows) writes the rows that nobody has touched since the
//     entry guard, and ends the guard. Unless skips is true, one touched row fails the whole step.
//     With skips, it leaves out the touched rows, and the rows of the step that they own.
//
// hashes is a string with 8 bytes, big endian, for each journal.Touch.Hash; an empty one only ends
// the guard. name says which entries are undone. rows is one array with five elements for each row:
// collection, owner, key, value and expiry, as in journal.Row and journal.Content.
package undo

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The verbs of the command.
const (
	GuardVerb   = "guard"
	RestoreVerb = "restore"
)

// The limits of a step. They decide which commands fail, so they must never change.
const (
	MaxRows   = 100_000
	MaxHashes = 2 * MaxRows
	MaxName   = 1 << 10 // bytes
)

// The codes of the failures of a step, which has then changed nothing.
const (
	Touched   = "undo_touched"   // a row was touched after the guard
	Unguarded = "undo_unguarded" // the guard has ended
)

// Row is a row with the content that it gets.
type Row struct {
	journal.Row
	journal.Content
}

// Step is a command with RestoreVerb.
type Step struct {
	Name  string
	Guard core.Index
	Skips bool
	Rows  []Row // after Run, those that it has written
}

// Conflicts returns the touches after which a row must not be restored. An inner row belongs to one
// life of its owner, and the deletion of an owner takes its inner rows with it.
func Conflicts(s *script.Script, r *Row) []journal.Touch {
	touches := []journal.Touch{{Row: r.Row, Aspect: journal.Value}}
	switch c := &s.Collections[s.Number(r.Collection)]; {
	case c.Of > 0:
		return append(touches, journal.Touch{Row: ownerOf(s, r), Aspect: journal.Existence})
	case c.Owns && r.Value == "":
		return append(touches, journal.Touch{Row: r.Row, Aspect: journal.Inner})
	}
	return touches
}

// EncodeGuard returns the command that guards some touches.
func EncodeGuard(touches []journal.Touch) []byte {
	var hashes []byte
	for _, t := range touches {
		hashes = binary.BigEndian.AppendUint64(hashes, t.Hash())
	}
	b := value.AppendString(value.AppendArray(nil, 3), reserved.Undo)
	return value.AppendString(value.AppendString(b, GuardVerb), hashes)
}

// RowFields is the number of elements that a row has in a command.
const RowFields = 5

// Size returns at least the bytes that a row takes in a command.
func (r *Row) Size() int {
	const heads = 2 + 3 + 3 + 5 + 9
	return heads + len(r.Collection) + len(r.Owner) + len(r.Key) + len(r.Value)
}

// Encode returns the command of a step.
func (st *Step) Encode() []byte {
	b := value.AppendString(value.AppendArray(nil, 6), reserved.Undo)
	b = value.AppendString(value.AppendString(b, RestoreVerb), st.Name)
	b = value.AppendBool(value.AppendNumber(b, float64(st.Guard)), st.Skips)
	b = value.AppendArray(b, RowFields*len(st.Rows))
	for _, r := range st.Rows {
		for _, text := range []string{r.Collection, r.Owner, r.Key, r.Value} {
			b = value.AppendString(b, text)
		}
		b = value.AppendNumber(b, float64(r.Expires))
	}
	return b
}

// Check returns why the state of a script cannot have a row, or nil.
func Check(s *script.Script, r *Row) error {
	number := s.Number(r.Collection)
	if number < 0 {
		return fmt.Errorf("%s has no collection '%s'", s.Name, script.Clip(r.Collection, state.MaxName))
	}
	c, most := &s.Collections[number], value.MaxSize
	if s.Rules.LargeValues {
		most = value.MaxLargeSize
	}
	switch {
	case (c.Of > 0) != (r.Owner != ""), c.Single && r.Key != script.Text(s.Single):
		return fmt.Errorf("'%s' is another kind of collection", c.Name)
	case !isPlainKey(r.Key), r.Owner != "" && !isPlainKey(r.Owner):
		return errors.New("a key is not valid")
	case r.Value == "":
		return nil
	}
	return value.CheckWithin(script.Raw(r.Value), most)
}

func isPlainKey(key string) bool { return state.CheckKey(key) == nil && !state.IsWithin(key) }

// Run writes the rows that a guard finds untouched, within a command of s, and ends the guard. The
// caller rolls back after a failure. The result is the number of rows.
func (st *Step) Run(s *script.Script, g *Guard) core.Result {
	s.Reset()
	if g.index == 0 || g.index != st.Guard {
		return script.Failed(Unguarded, fmt.Sprintf("the guard of entry %d has ended", st.Guard))
	}
	defer g.End()
	for i := range st.Rows {
		if err := Check(s, &st.Rows[i]); err != nil {
			return script.Failed(script.BadArguments, fmt.Sprintf("row %d: %v", i+1, err))
		}
	}
	all := len(st.Rows)
	st.dropTouched(s, g)
	if n := all - len(st.Rows); n > 0 && !st.Skips {
		return script.Failed(Touched, fmt.Sprintf("rows written since entry %d: %d", st.Guard, n))
	}
	for i, f := range Write(s, st.Rows) {
		return script.Failed(f.Code, Show(st.Rows[i].Row)+": "+f.Message)
	}
	return core.Result{Value: value.AppendNumber(nil, float64(len(st.Rows)))}
}

// dropTouched removes the rows that were touched, and the rows within those. What an inner row is
// to become may depend on its owner, so the client decides about it again.
func (st *Step) dropTouched(s *script.Script, g *Guard) {
	touched := map[journal.Row]bool{}
	for i := range st.Rows {
		if r := &st.Rows[i]; !g.isIntact(Conflicts(s, r)) {
			touched[r.Row] = true
		}
	}
	if len(touched) == 0 {
		return
	}
	st.Rows = slices.DeleteFunc(st.Rows, func(r Row) bool {
		return touched[r.Row] || r.Owner != "" && touched[ownerOf(s, &r)]
	})
}

// ownerOf returns the owner of an inner row.
func ownerOf(s *script.Script, r *Row) journal.Row {
	of := s.Collections[s.Number(r.Collection)].Of
	return journal.Row{Collection: s.Collections[of-1].Name, Key: r.Owner}
}
