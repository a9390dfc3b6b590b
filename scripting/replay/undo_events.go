package replay

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file reads from the journal what each part of an entry has written.

// caller is a function and who has called it.
type caller struct{ function, user string }

// writer is a call, or a part of an entry that writes outside calls.
type writer struct {
	caller
	kind  Kind // Command for any call but a step of an undo; empty: unknown
	index core.Index
	push  core.Index // for a Conversion, the entry that has begun it
	clock uint64     // Undo.clock after it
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

	unconverted []journal.Change // see unconvertedIn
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
	by := writer{index: u.entry.Index}
	switch p, _ := partOutsideCalls(cause); p.Kind {
	case Conversion:
		by = u.conversion()
	case Migration:
		_, _, user := u.executing()
		u.pusher, by.caller, by.kind = strings.Clone(user), caller{cause, user}, Migration
		if real := u.real(); by.index == u.selection.From {
			u.first.hasEffects = u.first.hasEffects || real.effects.HasSetTimer(u.first.began) ||
				requestsSince(real.space, 0) != nil
		}
	case Expiry:
		by.kind = Expiry
		u.noteExpired()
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

// conversion returns the writer of a step of a conversion in the current entry.
func (u *Undo) conversion() writer {
	return writer{
		caller: caller{script.Converting, u.pusher}, kind: Conversion, index: u.entry.Index,
		push: pushOf(u.running),
	}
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
	converts := by.isCall() && !isSelected && isConverting(real) &&
		u.selection.selects(new(u.conversion()))
	// The targets of a transaction are not known before its commit.
	matters := isSelected || converts || step != nil || by.kind == Migration || len(u.pending) > 0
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
	if converts {
		e.unconverted = unconvertedIn(real, from.rows, e.rows)
	}
	if step != nil { // it is in no transaction, so its rows last until the commit
		e.listed, e.undoes = step.Rows, selectionOf(step.Name)
		e.isOwn = step.Name == u.selection.String()
	}
	u.pending = append(u.pending, e)
}

// note adds a committed event.
func (u *Undo) note(e *event) {
	u.clock++
	if e.unconverted != nil { // the conversion of these rows comes before the call
		u.converted = append(u.converted, e)
		u.clock++
	}
	e.by.clock = u.clock
	if e.isSelected {
		u.addSelected(e)
	}
	u.noteWrites(e)
	switch {
	case e.by.kind == Conversion:
		u.checkConverted(e)
	case e.by.kind != Restore:
	case e.isOwn && u.isCut:
		u.report.Resumed, u.isCut = e.by.index, false
	default:
		u.isCut = !e.isOwn
	}
}

// noteExpired counts the rows that expire within the range, unless they are targets.
func (u *Undo) noteExpired() {
	by := writer{caller: caller{function: reserved.Expiry}, kind: Command, index: u.entry.Index}
	if !u.selection.selects(&by) {
		return
	}
	for _, c := range u.journal.Changes(u.real().space, u.seen.rows, nil) {
		if c.Before.Value != "" && u.targets[c.Row] == nil && u.script.Number(c.Collection) >= 0 &&
			!u.isKept(u.script, c.Collection) {
			u.omitted = omit(u.omitted, Omission{c.Collection, 0, "they have expired", by.index})
		}
	}
}

// unconvertedIn returns those of the rows that a call has set since a mark which it may have read
// through a function of convert. Without marks of the written rows, that is any.
func unconvertedIn(x side, mark int, rows []journal.Change) []journal.Change {
	isFirst := map[journal.Row]bool{}
	x.space.Writes(mark, func(w state.Write) {
		collection, ok := strings.CutSuffix(w.Collection, script.Written)
		if ok && script.VersionIn(w.Before) < x.s.Version {
			isFirst[journal.Row{Collection: collection, Key: w.Key[len(script.RowPrefix(w.Key)):]}] = true
		}
	})
	rows = slices.DeleteFunc(slices.Clone(rows), func(c journal.Change) bool {
		return c.Before.Value == "" || c.After.Value == "" || c.Before == c.After ||
			!isUnconverted(x, c.Collection) || x.s.Collections[x.s.Number(c.Collection)].MarksWrites &&
			!isFirst[journal.Row{Collection: c.Collection, Key: c.Key}]
	})
	if len(rows) == 0 {
		return nil
	}
	return rows
}
