package replay

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// maxTrials bounds the trials of a plan. Each leaves out the rows that have failed in the one
// before, which may make others fail.
const maxTrials = 16

// try sets the queue to the rows that can be written.
func (u *Undo) try() (err error) {
	for _, t := range u.ordered {
		t.obstacle = ""
	}
	if u.queue, err = u.writable(u.ordered); err != nil {
		return err
	}
	return u.trySteps()
}

// writable writes those of some rows that are left, and rolls back. It notes the obstacles of the
// rows that fail, and returns the others, sorted.
func (u *Undo) writable(targets []*target) ([]*target, error) {
	for range maxTrials {
		rows, failed := u.sortedLeft(targets), 0
		u.inTrial(func(x side) {
			for _, t := range rows {
				if t.obstacle = u.keptWithin(x, t); t.obstacle != "" {
					failed++
				}
			}
			if failed > 0 {
				return
			}
			for i, f := range undo.Write(x.s, u.rowsOf(rows)) {
				rows[i].obstacle = f.Message
				failed++
			}
		})
		if failed == 0 {
			return rows, nil
		}
	}
	return nil, &RefusalError{Reason: "too many of the rows clash in a unique index"}
}

// keptWithin returns an obstacle if the deletion of a row would take rows of a kept collection with
// it, and otherwise nothing.
func (u *Undo) keptWithin(x side, t *target) string {
	for _, name := range u.selection.Keep {
		inner := x.s.Number(name)
		if inner < 0 {
			continue
		}
		of := x.s.Collections[inner].Of - 1
		if of < 0 || x.s.Collections[of].Name != t.Collection || u.wanted(t).Value != "" {
			continue
		}
		ids, _ := x.s.Companion(of, script.RowIDs)
		id, ok := x.s.View.Get(ids, script.Raw(t.Key))
		if lo := script.RowOf(id); ok && len(x.s.View.Page(nil, inner, lo, lo+state.BehindRank, 1)) > 0 {
			return fmt.Sprintf("it owns rows of '%s', which are kept", name)
		}
	}
	return ""
}

// trySteps is the last trial, in the steps that the undo takes.
func (u *Undo) trySteps() (err error) {
	u.inTrial(func(x side) {
		exceeds := u.machine.SizeCheck()
		for _, step := range u.divide(u.queue) {
			for i, f := range undo.Write(x.s, u.rowsOf(step)) {
				err = &RefusalError{step[i].Collection, fmt.Sprintf("the rows do not fit one entry, and "+
					"cannot be restored in steps: %s: %s", undo.Show(step[i].Row), f.Message)}
				return
			}
		}
		if f := exceeds(); f != nil {
			err = f
		} else {
			u.checkAfterwards()
		}
	})
	return err
}

// inTrial calls f as a command of the next entry, and rolls back.
func (u *Undo) inTrial(f func(side)) {
	x, next := u.real(), u.entry
	next.Index++
	x.effects.Begin(next.Index)
	x.s.Entry, x.s.Space, x.s.View, x.s.Effects = &next, x.space, x.space.Live(), x.effects
	f(x)
	x.space.Rollback(0)
	x.space.KeepMisses(0)
	x.s.Release()
	x.s.Effects = nil
	x.space.Commit() // of nothing; it frees what was rolled back
}
