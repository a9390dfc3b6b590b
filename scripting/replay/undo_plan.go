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
)

// Plan says what an undo would do now, or has done.
type Plan struct {
	Calls       []Calls      `json:"calls"` // the selected ones that have written, the most first
	Collections []Collection `json:"collections"`
	Counts                   // of all collections
	Conflicts   []Conflict   `json:"conflicts"` // the first of the rows that count as Changed
	Values      []Value      `json:"values"`

	Lapsed int `json:"lapsed"` // the part of Restored that had expired, and was deleted
	// Rewritten is the part of Restored that others have written since, last in the entry RewrittenAt.
	Rewritten   int        `json:"rewritten,omitempty"`
	RewrittenAt core.Index `json:"rewritten_at,omitempty"`
	// Stranded counts the new rows that are deleted although a row that their call has deleted is
	// left out. If the call has moved data, that is in neither row afterwards.
	Stranded int `json:"stranded,omitempty"`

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

// Plan tries the undo on the state after the last entry, which stays as it is. now is the present
// time in Unix nanoseconds, by which the plan counts expired rows. The steps go by the time of the
// log. Errors: *RefusalError, or a *core.Failure for the size limit.
func (u *Undo) Plan(now int64) (Plan, error) {
	defer func(logged int64) { u.entry.Time = logged }(u.entry.Time)
	u.entry.Time = max(u.entry.Time, now)
	if err := u.check(u.ordered); err != nil {
		return Plan{}, err
	}
	invariant, err := u.try()
	if err != nil {
		return Plan{}, err
	}
	p := u.Progress()
	p.Invariant, p.Steps = invariant, len(u.divide(u.queue))
	return p, nil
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
	p.Stranded = u.countStranded()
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

// HasRestored reports whether the undo has written a state.value.
func (u *Undo) HasRestored(v Value) bool {
	t := u.targets[journal.Row{Collection: v.Name, Key: script.Text(u.script.Single)}]
	return t != nil && t.isRestored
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

func (u *Undo) countStranded() (n int) {
	isPartial := map[uint64]bool{} // by target.found, which stands for a call
	for _, t := range u.ordered {
		if !t.isSame && !t.isRestored && t.Value != "" && !t.exists && u.isChanged(t) {
			isPartial[t.found] = true
		}
	}
	for _, t := range u.ordered {
		if isPartial[t.found] && t.Value == "" && (t.isRestored || u.isLeft(t)) {
			n++
		}
	}
	return n
}

func (u *Undo) isChanged(t *target) bool {
	return t.obstacle != "" || u.laterWrite(t) != 0 || u.staysWithItsOwner(t)
}

// staysWithItsOwner reports whether a new row is within a new row that the undo leaves out. A
// rename makes both, and the owner would be left without its rows.
func (u *Undo) staysWithItsOwner(t *target) bool {
	if t.Owner == "" || t.Value != "" {
		return false
	}
	owner := u.targets[t.conflicts[1].Row]
	return owner != nil && owner.Value == "" && !owner.isSame && !owner.isRestored &&
		u.isChanged(owner)
}

// isLeft reports whether the undo has yet to write a row.
func (u *Undo) isLeft(t *target) bool { return !t.isSame && !t.isRestored && !u.isChanged(t) }

// describe adds a row to the conflicts or the values of a plan, if it belongs there.
func (u *Undo) describe(t *target, p *Plan) {
	real := u.real()
	if later := u.touches[t.conflicts[0]]; t.isRestored && later.clock > t.restoredAt {
		p.Rewritten, p.RewrittenAt = p.Rewritten+1, max(p.RewrittenAt, later.index)
	}
	switch number := real.s.Number(t.Collection); {
	case t.isRestored && t.isLapsed:
		p.Lapsed++
	case t.isRestored:
	case u.isChanged(t):
		if len(p.Conflicts) < maxListed {
			p.Conflicts = append(p.Conflicts, u.conflictOf(t))
		}
	case number >= 0 && real.s.Collections[number].Single:
		now, _ := real.space.Live().Get(number, script.Raw(t.Key))
		p.Values = append(p.Values, Value{t.Collection, show(decode(now)), show(decode(t.Value))})
	}
}

func (u *Undo) conflictOf(t *target) Conflict {
	c := Conflict{Row: undo.Show(t.Row.Row), Index: u.laterWrite(t), Reason: t.obstacle}
	switch {
	case c.Index == 0 && c.Reason == "":
		c.Reason = "it stays with " + undo.Show(t.conflicts[1].Row)
	case c.Index == 0:
	case u.touches[t.conflicts[0]].clock > t.found && u.touches[t.conflicts[0]].isExpiry:
		c.Reason = fmt.Sprintf("it has expired at entry %d", c.Index)
	case u.touches[t.conflicts[0]].clock > t.found:
		c.Reason = fmt.Sprintf("entry %d has written it", c.Index)
	case t.conflicts[1].Aspect == journal.Inner:
		c.Reason = fmt.Sprintf("entry %d has written a row within it", c.Index)
	default:
		owner := undo.Show(t.conflicts[1].Row)
		c.Reason = fmt.Sprintf("entry %d has created or deleted %s", c.Index, owner)
	}
	return c
}
