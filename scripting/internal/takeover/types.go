package takeover

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// These limits decide the outcome of a push, so they are part of the language.
const (
	entryTrialSteps = 2_000_000 // of checkSmallMaps: those of a command by default
	trialRowSteps   = 4         // for reading a row whose type is checked
	maxNamedMisfits = 3         // of a map
)

// rowChecker compares rows with the types of a new version.
type rowChecker struct {
	s        *script.Script // the new version
	v        *state.View
	of       *script.Script // the version that v is arranged for
	maxSteps int64

	steps     int64
	isPartial bool // maxSteps ended the check of a map
	misfits   []deploy.Misfits
}

func (t *rowChecker) hasType(number int) bool {
	return t.s.Rules.RowTypes && t.s.RowType(number) != nil
}

// check counts a row that lacks its type. val is what the new version reads for the stored row.
func (t *rowChecker) check(number int, stored state.Pair, val string) {
	steps, misfit := t.s.CheckRow(number, stored.Val, val)
	t.steps += int64(steps)
	if misfit == nil {
		return
	}
	c := &t.s.Collections[number]
	if n := len(t.misfits); n == 0 || t.misfits[n-1].Collection != c.Name {
		t.misfits = append(t.misfits, deploy.Misfits{Collection: c.Name, IsChecked: c.IsChecked})
	}
	m := &t.misfits[len(t.misfits)-1]
	if m.Count++; m.Count <= maxNamedMisfits {
		row := theValue
		if !c.Single {
			row = (&tally{s: t.of, v: t.v}).describeRow(c.Name, stored.Key)
		}
		m.First = append(m.First, misfit.In(row))
	}
}

// checkTypes refuses a change that leaves a row of a checked map without its type. It checks the
// rows written since a mark, the maps that the entry has converted, and then the small maps. Only a
// trial reads all rows.
func (c *Change) checkTypes(mark int) *core.Failure {
	s, live := c.Next, c.space.Live()
	if c.Old.Rules.KeptFields && !s.Rules.KeptFields { // it undoes an upgrade of the language
		return nil
	}
	s.Succeed(c.Old, c.hasWritten)
	s.Entry, s.Space, s.View = nil, nil, live
	t := rowChecker{s: s, v: live, of: s, maxSteps: math.MaxInt64}
	read := func(number int, p state.Pair) (string, *core.Failure) {
		val, f := s.Current(live, number, p)
		t.steps += s.Used().Steps
		return val, f
	}
	if c.hasWritten {
		c.checkWritten(&t, journalOf(s, c.space, mark))
	}
	if t.misfits == nil {
		t.steps, t.maxSteps = 0, entryTrialSteps
		if f := t.checkSmallMaps(read); f != nil {
			return f
		}
	}
	if t.misfits != nil {
		return refuse(t.describeMisfits(), c.mend())
	}
	for _, name := range c.converted {
		n := s.Number(name)
		if n >= 0 && s.Collections[n].IsChecked && !slices.Contains(s.Fitting, name) {
			s.Fitting = append(s.Fitting, name)
		}
	}
	return nil
}

// checkWritten is the first part of checkTypes. A row keeps only the undeclared fields that it had
// before the entry.
func (c *Change) checkWritten(t *rowChecker, j *beforeMark) {
	for number, x := range t.s.Collections {
		if !x.IsChecked {
			continue
		}
		keys := slices.Sorted(maps.Keys(j.was[number]))
		if slices.Contains(c.converted, x.Name) {
			keys = keys[:0]
			script.Walk(t.v, number, func(p state.Pair) { keys = append(keys, p.Key) })
		}
		deleted := deletedOwners(t.s, t.v, number)
		for _, key := range keys {
			was, now := j.get(number, key)
			if now == "" || isOwnerDeleted(t.v, deleted, key) {
				continue
			}
			val, _ := t.s.Current(t.v, number, state.Pair{Key: key, Val: now}) // or its step stops
			if val != "" {
				t.check(number, state.Pair{Key: key, Val: was}, val)
			}
		}
	}
}

// checkSmallMaps checks the checked maps up to the first with misfits. Commands wait meanwhile, so
// it takes the smallest first, and stops after maxSteps. It sets Fitting of the script. read
// returns a row as the script reads it.
func (t *rowChecker) checkSmallMaps(
	read func(number int, p state.Pair) (string, *core.Failure),
) *core.Failure {
	s, v := t.s, t.v
	var checked []int
	for number, c := range s.Collections {
		if c.IsChecked {
			checked = append(checked, number)
		}
	}
	slices.SortStableFunc(checked, func(a, b int) int { return cmp.Compare(v.Len(a), v.Len(b)) })
	for _, number := range checked {
		if int64(v.Len(number))*trialRowSteps > t.maxSteps-t.steps {
			break
		}
		s.Entry, s.Space, s.View = nil, nil, v
		if f := t.checkMap(number, read); f != nil {
			return f
		}
		if t.misfits != nil || t.isPartial {
			break
		}
		s.Fitting = append(s.Fitting, s.Collections[number].Name)
	}
	return nil
}

func (t *rowChecker) checkMap(
	number int, read func(number int, p state.Pair) (string, *core.Failure),
) *core.Failure {
	deleted := deletedOwners(t.s, t.v, number)
	for page, from := []state.Pair(nil), ""; from != state.BehindRank; {
		page, from = RowsOfStep(page[:0], t.v, number, from)
		for _, p := range page {
			if t.isPartial = t.steps >= t.maxSteps; t.isPartial {
				return nil
			}
			val, f := read(number, p)
			if f != nil {
				return script.Failed(f.Code, fmt.Sprintf("the row %s of '%s' cannot be converted: %s",
					script.ShownKey(p.Key), t.s.Collections[number].Name, f.Message)).Failure
			}
			if t.hasType(number) {
				t.steps += trialRowSteps
				if !isOwnerDeleted(t.v, deleted, p.Key) {
					t.check(number, p, val)
				}
			}
		}
	}
	return nil
}

// describeMisfits describes the first misfits.
func (t *rowChecker) describeMisfits() string {
	m, count := t.misfits[0], fmt.Sprint(t.misfits[0].Count)
	if t.isPartial {
		count = "at least " + count
	}
	return fmt.Sprintf("rows of '%s' that do not fit their type: %s; %s", m.Collection, count,
		strings.Join(m.First, "; "))
}

// deletedOwners returns the number in v of the companion with the deleted owners of a map of s,
// whose inner rows remain for a while. It returns -1 if there is none.
func deletedOwners(s *script.Script, v *state.View, number int) int {
	of := s.Collections[number].Of
	if of == 0 {
		return -1
	}
	return slices.Index(v.Names(), s.Collections[of-1].Name+script.DeletedRows)
}

// isOwnerDeleted reports whether a row is within one of deletedOwners.
func isOwnerDeleted(v *state.View, deleted int, key string) (is bool) {
	if deleted >= 0 && state.IsWithin(key) {
		_, is = v.Get(deleted, state.StringKey(nil, script.RowPrefix(key)))
	}
	return is
}

// InvariantOf is Machine.Invariant for any script and state.
func InvariantOf(s *script.Script, v *state.View) *core.Failure {
	if !s.Has(script.Invariant) {
		return nil
	}
	r := s.CheckInvariant(v)
	if r.Failure == nil && slices.Equal(r.Value, value.AppendBool(nil, false)) {
		return script.Failed(script.Error, "the invariant returned false").Failure
	}
	return r.Failure
}

// OutcomeOf describes the result of InvariantOf for the answer to a plan or push.
func OutcomeOf(f *core.Failure) string {
	switch {
	case f == nil:
		return names.InvariantHolds
	case f.Code == script.Limit:
		return "is not checked: " + f.Message
	}
	return "fails: " + f.Message
}
