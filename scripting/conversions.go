package scripting

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// When a script with a function in convert takes over, a companion of that map gets a cursor; see
// script.Conversion. Each @fire rewrites the next rows and moves the cursor, and the interpreter
// converts the rows from the cursor on whenever the script reads them. From version 8 of the
// language on, both leave the rows that the script itself has written; see script.Written.

// stepSteps bounds the steps of the interpreter in one step of a conversion, to some milliseconds.
// Each row has the limits of a command, so the last one may exceed it.
const stepSteps = 250_000

// isRollback reports whether s replaces a later version of itself.
func isRollback(s, other *script.Script) bool { return s.Version < other.Version }

// unconverted returns why s cannot be pushed over another script: it would read rows of two forms.
// It returns an empty string if it can.
func unconverted(s, other *script.Script, space *state.Space) string {
	for i, name := range space.Names() {
		name, ok := strings.CutSuffix(name, script.Converting)
		number := s.Number(name)
		isUnfinished := ok && space.Live().Len(i) > 0
		lacksConvert := number >= 0 && !s.Collections[number].Converts
		switch {
		case !isUnfinished || !lacksConvert || isRollback(s, other):
		case s.Rules.ChecksHidden && other.Number(name) < 0: // no step converts a hidden map
			return fmt.Sprintf("the rows of '%s' were not all converted when a version dropped it; "+
				"this version needs convert.%s", name, name)
		default:
			return fmt.Sprintf("the rows of '%s' are not all converted yet; wait until script show lists "+
				"no conversion, or keep convert.%s in this version", name, name)
		}
	}
	return ""
}

// beginConversions sets the cursors of s, which replaces the script other, in a space that is
// arranged for it. A push starts over. A rollback stops the steps, unless those of s had not ended:
// these continue after the rows that either version has converted.
func beginConversions(s, other *script.Script, space *state.Space) {
	live := space.Live()
	for _, c := range s.Companions {
		if c.What != script.Converting {
			continue
		}
		was, isUnfinished := s.ConversionIn(live, c.At)
		var next []byte
		switch {
		case live.Len(c.Of) == 0:
		case !isRollback(s, other) && isUnfinished:
			earlier := append(was.Earlier, was.Next)
			next = script.Conversion{Earlier: earlier[max(0, len(earlier)-MaxPast):]}.Encode()
		case !isRollback(s, other):
			next = script.Conversion{}.Encode()
		case other.Number(s.Collections[c.Of].Name) < 0: // the cursor is not one of other
			continue
		case len(was.Earlier) > 0:
			n := len(was.Earlier) - 1
			next = script.Conversion{Next: max(was.Next, was.Earlier[n]), Earlier: was.Earlier[:n]}.Encode()
		}
		space.Set(c.At, s.Single, next)
		if next == nil {
			forgetMarks(s, space, c.Of, state.BehindRank)
		} else if at, ok := s.Companion(c.Of, script.Written); ok && !isRollback(s, other) {
			lowerMarks(space, at, min(other.Version, s.Version-1))
		}
	}
}

// lowerMarks limits the versions in a companion script.Written. After a rollback it may name the
// version that is pushed, which has written nothing yet.
func lowerMarks(space *state.Space, at, most int) {
	script.Walk(space.Live(), at, func(p state.Pair) {
		if script.VersionIn(p.Val) > most {
			space.Set(at, script.Raw(p.Key), value.AppendNumber(nil, float64(most)))
		}
	})
}

// forgetMarks deletes the marks of the rows of a map whose keys are below end.
func forgetMarks(s *script.Script, space *state.Space, number int, end string) {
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

// isStopped reports whether the row at which a conversion has failed is still as it was.
func isStopped(v *state.View, number int, c script.Conversion) bool {
	if c.Failure == "" {
		return false
	}
	val, _ := v.Get(number, script.Raw(c.Next))
	return script.RowSum(val) == c.Failed
}

// conversions calls f for each conversion that has not ended, until it returns false.
func (b *builder) conversions(f func(script.Companion, script.Conversion) bool) {
	if b.writer.Convert == nil {
		return
	}
	for _, c := range b.writer.Companions {
		if c.What != script.Converting {
			continue
		}
		if now, ok := b.writer.ConversionIn(b.live, c.At); ok && !f(c, now) {
			return
		}
	}
}

// stepConversion converts the next rows of a map and commits. It returns false if there are none.
func (b *builder) stepConversion(e *core.Entry) bool {
	for c, now := range b.conversions {
		if isStopped(b.live, c.Of, now) {
			continue
		}
		b.executing.set(e.Index, script.Converting, "")
		room := b.room()
		now = b.convertRows(c.Of, now)
		if f := b.exceeds(room); f != nil {
			b.space.Rollback(0)
			first := b.page[0] // only rows have changed
			now.Next, now.Failure, now.Failed = first.Key, f.Error(), script.RowSum(first.Val)
		}
		forgetMarks(b.writer, b.space, c.Of, now.Next)
		if now.Next == state.BehindRank {
			b.space.Set(c.At, b.writer.Single, nil)
		} else {
			b.space.Set(c.At, b.writer.Single, now.Encode())
		}
		b.observers.Observe(e, b.writer, b.space)
		b.space.Commit()
		return true
	}
	return false
}

// resumeConversions makes the conversions that have stopped try their next row again, and commits.
func (b *builder) resumeConversions() {
	for c, now := range b.conversions {
		if now.Failure != "" {
			b.space.Set(c.At, b.writer.Single,
				script.Conversion{Next: now.Next, Earlier: now.Earlier}.Encode())
		}
	}
	b.space.Commit()
}

// convertRows rewrites the rows of one step, and returns the state of the conversion after it. The
// memory bound is a share of the room, so the step keeps as many rows as fit it together, and stops
// the conversion only if none do.
func (b *builder) convertRows(number int, was script.Conversion) script.Conversion {
	s, now := b.writer, script.Conversion{Earlier: was.Earlier}
	s.Entry, s.Space, s.View = nil, nil, b.live
	b.page, now.Next = rowsOfStep(b.page[:0], b.live, number, was.Next)
	least, before := min(b.memoryRoom(), 0), b.size()
	var steps, byFirstRow int64
	var fitting, mark int // the number of rows that fit, and the end of their writes
	for i, p := range b.page {
		if b.memoryRoom() >= least {
			fitting, mark = i, b.space.Mark()
		}
		if steps >= stepSteps {
			now.Next = p.Key
			break
		}
		if s.IsWritten(b.live, number, p.Key) {
			continue
		}
		val, used, failure := convertToStore(s, number, p)
		if failure != nil {
			now.Next, now.Failure, now.Failed = p.Key, failure.Error(), script.RowSum(p.Val)
			break
		}
		steps += used
		if val != p.Val {
			b.space.Set(number, script.Raw(p.Key), script.Raw(val))
		}
		if i == 0 {
			byFirstRow = b.size() - before
		}
	}
	if b.memoryRoom() >= least {
		b.conversionRoom.note(number, b.size()-before)
		return now
	}
	b.space.Rollback(mark)
	b.conversionRoom.note(number, b.size()-before)
	next := b.page[fitting]
	now = script.Conversion{Next: next.Key, Earlier: was.Earlier}
	if fitting == 0 {
		now.Failure, now.Failed = storedLackOfMemory, script.RowSum(next.Val)
		b.conversionRoom.note(number, byFirstRow)
	}
	return now
}

// convertToStore converts a row, and returns the steps of that. If that changes a row of a checked
// map, it also checks the type. A call that reads the row converts it without this check, so that
// the script can still correct it.
func convertToStore(
	s *script.Script, number int, p state.Pair,
) (val string, steps int64, _ *core.Failure) {
	val, failure := s.Convert(number, p)
	c, steps := &s.Collections[number], s.Used().Steps
	if failure != nil || !c.IsChecked || val == p.Val {
		return val, steps, failure
	}
	checking, misfit := s.CheckConverted(number, p.Val, val)
	if misfit != nil {
		failure = script.Failed(Error, misfit.In("the row that convert."+c.Name+" returns")).Failure
	}
	return val, steps + int64(checking), failure
}
