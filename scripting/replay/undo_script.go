package replay

import (
	"fmt"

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

func (u *Undo) refuse(collection, reason string) {
	if u.refusal == nil {
		u.refusal = &RefusalError{collection, reason}
	}
}

// HasCollection reports whether the running script declares a collection.
func (u *Undo) HasCollection(name string) bool { return u.real().s.Number(name) >= 0 }

// check returns why the running script cannot take some rows, or nil.
func (u *Undo) check(targets []*target) error {
	u.followScript()
	switch {
	case !u.running.Exists():
		u.refuse("", "the machine runs no script")
	case u.script.Restore == nil:
		u.refuse("", "the script runs in version 5 of the language; raft-client script upgrade "+
			"changes that")
	case u.script.Name == "redis":
		u.refuse("", "the machine redis keeps one key in several rows, which only its commands may write")
	}
	for _, t := range targets {
		if u.refusal != nil {
			break
		}
		if err := undo.Check(u.script, &t.Row); err != nil && !t.isRestored && !t.isSame {
			u.refuse(t.Collection, fmt.Sprintf("%s cannot be restored: %v", undo.Show(t.Row.Row), err))
		}
	}
	return u.refusal
}

// followScript checks the targets against a script that the last entry has installed.
func (u *Undo) followScript() {
	was, before := u.running, u.script
	u.running, u.script = u.machine.Running()
	for _, t := range u.unchecked {
		u.checkForm(t)
	}
	u.unchecked = nil
	if u.running == was {
		return
	}
	index := u.entry.Index
	if index <= u.selection.To {
		u.report.Pushes = append(u.report.Pushes, index)
	}
	for _, s := range []*script.Script{before, u.script} { // rollback is of the one before
		for number, c := range s.Collections {
			if s.HasMigrated(index, number) {
				u.checkMigration(c.Name, index)
			}
		}
	}
	for _, t := range u.ordered {
		if !t.isRestored {
			u.checkForm(t)
		}
		number := u.script.Number(t.Collection)
		if t.Owner == "" && number >= 0 && u.script.Collections[number].Owns { // perhaps only now
			u.follow(u.script, t)
		}
	}
}

// checkForm refuses the undo if the script would convert the earlier value of a row.
func (u *Undo) checkForm(t *target) {
	if next, f := convert(u.script, t.Row.Row, t.Value); f != nil || next != t.Value {
		u.refuseConverted(u.script, t)
	}
}

// checkConverted refuses the undo if a step of a conversion has rewritten one of its rows.
func (u *Undo) checkConverted(s *script.Script, touch journal.Touch) {
	if t := u.targets[touch.Row]; t != nil && touch.Aspect == journal.Value && !t.isSame &&
		!t.isRestored {
		u.refuseConverted(s, t)
	}
}

func (u *Undo) refuseConverted(s *script.Script, t *target) {
	u.refuse(t.Collection, fmt.Sprintf("version %d of the script has converted the rows of '%s'",
		s.Version, t.Collection))
}

// checkMigration refuses the undo if it has rows of a collection that migrate or rollback has used.
// The rows that it would bring back have missed that function. Reading counts too: the function
// has found nothing to write if all rows were deleted.
func (u *Undo) checkMigration(collection string, index core.Index) {
	if u.refusal == nil && u.collections[collection] {
		u.refuse(collection, fmt.Sprintf("the change of the script in entry %d has migrated the rows of "+
			"'%s'", index, collection))
	}
}

// isUnconverted reports whether a map has rows that are not converted yet.
func isUnconverted(x side, collection string) bool {
	at, ok := x.s.Companion(x.s.Number(collection), script.Converting)
	return ok && x.space.Live().Len(at) > 0
}
