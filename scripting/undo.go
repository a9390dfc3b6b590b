package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func hasUndo(m *Machine) bool { return m.level >= core.LevelUndo && m.state.Writer.Restore != nil }

// undo executes names.Undo; see package undo. A step runs as a command does, within the same
// limits of room.
func (m *Machine) undo(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	switch verb := a.Text(state.MaxName); verb {
	case undo.GuardVerb:
		hashes := a.Text(8 * undo.MaxHashes)
		if len(hashes)%8 != 0 {
			a.Reject("a hash must have 8 bytes")
		}
		migrated := m.readMigratedOfGuard(a)
		if failure := a.End(); failure != nil {
			return core.Result{Failure: failure}, nil
		}
		if migrated > 0 {
			m.state.RecordMigrated(migrated)
		}
		m.guard.Begin(e, script.Raw(hashes))
		m.hookCommits()
		return requests.Reply(uint64(e.Index)), nil // a session may return this result for a later entry
	case undo.RestoreVerb:
		step, n := readUndoStep(a)
		for i := 0; i < n && a.IsValid(); i++ {
			step.Rows = append(step.Rows, readUndoRow(a))
		}
		if failure := a.End(); failure != nil {
			return core.Result{Failure: failure}, nil
		}
		o := &opened{Call: script.Call{Name: script.Raw(names.Undo)}, data: e.Data, undo: step}
		return m.applyCall(e, o)
	default:
		return script.Failed(BadArguments, fmt.Sprintf("%s cannot %q", names.Undo, verb)), nil
	}
}

// readUndoStep reads a step up to its rows, and returns their number.
func readUndoStep(a *requests.Arguments) (_ *undo.Step, rows int) {
	step := &undo.Step{Name: a.Text(undo.MaxName), Guard: core.Index(a.Integer())}
	step.Skips = a.Next(value.Bool).Bool
	a.OpenArray()
	if rows = a.Left() / undo.RowFields; rows > undo.MaxRows {
		a.Reject(fmt.Sprintf("%d rows, at most %d are allowed", rows, undo.MaxRows))
	}
	return step, rows
}

// readUndoRow reads a row of a step. Its value shares the memory of the entry.
func readUndoRow(a *requests.Arguments) (r undo.Row) {
	r.Collection = a.Text(state.MaxName)
	r.Owner, r.Key = a.Text(1+value.MaxKey), a.Text(1+value.MaxKey)
	r.Value, r.Expires = script.Text(a.Next(value.String).Bytes), a.Integer()
	return r
}

// noteUndo describes a step for the audit trail. A guard changes no row, and has no note.
func noteUndo(_ string, a *requests.Arguments) string {
	if a.Text(state.MaxName) != undo.RestoreVerb {
		return ""
	}
	step, rows := readUndoStep(a)
	return fmt.Sprintf("log undo %s: rows=%d", step.Name, rows)
}
