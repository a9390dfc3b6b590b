package takeover

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// mapCalls is how many calls' steps the conversion of one map may take in an entry.
const mapCalls = 50

// conversionOf returns the conversion of a map in a state that is arranged for s, if one runs.
func conversionOf(s *script.Script, v *state.View, number int) (script.Conversion, bool) {
	at, ok := s.Companion(number, script.Converting)
	if !ok {
		return script.Conversion{}, false
	}
	return s.ConversionIn(v, at)
}

// setConversion stores the conversion of a map; nil ends it.
func setConversion(s *script.Script, space *state.Space, number int, encoded []byte) {
	at, _ := s.Companion(number, script.Converting)
	space.Set(at, s.Single, encoded)
}

// convert converts a small map, and leaves a large one to the steps.
func (p *pass) convert(number int) *core.Failure {
	s, live := p.s, p.space.Live()
	if _, ok := conversionOf(s, live, number); ok {
		return nil
	}
	if live.Len(number) <= deploy.MaxInEntry {
		return p.rewrite(number, func(string) bool { return true })
	}
	p.background, p.hasWritten = append(p.background, s.Collections[number].Name), true
	setConversion(s, p.space, number, script.Conversion{Lacks: s.Unapplied + 1}.Encode())
	return nil
}

// revert reverts the rows of a map that have had the convert of the migration.
func (p *pass) revert(number int) *core.Failure {
	s, live := p.s, p.space.Live()
	if f := p.checkRevertible(live, number); f != nil {
		return f
	}
	now, isRunning := conversionOf(s, live, number)
	if !isRunning {
		return p.rewrite(number, func(string) bool { return true })
	}
	marks, _ := s.Companion(number, script.Written)
	f := p.rewrite(number, func(key string) bool {
		if s.Level(live, number, key) <= p.Migration {
			return false
		}
		p.space.Set(marks, script.Raw(key), s.LevelMark(p.Migration))
		return true
	})
	if now.Lacks == len(s.Migrations)-p.Migration { // all rows have the same level again
		ForgetMarks(s, p.space, number, state.BehindRank)
		setConversion(s, p.space, number, nil)
	}
	return f
}

// rewrite runs the step on the rows of a map that choose accepts. While a conversion runs, it
// offers only the marked ones.
func (p *pass) rewrite(number int, choose func(key string) bool) *core.Failure {
	s, live, name := p.s, p.space.Live(), p.s.Collections[number].Name
	counter, losses := rowdiff.New(p.converter(), name), tally{s: s, v: live}
	keys, deleted := number, deletedOwners(s, live, number)
	if _, isRunning := conversionOf(s, live, number); isRunning {
		keys, _ = s.Companion(number, script.Written)
	} else {
		p.converted = append(p.converted, name)
	}
	s.View = live
	failure := p.judge(func() (f *core.Failure) {
		steps := mapCalls * s.Limits().Steps
		script.WalkUntil(func() bool { return f != nil }, live, keys, func(row state.Pair) {
			row.Val, _ = live.Get(number, script.Raw(row.Key))
			if f != nil || row.Val == "" || isOwnerDeleted(live, deleted, row.Key) || !choose(row.Key) {
				return
			}
			var val string
			if val, f = p.stepRow(number, row, &losses); f != nil {
				return
			}
			counter.Row(row.Val, val)
			if val != row.Val {
				p.space.Set(number, script.Raw(row.Key), script.Raw(val))
				p.hasWritten = true
			}
			if steps -= s.Used().Steps; steps < 0 {
				f = script.Failed(script.Limit, fmt.Sprintf("%s.%s of '%s' takes more than %d times the "+
					"steps of a command; raise limits.steps", p.converter(), name, p.m.Name, mapCalls)).Failure
			}
		})
		return f
	})
	if failure != nil {
		return failure
	} else if p.writes != nil && counter.Writes().Rows > 0 {
		p.addWrites(counter.Writes())
	}
	return losses.refusal()
}

// stepRow runs the step on one row, and counts what it loses.
func (p *pass) stepRow(number int, row state.Pair, losses *tally) (string, *core.Failure) {
	val, loss, f := p.s.Migrator.StepRow(p.RowStep, number, row)
	name := p.s.Collections[number].Name
	if f == nil {
		losses.add(p, name, row.Key, loss)
		return val, nil
	}
	return "", script.Failed(f.Code, fmt.Sprintf("%s.%s of '%s' fails for %s: %s", p.converter(), name,
		p.m.Name, losses.describeRow(name, row.Key), f.Message)).Failure
}

func (p *pass) converter() string {
	if p.IsBack {
		return "revert"
	}
	return "convert"
}

// checkRevertedRows refuses a change that would revert too many rows.
func (c *Change) checkRevertedRows(v *state.View) *core.Failure {
	for i := len(c.Old.Migrations) - 1; i >= c.keeps; i-- {
		p := c.backwards(i)
		for _, number := range p.m.Converts {
			if f := p.checkRevertible(v, number); f != nil {
				return f
			}
		}
	}
	return nil
}

func (p *pass) checkRevertible(v *state.View, number int) *core.Failure {
	rows := v.Len(number)
	if now, ok := conversionOf(p.s, v, number); ok && now.Lacks >= len(p.s.Migrations)-p.Migration {
		marks, _ := p.s.Companion(number, script.Written)
		rows, _ = v.Place(state.Order{Number: number}, now.Next)
		rows += v.Len(marks)
	}
	if rows <= deploy.MaxInEntry {
		return nil
	}
	return refuse(fmt.Sprintf("the rollback would revert %s rows of '%s', and one entry takes at "+
		"most %s", humanize.Comma(int64(rows)), p.s.Collections[number].Name,
		humanize.Comma(deploy.MaxInEntry)),
		fmt.Sprintf("push a version with a new migration, whose convert is the revert of '%s'", p.m.Name))
}

// markConvertedRows turns the rows that running conversions have passed into marked ones, and moves
// the cursors to the beginning. checkRevertedRows has bounded their number.
func (c *Change) markConvertedRows() {
	s, live := c.Old, c.space.Live()
	for number := range s.Collections {
		now, ok := conversionOf(s, live, number)
		if !ok {
			continue
		}
		marks, _ := s.Companion(number, script.Written)
		if now.Next != "" {
			for _, row := range live.Page(nil, number, "", now.Next, deploy.MaxInEntry) {
				c.space.Set(marks, script.Raw(row.Key), s.LevelMark(len(s.Migrations)))
			}
		}
		setConversion(s, c.space, number, now.At("").Encode())
	}
}

// resumeConversions lets the conversions that have stopped try their row again, under the discards
// of the next script.
func (c *Change) resumeConversions() {
	for number := range c.Next.Collections {
		if now, ok := conversionOf(c.Next, c.space.Live(), number); ok && now.Failure != "" {
			setConversion(c.Next, c.space, number, now.At(now.Next).Encode())
		}
	}
}

// Waits names the maps whose conversion must end before the change, after Resolve.
func (c *Change) Waits(v *state.View) (maps []string) {
	for number, x := range c.Old.Collections {
		if now, ok := conversionOf(c.Old, v, number); ok && !c.HasNoLedger && !c.allows(&x, now) {
			maps = append(maps, x.Name)
		}
	}
	return maps
}

// allows reports whether the change can happen during a conversion of a map. It must either reverse
// all migrations that rows lack, or keep them with their functions and add none.
func (c *Change) allows(x *script.Collection, now script.Conversion) bool {
	old, next := c.Old.Migrations, c.Next.Migrations
	switch {
	case now.Lacks == 0: // of an earlier language
		return false
	case len(c.reversed()) > 0:
		return len(c.reversed()) >= now.Lacks
	case len(c.applied()) > 0 || len(next) < now.Lacks:
		return false
	}
	isSame := func(a, b script.Migration) bool {
		return a.ID() == b.ID() && (len(a.Converts) == 0 || !b.IsRetired)
	}
	if !slices.EqualFunc(old[len(old)-now.Lacks:], next[len(next)-now.Lacks:], isSame) {
		return false
	}
	return !slices.ContainsFunc(c.Next.Collections[c.Next.Number(x.Name)].Orders(),
		func(o script.Index) bool {
			return !slices.ContainsFunc(x.Orders(), func(had script.Index) bool { return had.By == o.By })
		})
}

// refuseToWait refuses a change that must wait for a conversion.
func (c *Change) refuseToWait(v *state.View) *core.Failure {
	waits := c.Waits(v)
	if waits == nil {
		return nil
	}
	number := c.Old.Number(waits[0])
	now, _ := conversionOf(c.Old, v, number)
	what := fmt.Sprintf("'%s' is still being converted", waits[0])
	if now.Lacks > 0 {
		what += fmt.Sprintf(" for migration '%s'", c.Old.Migrations[len(c.Old.Migrations)-now.Lacks].Name)
	}
	if IsStopped(v, number, now) {
		return refuse(fmt.Sprintf("%s, and has stopped at the row %s", what, script.ShownKey(now.Next)),
			"tidelock cluster why says how to go on")
	}
	return refuse(what, "wait until script show lists no conversion")
}

// ForgetMarks deletes the marks of the rows of a map whose keys are below end.
func ForgetMarks(s *script.Script, space *state.Space, number int, end string) {
	at, ok := s.Companion(number, script.Written)
	for from := ""; ok && from < end; {
		page := space.Live().Page(nil, at, from, end, script.PageSize)
		for _, p := range page {
			from = p.Key + "\x00"
			space.Set(at, script.Raw(p.Key), nil)
		}
		ok = len(page) == script.PageSize
	}
}

// IsStopped reports whether the row at which a conversion has failed is still as it was.
func IsStopped(v *state.View, number int, c script.Conversion) bool {
	if c.Failure == "" {
		return false
	}
	val, _ := v.Get(number, script.Raw(c.Next))
	return script.RowSum(val) == c.Failed
}
