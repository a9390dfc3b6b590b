package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// convertSteps is the price of a conversion, excluding its calls and values.
const convertSteps = 20

// converters reads the field convert: functions by the names of maps.
func (d *definition) converters(v lua.Value) {
	s, t := d.s, v.Table()
	if t == nil {
		d.refuse("convert is %s; it must be a table of functions, by the names of maps", kindOf(v))
		return
	}
	s.converters, s.Convert = make([]lua.Value, len(s.Collections)), s.convertAlone
	for k, f := range t.All {
		name := shownValue(k)
		number := s.Number(name)
		switch {
		case number < 0 || !k.IsString() || name != k.Text():
			d.refuse("convert has a field '%s', and the script declares no such map", name)
		case s.Collections[number].Single:
			d.refuse("convert.%s: that is a state.value; change it in migrate", name)
		case len(name) > maxAccompanied:
			d.refuse("convert.%s: the name of such a map has at most %d letters", name, maxAccompanied)
		case len(s.Names()) >= state.MaxCollections:
			d.refuse("convert.%s: more than %d collections", name, state.MaxCollections)
		default:
			s.converters[number], s.Collections[number].Converts = d.handler("convert."+name, f)
			s.Collections[number].MarksWrites = s.Collections[number].Converts && s.Rules.ConvertsOnce
		}
	}
}

// current returns a stored value as the script sees it: converted, unless the steps have passed it.
func (s *interpreter) current(f *lua.Frame, number int, key, val string) string {
	if s.converters == nil && s.migrations == nil { // this part is inlined
		return val
	}
	return s.converted(f, s.View, number, key, val)
}

// converted is current for a value of a view.
func (s *interpreter) converted(f *lua.Frame, v *state.View, number int, key, val string) string {
	c := &s.Collections[number]
	if val == "" || !c.Converts {
		return val
	}
	row := state.Pair{Key: key, Val: val}
	if s.evaluated != nil {
		return s.convertEvaluated(f, v, number, row)
	}
	s.forConversion(f, func() {
		if !s.isAhead(f, number, key) {
			return
		}
		if c.MarksWrites {
			f.Charge(script.KeySteps(len(key)), 0)
		}
		if s.Rules.Migrations {
			val = s.convertFrom(f, number, row, s.Level(v, number, key))
		} else if !s.IsWritten(v, number, key) {
			val = s.convert(f, number, row)
		}
	})
	return val
}

// forConversion runs work that a call would not have without convert.
func (s *interpreter) forConversion(f *lua.Frame, work func()) {
	if s.Rules.ConvertsApart {
		f.Apart("converting the rows that this call reads", work)
	} else {
		work()
	}
}

// isAhead reports whether the steps of a conversion have yet to reach a key of a map that Converts.
func (s *interpreter) isAhead(f *lua.Frame, number int, key string) bool {
	f.Charge(len(s.Companions)/fewCollections, 0)
	next, ok := s.NextToConvert(s.View, number)
	if ok {
		f.Charge(script.KeySteps(len(next)), 0)
	}
	return ok && key >= next
}

// markWritten records that the script has written a row, if a conversion would still change it.
func (s *interpreter) markWritten(f *lua.Frame, number int, key []byte) {
	if !s.Collections[number].MarksWrites {
		return
	}
	s.forConversion(f, func() {
		if s.isAhead(f, number, script.Text(key)) {
			f.Charge(script.TouchSteps(len(key)), s.WriteBytes(len(key)))
			at, _ := s.Companion(number, script.Written)
			if s.Rules.Migrations {
				s.Space.Set(at, key, s.LevelMark(s.CallLevel()))
			} else {
				s.Space.Set(at, key, value.AppendNumber(nil, float64(s.Version)))
			}
		}
	})
}

// convertAlone implements script.Script.Convert.
func (s *interpreter) convertAlone(number int, row state.Pair) (val string, failure *core.Failure) {
	failure = s.alone(func(f *lua.Frame) { val = s.convert(f, number, row) })
	return val, failure
}

// alone runs work as a call of its own.
func (s *interpreter) alone(work func(*lua.Frame)) *core.Failure {
	_, err := s.vm.Call(lua.FromNative(func(f *lua.Frame, _ []lua.Value) []lua.Value {
		work(f)
		return nil
	}))
	if err != nil {
		return s.failure(err).Failure
	}
	return nil
}

// convert returns the new form of a row, in the versions before lua.Rules.Migrations. It raises an
// error if the function breaks a rule on which their conversion in steps depends. A push in
// mid-conversion starts over, so a second conversion must change nothing; and orders have the rows
// as they are stored.
func (s *interpreter) convert(f *lua.Frame, number int, row state.Pair) string {
	c, fn := &s.Collections[number], s.converters[number]
	next := s.callConverter(f, fn, "convert", number, row)
	if next == row.Val {
		return next
	}
	if order := s.changedOrder(f, c, row, next); order != "" {
		f.Raisef("convert.%s changes a field of the index or order '%s'; convert the rows in one "+
			"version, and index the field in the next", c.Name, order)
	}
	again := s.callConverter(f, fn, "convert", number, state.Pair{Key: row.Key, Val: next})
	if !s.isAlike(again, next) && !s.differOnlyInNulls(fn, again, next) {
		f.Raisef("convert.%s changes a row that it has converted already; it must return such a row "+
			"as it is", c.Name)
	}
	return next
}

// changedOrder names an order in which the next form of a row has another place, if there is one.
func (s *interpreter) changedOrder(
	f *lua.Frame, c *script.Collection, row state.Pair, next string,
) string {
	for _, o := range c.Orders() {
		f.Charge((2+2*len(o.Fields))*(rankSteps(row.Val)+rankSteps(next))+len(row.Key)/16, 0)
		if o.Each > 0 {
			s.chargeEntries(f, o.By, row.Key, row.Val, next)
		}
		if !state.SamePlace(o.By, row.Key, row.Val, next) {
			return script.Clip(o.Name, state.MaxName)
		}
	}
	return ""
}

// callConverter calls a function of the field convert or revert once.
func (s *interpreter) callConverter(
	f *lua.Frame, fn lua.Value, field string, number int, row state.Pair,
) string {
	wasRandom, reader := s.vm.AllowRandom(false), s.running
	s.converting, s.running = true, fn
	defer func() {
		s.converting, s.running = false, reader
		s.vm.AllowRandom(wasRandom)
	}()
	f.Charge(convertSteps, 0)
	v := lua.Arg(f.Call(fn, s.stored(f, number, row.Val), keyValue(row.Key)), 0)
	if v.IsNil() || v == s.null {
		f.Raisef("%s.%s must return the row", field, s.Collections[number].Name)
	}
	return string(s.encodedRow(f, number, v))
}

// notInConvert raises an error within a function of convert, whose result may depend on the row
// alone.
func (s *interpreter) notInConvert(f *lua.Frame, what string) {
	if s.converting {
		refuseInConvert(f, what)
	}
}

// refuseInConvert is apart so that notInConvert, which every method calls, is inlined.
//
//go:noinline
func refuseInConvert(f *lua.Frame, what string) {
	f.Raisef("convert must not use %s; its result may depend on the row and its key alone", what)
}

// withoutConvert returns a library whose functions fail within a function of convert.
func (s *interpreter) withoutConvert(
	name string, library map[string]lua.Native,
) map[string]lua.Native {
	for field, native := range library {
		library[field] = func(f *lua.Frame, args []lua.Value) []lua.Value {
			s.notInConvert(f, name)
			return native(f, args)
		}
	}
	return library
}
