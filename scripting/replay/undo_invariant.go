package replay

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// ErrInvariant is returned by Undo.Guard and Undo.Restore if the invariant of the script has held,
// and is not found to hold after the undo. Selection.Force prevents it.
var ErrInvariant = errors.New("replay: the undo would break the invariant")

// invariant is what an undo knows of the invariant of the script.
type invariant struct {
	isTried    bool          // it has run in the last trial
	afterwards *core.Failure // its failure then
	isBroken   bool          // by that trial
	skipped    uint64        // Undo.sumOfSkipped then
	isOutdated bool          // rows were written since

	// hasHeld: it has held before the first step. Between steps it may fail for the time being.
	hasHeld, hasBegun bool
}

// fails reports whether a run of the invariant has found it broken. One that meets a limit has not.
func fails(f *core.Failure) bool { return f != nil && f.Code != script.Limit }

// keepsInvariant reports whether the undo may write only what a trial has checked.
func (u *Undo) keepsInvariant() bool { return !u.selection.Force && u.script.Has(script.Invariant) }

// checkBeforeFirstStep is called before each step of the undo in the log, also of earlier runs.
func (u *Undo) checkBeforeFirstStep() {
	if !u.invariant.hasBegun && u.keepsInvariant() {
		u.invariant.hasHeld = u.invariant.hasHeld || !fails(u.machine.Invariant())
		u.invariant.hasBegun = true
	}
}

// checkAfterwards runs the invariant within a trial that has written all rows that are left.
func (u *Undo) checkAfterwards() {
	u.invariant.afterwards, u.invariant.isOutdated = nil, false
	if u.invariant.isTried = u.script.Has(script.Invariant); u.invariant.isTried {
		u.invariant.afterwards, u.invariant.skipped = u.machine.Invariant(), u.sumOfSkipped()
	}
}

// breaksInvariant judges the last trial, after its end.
func (u *Undo) breaksInvariant() bool {
	if u.invariant.afterwards == nil {
		return false
	}
	return u.invariant.hasHeld && u.Progress().Restored > 0 || !fails(u.machine.Invariant())
}

// recheckInvariant repeats the trial if the undo leaves out other rows than in the last one. With
// isStrict, any write since then is reason enough. Errors: ErrInvariant, *RefusalError.
func (u *Undo) recheckInvariant(isStrict bool) error {
	v := &u.invariant
	if !u.keepsInvariant() {
		return nil
	}
	if !v.isTried || isStrict && v.isOutdated || v.skipped != u.sumOfSkipped() {
		rows, err := u.writable(u.ordered)
		if err != nil {
			return err
		}
		u.inTrial(func(x side) {
			for range undo.Write(x.s, u.rowsOf(rows)) { // writable has found no failure
			}
			u.checkAfterwards()
		})
		v.isBroken = u.breaksInvariant()
	}
	if v.isBroken {
		return ErrInvariant
	}
	return nil
}

// sumOfSkipped returns a hash of the set of the rows that the undo leaves out.
func (u *Undo) sumOfSkipped() (sum uint64) {
	for _, t := range u.ordered {
		if u.isSkipped(t) {
			sum += t.conflicts[0].Hash()
		}
	}
	return sum
}
