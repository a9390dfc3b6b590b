package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Plan says what an undo would do now, or has done.
type Plan struct {
	Calls       []Calls      `json:"calls"` // the selected ones that have written, the most first
	Collections []Collection `json:"collections"`
	Counts                   // of all collections
	Conflicts   []Conflict   `json:"conflicts"` // the first of the rows that count as Changed
	Values      []Value      `json:"values"`

	Invariant string `json:"invariant,omitempty"` // its outcome afterwards; empty: there is none
	Steps     int    `json:"steps"`               // 1: the undo is atomic

	// The first and the last entry that have restored rows; zero: none.
	First core.Index `json:"first,omitempty"`
	Last  core.Index `json:"last,omitempty"`

	// What cannot be undone.
	Events    int          `json:"events"`
	Requests  int          `json:"requests"`
	Timers    int          `json:"timers"`
	Cancelled int          `json:"cancelled_timers"`
	Pushes    []core.Index `json:"pushes,omitempty"` // changes of the script within the range
}

// Calls counts the calls of a function by a user.
type Calls struct {
	Function string `json:"function"`
	User     string `json:"user,omitempty"`
	Calls    int    `json:"calls"`
}

// Collection counts the rows of a collection.
type Collection struct {
	Name string `json:"name"`
	Counts
}

// Counts counts the rows that the selected calls have changed.
type Counts struct {
	Restore  int `json:"restore"`  // get their earlier value
	Delete   int `json:"delete"`   // did not exist before
	Expired  int `json:"expired"`  // would have expired by now, so they are deleted
	Changed  int `json:"changed"`  // were written since, or clash with a row that was
	Restored int `json:"restored"` // by this undo, also in an earlier run
	Kept     int `json:"kept"`     // are in a collection that stays
}

// Left returns the number of rows that the undo has yet to write.
func (c Counts) Left() int { return c.Restore + c.Delete + c.Expired }

// Conflict is a row that cannot be restored.
type Conflict struct {
	Row    string     `json:"row"`
	Index  core.Index `json:"index,omitempty"` // an entry that has written it since
	Reason string     `json:"reason"`
}

// Value is a state.value that would go back.
type Value struct {
	Name string `json:"name"`
	Now  string `json:"now"`
	Back string `json:"back"`
}

// RefusalError says why some rows cannot be undone at all.
type RefusalError struct {
	Collection string // empty: any
	Reason     string
}

func (e *RefusalError) Error() string { return e.Reason }

func (u *Undo) refuse(collection, reason string) {
	if u.refusal == nil {
		u.refusal = &RefusalError{collection, reason}
	}
}

// Plan tries the undo on the state after the last entry, which stays as it is. now is the present
// time in Unix nanoseconds. Errors: *RefusalError.
func (u *Undo) Plan(now int64) (Plan, error) {
	u.entry.Time = max(u.entry.Time, now)
	if u.check(); u.refusal != nil {
		return Plan{}, u.refusal
	}
	invariant, err := u.try()
	if err != nil {
		return Plan{}, err
	}
	p := u.Progress()
	p.Invariant, p.Steps = invariant, len(u.divide(u.queue))
	return p, nil
}

// check refuses the undo if the running script cannot take its rows.
func (u *Undo) check() {
	u.followScript()
	_, s := u.machine.Running()
	switch {
	case !u.running.Exists():
		u.refuse("", "the machine runs no script")
	case s.Restore == nil:
		u.refuse("", "the script runs in version 5 of the language; raft-client script upgrade "+
			"changes that")
	case s.Name == "redis":
		u.refuse("", "the machine redis keeps one key in several rows, which only its commands may write")
	}
	for _, t := range u.ordered {
		if u.refusal != nil {
			return
		}
		if err := undo.Check(s, &t.Row); err != nil && !t.isRestored && !t.isSame {
			u.refuse(t.Collection, fmt.Sprintf("%s cannot be restored: %v", undo.Show(t.Row.Row), err))
		}
	}
}

// Progress returns the plan without what only a trial shows.
func (u *Undo) Progress() Plan {
	p, counts := u.report, map[string]*Counts{}
	p.Calls, p.Collections, p.Conflicts, p.Values = []Calls{}, []Collection{}, []Conflict{}, []Value{}
	count := func(collection string, field func(*Counts) *int) {
		counts[collection] = cmp.Or(counts[collection], new(Counts))
		*field(counts[collection])++
		*field(&p.Counts)++
	}
	for row := range u.kept {
		count(row.Collection, func(c *Counts) *int { return &c.Kept })
	}
	for _, t := range u.ordered {
		if !t.isSame {
			count(t.Collection, func(c *Counts) *int { return u.counterOf(t, c) })
			u.describe(t, &p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		p.Collections = append(p.Collections, Collection{name, *counts[name]})
	}
	for from, n := range u.calls {
		p.Calls = append(p.Calls, Calls{from.function, from.user, n})
	}
	slices.SortFunc(p.Calls, func(a, b Calls) int {
		return cmp.Or(b.Calls-a.Calls, cmp.Compare(a.Function, b.Function), cmp.Compare(a.User, b.User))
	})
	return p
}

func (u *Undo) counterOf(t *target, c *Counts) *int {
	switch {
	case t.isRestored:
		return &c.Restored
	case u.isChanged(t):
		return &c.Changed
	case t.Value == "":
		return &c.Delete
	case u.hasExpired(t):
		return &c.Expired
	}
	return &c.Restore
}

func (u *Undo) isChanged(t *target) bool { return t.obstacle != "" || u.laterWrite(t) != 0 }

// isLeft reports whether the undo has yet to write a row.
func (u *Undo) isLeft(t *target) bool { return !t.isSame && !t.isRestored && !u.isChanged(t) }

// describe adds a row to the conflicts or the values of a plan, if it belongs there.
func (u *Undo) describe(t *target, p *Plan) {
	real := u.real()
	switch number := real.s.Number(t.Collection); {
	case t.isRestored || number < 0:
	case u.isChanged(t):
		if len(p.Conflicts) < maxListed {
			p.Conflicts = append(p.Conflicts, u.conflictOf(t))
		}
	case real.s.Collections[number].Single:
		now, _ := real.space.Live().Get(number, script.Raw(t.Key))
		p.Values = append(p.Values, Value{t.Collection, show(decode(now)), show(decode(t.Value))})
	}
}

func (u *Undo) conflictOf(t *target) Conflict {
	c := Conflict{Row: undo.Show(t.Row.Row), Index: u.laterWrite(t), Reason: t.obstacle}
	switch {
	case c.Index == 0:
	case u.touches[t.conflicts[0]].clock > t.found:
		c.Reason = fmt.Sprintf("entry %d has written it", c.Index)
	case t.conflicts[1].Aspect == journal.Inner:
		c.Reason = fmt.Sprintf("entry %d has written a row within it", c.Index)
	default:
		c.Reason = fmt.Sprintf("entry %d has created or deleted %s", c.Index, undo.Show(t.conflicts[1].Row))
	}
	return c
}

// maxTrials bounds the trials of a plan. Each leaves out the rows that have failed in the one
// before, which may make others fail.
const maxTrials = 16

// try writes the rows that are left, finds those that cannot be written, and rolls back. It sets
// the queue, and returns the outcome of the invariant.
func (u *Undo) try() (invariant string, _ error) {
	for _, t := range u.ordered {
		t.obstacle = ""
	}
	for range maxTrials {
		u.enqueue()
		failed := 0
		u.inTrial(func(x side) {
			for i, f := range undo.Write(x.s, u.rowsOf(u.queue)) {
				u.queue[i].obstacle = f.Message
				failed++
			}
		})
		if failed == 0 {
			return u.trySteps()
		}
	}
	return "", &RefusalError{Reason: "too many of the rows clash in a unique index"}
}

// trySteps is the last trial, in the steps that the undo takes.
func (u *Undo) trySteps() (invariant string, err error) {
	u.inTrial(func(x side) {
		exceeds := u.machine.SizeCheck()
		for _, step := range u.divide(u.queue) {
			for i, f := range undo.Write(x.s, u.rowsOf(step)) {
				err = &RefusalError{step[i].Collection, fmt.Sprintf("the rows do not fit one entry, and "+
					"cannot be restored in steps: %s: %s", undo.Show(step[i].Row.Row), f.Message)}
				return
			}
		}
		if f := exceeds(); f != nil {
			err = f
		} else if x.s.Has(script.Invariant) {
			invariant = invariantOf(x.s.CheckInvariant(x.s.View))
		}
	})
	return invariant, err
}

func invariantOf(r core.Result) string {
	switch {
	case r.Failure != nil && r.Failure.Code == script.Limit:
		return "is not checked: " + r.Failure.Message
	case r.Failure != nil:
		return "fails: " + r.Failure.Message
	case slices.Equal(r.Value, value.AppendBool(nil, false)):
		return "fails: the invariant returned false"
	}
	return "holds"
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
