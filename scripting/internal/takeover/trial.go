package takeover

import (
	"encoding/hex"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// pageTrial is one page of the trial of a change. It converts the rows that the entry leaves to the
// steps, and compares rows with their types. It stores none.
type pageTrial struct {
	*Change
	rowChecker
	answer *deploy.Trial
	losses tally
}

// TryPage tries the rows from a key of a map on, or from the beginning if its name is empty, until
// it has used maxSteps. v is arranged for Old. TryPage follows Resolve, and adds to an answer.
func (c *Change) TryPage(
	v *state.View, name, from string, maxSteps int64, answer *deploy.Trial,
) *core.Failure {
	if f := c.refuseToWait(v); f != nil {
		return f
	}
	t := pageTrial{Change: c, answer: answer, losses: tally{s: c.Old, v: v}}
	t.rowChecker = rowChecker{s: c.Next, v: v, of: c.Old, maxSteps: maxSteps}
	c.Next.Succeed(c.Old, c.HasWork())
	c.Next.TimeZones.Trial = v
	defer func() { c.Next.TimeZones.Trial = nil }()
	var all, read int64
	hasTypes := false
	for number, x := range c.Next.Collections {
		inView := slices.Index(v.Names(), x.Name)
		if inView < 0 || c.rewritesInEntry(v, inView) {
			continue
		}
		converts := t.convertsLater(number, inView)
		if !converts && !t.hasType(number) {
			continue
		}
		all, hasTypes = all+int64(v.Len(inView)), hasTypes || t.hasType(number)
		if converts {
			answer.Total += int64(v.Len(inView))
		}
		if answer.Next == "" && (name == "" || name == x.Name) {
			n, f := t.tryMap(number, inView, from)
			if f != nil {
				return f
			}
			name, from, read = "", "", read+n
		}
	}
	if hasTypes {
		answer.Read, answer.All = read, all
	}
	answer.Misfits, t.losses.isPartial = t.misfits, answer.Next != "" || read < all
	return t.losses.refusal()
}

// rewritesInEntry reports whether the entry converts or reverts a map of a view, and so checks it.
func (c *Change) rewritesInEntry(v *state.View, inView int) bool {
	name := v.Names()[inView]
	converts := func(s *script.Script, list []script.Migration) bool {
		return slices.ContainsFunc(list, func(m script.Migration) bool {
			return m.HasConvert(s.Number(name))
		})
	}
	return converts(c.Old, c.reversed()) ||
		converts(c.Next, c.applied()) && v.Len(inView) <= deploy.MaxInEntry
}

// convertsLater reports whether rows of a map lack a convert after the entry.
func (t *pageTrial) convertsLater(number, inView int) bool {
	if inView < len(t.Old.Collections) {
		if now, ok := conversionOf(t.Old, t.v, inView); ok {
			return now.Lacks > 0
		}
	}
	return slices.ContainsFunc(t.applied(), func(m script.Migration) bool {
		return m.HasConvert(number)
	})
}

// tryMap tries the rows of a map from a key on, and returns their number. The map has one number in
// the script and another in the view.
func (t *pageTrial) tryMap(number, inView int, from string) (read int64, _ *core.Failure) {
	name, converts := t.Next.Collections[number].Name, t.convertsLater(number, inView)
	deleted, counter := deletedOwners(t.Next, t.v, number), rowdiff.New("convert", name)
	defer func() {
		if w := counter.Writes(); w.Rows > 0 && len(t.applied()) > 0 {
			t.answer.Writes.Add(w)
		}
	}()
	for page := []state.Pair(nil); from != state.BehindRank; {
		page, from = RowsOfStep(page[:0], t.v, inView, from)
		for _, p := range page {
			if t.steps >= t.maxSteps {
				t.answer.Next = name + ":" + hex.EncodeToString(script.Raw(p.Key))
				return read, nil
			}
			read, t.steps = read+1, t.steps+trialRowSteps
			if isOwnerDeleted(t.v, deleted, p.Key) {
				continue
			}
			val := p.Val
			if converts {
				var f *core.Failure
				if val, f = t.convert(number, inView, p); f != nil {
					return 0, f
				}
				t.answer.Rows++
				counter.Row(p.Val, val)
			}
			t.check(number, p, val)
		}
	}
	return read, nil
}

// convert returns a row as the next script will read it.
func (t *pageTrial) convert(number, inView int, row state.Pair) (_ string, f *core.Failure) {
	level := t.has
	if inView < len(t.Old.Collections) {
		level -= len(t.Old.Migrations) - t.Old.Level(t.v, inView, row.Key)
	}
	for i := level; i < len(t.Next.Migrations) && f == nil; i++ {
		if t.Next.Migrations[i].HasConvert(number) {
			p := t.forwards(i)
			p.KeepsRank = true
			row.Val, f = p.stepRow(number, row, &t.losses)
			t.steps += t.Next.Used().Steps
		}
	}
	return row.Val, f
}
