package replay

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// This file reads from the journal what each part of an entry has written.

// caller is a function and who has called it.
type caller struct{ function, user string }

// writer is a call, or a part of an entry that writes outside calls.
type writer struct {
	caller
	kind  Kind // Command for any call but a step of an undo; empty: unknown
	index core.Index
	clock uint64 // Undo.clock after it
}

func (w *writer) isCall() bool { return w.kind == Command || w.kind == Restore }

// event is what a writer has done.
type event struct {
	by         *writer
	isSelected bool
	writes
	touches []journal.Touch // without journal.Inner

	// For a step of an undo.
	listed []undo.Row
	undoes Selection
	isOwn  bool
}

// undoing is the listener of an Undo.
type undoing struct{ *Undo }

func (u undoing) BeginCall(call *tap.Call) {
	u.read(writer{index: u.entry.Index}, nil)
	if call.Undo != nil && call.Undo.Name == u.selection.String() {
		u.checkBeforeFirstStep()
	}
}

func (u undoing) EndCall(call *tap.Call, r core.Result) {
	from := caller{script.Text(call.Name), u.real().s.Caller.User}
	by := writer{caller: from, kind: Command, index: call.Entry.Index}
	if call.Undo != nil {
		by.kind = Restore
	}
	if len(u.ordered) > 0 && !u.selection.selects(&by) {
		u.countLater(call.Kind)
	}
	if r.Failure == nil {
		u.read(by, call.Undo)
	}
}

// countLater counts a timer or an answer that has run after the first selected write. It counts
// whatever the call has done, because one that misses a row often does nothing.
func (u *Undo) countLater(kind stats.Kind) {
	switch kind {
	case stats.Timer:
		u.report.TimersSince++
	case stats.Callback:
		u.report.AnswersSince++
	}
}

func (u undoing) Abort() { u.pending, u.seen = u.pending[:0], position{} }

func (u undoing) Commit(cause string) {
	p, _ := partOutsideCalls(cause)
	by := writer{caller: caller{function: cause}, kind: p.Kind, index: u.entry.Index}
	if p.Kind != "" && u.selection.covers(&by) {
		u.noteOmitted(p.Kind)
	}
	u.read(by, nil)
	for _, e := range u.pending {
		if e.by.kind == Migration {
			u.migrations = append(u.migrations, e)
		} else {
			u.note(e)
		}
	}
	clear(u.pending)
	u.pending, u.seen = u.pending[:0], position{}
}

// read makes an event of the writes that have not been read yet, unless they cannot matter.
func (u *Undo) read(by writer, step *undo.Step) {
	real, from := u.real(), u.seen
	if u.seen = real.position(); u.seen.rows == from.rows && u.seen.misses == from.misses &&
		!by.isCall() {
		return
	}
	u.invariant.isOutdated = u.invariant.isOutdated || u.seen.rows > from.rows
	touches := func(f func(journal.Touch)) {
		u.journal.Touches(real.space, from.rows, from.misses, real.s.Owners, f)
	}
	isSelected := u.selection.selects(&by)
	// The targets of a transaction are not known before its commit.
	matters := isSelected || step != nil || by.kind == Migration || len(u.pending) > 0
	if !matters && len(u.trails) > 0 {
		touches(func(t journal.Touch) { matters = matters || u.trails[t] != nil })
	}
	if !matters {
		return
	}
	if !by.isCall() { // the effects of a commit are not in a journal
		from.effects = u.seen.effects
	}
	e := &event{by: new(by), isSelected: isSelected, writes: real.since(from)}
	e.by.caller = caller{strings.Clone(by.function), strings.Clone(by.user)}
	touches(func(t journal.Touch) {
		if t.Aspect != journal.Inner {
			t.Owner, t.Key = strings.Clone(t.Owner), strings.Clone(t.Key)
			e.touches = append(e.touches, t)
		}
	})
	if step != nil { // it is in no transaction, so its rows last until the commit
		e.listed, e.undoes = step.Rows, selectionOf(step.Name)
		e.isOwn = step.Name == u.selection.String()
	}
	u.pending = append(u.pending, e)
}

// note adds a committed event.
func (u *Undo) note(e *event) {
	u.clock++
	e.by.clock = u.clock
	if e.isSelected {
		u.addSelected(e)
	}
	u.noteWrites(e)
	switch {
	case e.by.kind != Restore:
	case e.isOwn && u.isCut:
		u.report.Resumed, u.isCut = e.by.index, false
	default:
		u.isCut = !e.isOwn
	}
}

// noteOmitted counts the rows that the range changes outside calls, unless they are targets.
func (u *Undo) noteOmitted(kind Kind) {
	o := Omission{Reason: "a migration has written them", Before: u.entry.Index}
	switch kind {
	case Expiry:
		o.Reason = "they have expired"
	case Conversion: // later states come out converted
		o.Before = pushOf(u.running)
	}
	for _, c := range u.journal.Changes(u.real().space, u.seen.rows, nil) {
		o.Collection = c.Collection
		if c.Before != c.After && u.targets[c.Row] == nil &&
			u.script.Number(c.Collection) >= 0 && !u.isKept(c.Collection) {
			u.omitted = omit(u.omitted, o)
		}
	}
}
