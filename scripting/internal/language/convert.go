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
	if s.converters == nil { // this part is inlined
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
	s.forConversion(f, func() {
		if !s.isAhead(f, number, key) {
			return
		}
		if c.MarksWrites {
			f.Charge(script.KeySteps(len(key)), 0)
			if s.IsWritten(v, number, key) {
				return
			}
		}
		val = s.convert(f, number, key, val)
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
			s.Space.Set(at, key, value.AppendNumber(nil, float64(s.Version)))
		}
	})
}

// convertAlone implements script.Script.Convert.
func (s *interpreter) convertAlone(number int, row state.Pair) (val string, _ *core.Failure) {
	_, err := s.vm.Call(lua.FromNative(func(f *lua.Frame, _ []lua.Value) []lua.Value {
		val = s.convert(f, number, row.Key, row.Val)
		return nil
	}))
	if err != nil {
		return "", s.failure(err).Failure
	}
	return val, nil
}

// convert returns the new form of a row. It raises an error if the function breaks a rule on which
// conversion in steps depends. A push in mid-conversion starts over, so a second conversion must
// change nothing; and orders have the rows as they are stored.
func (s *interpreter) convert(f *lua.Frame, number int, key, val string) string {
	if s.evaluated != nil {
		return s.convertEvaluated(f, number, key, val)
	}
	wasRandom := s.vm.AllowRandom(false)
	reader := s.running
	s.converting, s.running = true, s.converters[number]
	defer func() {
		s.converting, s.running = false, reader
		s.vm.AllowRandom(wasRandom)
	}()
	c := &s.Collections[number]
	next := s.callConverter(f, number, key, val)
	if next == val {
		return val
	}
	for _, o := range c.Orders() {
		f.Charge((2+2*len(o.Fields))*(rankSteps(val)+rankSteps(next))+len(key)/16, 0)
		if o.Each > 0 {
			s.chargeEntries(f, o.By, key, val, next)
		}
		if !state.SamePlace(o.By, key, val, next) {
			f.Raisef("convert.%s changes a field of the index or order '%s'; convert the rows in one "+
				"version, and index the field in the next", c.Name, script.Clip(o.Name, state.MaxName))
		}
	}
	again := s.callConverter(f, number, key, next)
	if !s.isAlike(again, next) && !s.differOnlyInNulls(again, next) {
		f.Raisef("convert.%s changes a row that it has converted already; it must return such a row "+
			"as it is", c.Name)
	}
	return next
}

// callConverter calls the function of a map once.
func (s *interpreter) callConverter(f *lua.Frame, number int, key, val string) string {
	f.Charge(convertSteps, 0)
	v := lua.Arg(f.Call(s.converters[number], s.stored(f, number, val), keyValue(key)), 0)
	if v.IsNil() || v == s.null {
		f.Raisef("convert.%s must return the row", s.Collections[number].Name)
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
