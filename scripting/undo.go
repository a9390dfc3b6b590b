package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func hasUndo(m *Machine) bool { return m.level >= core.LevelUndo && m.writer.Restore != nil }

// undo executes names.Undo; see package undo. A step runs as a command does, within the same
// limits of room.
func (m *Machine) undo(e *core.Entry, a *arguments) (core.Result, error) {
	switch verb := a.text(state.MaxName); verb {
	case undo.GuardVerb:
		hashes := a.text(8 * undo.MaxHashes)
		if a.problem == "" && len(hashes)%8 != 0 {
			a.problem = "a hash must have 8 bytes"
		}
		if failure := a.end(); failure != nil {
			return core.Result{Failure: failure}, nil
		}
		m.guard.Begin(e, script.Raw(hashes))
		m.hookCommits()
		return reply(uint64(e.Index)), nil // a session may return this result for a later entry
	case undo.RestoreVerb:
		step, n := a.undoStep()
		for i := 0; i < n && a.problem == ""; i++ {
			step.Rows = append(step.Rows, a.undoRow())
		}
		if failure := a.end(); failure != nil {
			return core.Result{Failure: failure}, nil
		}
		o := &opened{Call: script.Call{Name: script.Raw(names.Undo)}, data: e.Data, undo: step}
		return m.applyCall(e, o)
	default:
		return script.Failed(BadArguments, fmt.Sprintf("%s cannot %q", names.Undo, verb)), nil
	}
}

// undoStep reads a step up to its rows, and returns their number.
func (a *arguments) undoStep() (_ *undo.Step, rows int) {
	step := &undo.Step{Name: a.text(undo.MaxName), Guard: core.Index(a.integer())}
	step.Skips = a.next(value.Bool).Bool
	a.openArray()
	if rows = a.left / undo.RowFields; a.problem == "" && rows > undo.MaxRows {
		a.problem = fmt.Sprintf("%d rows, at most %d are allowed", rows, undo.MaxRows)
	}
	return step, rows
}

// undoRow reads a row of a step. Its value shares the memory of the entry.
func (a *arguments) undoRow() (r undo.Row) {
	r.Collection = a.text(state.MaxName)
	r.Owner, r.Key = a.text(1+value.MaxKey), a.text(1+value.MaxKey)
	r.Value, r.Expires = script.Text(a.next(value.String).Bytes), a.integer()
	return r
}

// integer reads an integer of at most 53 bits.
func (a *arguments) integer() int64 {
	n, ok := value.Integer(a.next(value.Number).Number)
	if !ok && a.problem == "" {
		a.problem = "a number is not an integer"
	}
	return n
}

// noteUndo describes a step for the audit trail. A guard changes no row, and has no note.
func noteUndo(_ string, a *arguments) string {
	if a.text(state.MaxName) != undo.RestoreVerb {
		return ""
	}
	step, rows := a.undoStep()
	return fmt.Sprintf("log undo %s: rows=%d", step.Name, rows)
}
