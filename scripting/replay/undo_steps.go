package replay

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// An undo that fits one entry takes one. A larger one takes steps that delay other commands by some
// milliseconds.
const (
	entryHeads = 64 << 10 // more than an entry has besides its rows
	stepBytes  = 1 << 20
	stepRows   = 5000
)

// maxAttempts is the number of steps that may have a row, without a write that the log shows.
const maxAttempts = 10

// ErrChanged is returned by Undo.Restore if a row has changed since the plan.
var ErrChanged = errors.New("replay: a row has changed since the plan")

// IsRepeatable reports whether a command of Undo.Restore has failed in such a way that the caller
// goes on with the next Guard. The log up to that shows which rows are in the way.
func IsRepeatable(err error) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && (f.Code == undo.Touched || f.Code == undo.Unguarded || f.Code == script.Duplicate)
}

// EndGuard returns the command that ends a guard whose step is given up.
func EndGuard() []byte { return undo.EncodeGuard(nil) }

// Guard returns the first command of the next step, or nil if no row is left. It is called after
// Plan. The caller sends the command, plays the log up to the index that it returns, and calls
// Restore. Errors: ErrInvariant, *RefusalError.
func (u *Undo) Guard() ([]byte, error) {
	u.followScript()
	u.queue = slices.DeleteFunc(u.queue, func(t *target) bool { return !u.isLeft(t) })
	if len(u.queue) == 0 { // the clock of the plan may have been ahead of the log
		u.queue = u.sortedLeft(u.ordered)
		u.isAtomic = u.fitsOneEntry(u.queue)
	}
	if len(u.queue) == 0 {
		return nil, u.recheckInvariant(false)
	}
	u.step = slices.Clone(u.queue[:u.stepLength(u.queue)])
	if err := u.check(u.step); err != nil {
		return nil, err
	}
	var touches []journal.Touch
	for _, t := range u.step {
		if t.attempts++; t.attempts > maxAttempts {
			return nil, u.givenUp(t)
		}
		touches = append(touches, t.conflicts...)
	}
	return undo.EncodeGuard(touches), nil
}

func (u *Undo) givenUp(t *target) error {
	cause := "another undo may be running"
	if u.keepsInvariant() {
		cause += ", or others write its rows faster than the invariant is checked; --force does not " +
			"wait for that"
	}
	return fmt.Errorf("%s was not restored in %d attempts; %s", undo.Show(t.Row), maxAttempts, cause)
}

// Restore returns the second command of the step whose guard is the entry with this index. The
// caller sends it, and plays the log up to its entry. With skips, the step leaves out the rows that
// have changed. Errors: ErrChanged, ErrInvariant, *RefusalError.
func (u *Undo) Restore(guard core.Index, skips bool) (_ []byte, err error) {
	if u.entry.Index < guard {
		return nil, fmt.Errorf("the replay has reached only entry %d, want %d", u.entry.Index, guard)
	}
	if err := u.check(u.step); err != nil {
		return nil, err
	}
	if u.step, err = u.writable(u.step); err != nil { // a later row may have taken a unique field
		return nil, err
	}
	if !skips && u.HasChanged() {
		return nil, ErrChanged
	}
	isFirst := u.isAtomic && len(u.step) > 0 && u.step[0].attempts == 1
	u.resizePieces()
	piece := u.piece()
	if piece == nil || !u.isAtomic { // after whole steps, the invariant may fail for the time being
		if err := u.recheckInvariant(isFirst); err != nil {
			return nil, err
		}
	}
	if piece != nil {
		u.step = piece
	}
	if skips && u.keepsInvariant() { // the nodes must not write a set of rows that was not tried
		skips, u.pieces.sent = false, u.step
	}
	step := undo.Step{Name: u.selection.String(), Guard: guard, Skips: skips, Rows: u.rowsOf(u.step)}
	return step.Encode(), nil
}

// HasChanged reports whether a row that is not restored has changed.
func (u *Undo) HasChanged() bool {
	return slices.ContainsFunc(u.ordered, u.isSkipped)
}

// sortedLeft returns the rows that are left, so that each can be written after those before it.
// Deletions and updates free the fields of unique indexes, and inner rows need their owners.
func (u *Undo) sortedLeft(targets []*target) []*target {
	left := slices.DeleteFunc(slices.Clone(targets), func(t *target) bool { return !u.isLeft(t) })
	rank := func(t *target) (n int) {
		switch {
		case u.wanted(t).Value == "":
		case t.left != 0:
			n = 1
		default:
			n = 2
		}
		if t.Owner != "" {
			n += 3
		}
		return n
	}
	slices.SortStableFunc(left, func(a, b *target) int { return cmp.Compare(rank(a), rank(b)) })
	return left
}

func (u *Undo) rowsOf(targets []*target) []undo.Row {
	rows := make([]undo.Row, len(targets))
	for i, t := range targets {
		rows[i] = u.wanted(t)
	}
	return rows
}

// divide returns the steps of a queue.
func (u *Undo) divide(queue []*target) (steps [][]*target) {
	for u.isAtomic = u.fitsOneEntry(queue); len(queue) > 0; {
		n := u.stepLength(queue)
		steps, queue = append(steps, queue[:n]), queue[n:]
	}
	return steps
}

func (u *Undo) fitsOneEntry(queue []*target) bool {
	most := script.MaxCall
	if _, s := u.machine.Running(); s.Rules.LargeValues {
		most = script.MaxLargeCall
	}
	return fitting(queue, u.entryRows, most-entryHeads) == len(queue)
}

func (u *Undo) stepLength(queue []*target) int {
	if u.isAtomic {
		return len(queue)
	}
	return min(max(fitting(queue, u.stepRows, stepBytes), 1), len(queue))
}

// fitting returns how many of the first rows of a queue are within some limits.
func fitting(queue []*target, rows, bytes int) int {
	for i, t := range queue {
		if bytes -= (&undo.Row{Row: t.Row, Content: t.Content}).Size(); i == rows || bytes < 0 {
			return i
		}
	}
	return len(queue)
}
