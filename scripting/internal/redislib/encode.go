package redislib

import (
	"math"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/internal/numeral"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// maxPrecision is the greatest and the default number of digits of a number.
const maxPrecision = 14

// settings are the optional last argument of cjson.encode and cjson.decode.
type settings struct {
	f *lua.Frame
	t *lua.Table // nil: there are none
}

// Settings has the settings that cjson.encode and cjson.decode read. They ignore any other.
var Settings = map[string][]string{
	"cjson.encode": {
		"invalid_numbers", "max_depth", "precision", "sparse_ratio", "sparse_safe", "sparse_convert",
	},
	"cjson.decode": {"invalid_numbers", "max_depth"},
}

func settingsArg(f *lua.Frame, args []lua.Value) settings {
	if lua.Arg(args, 1).IsNil() {
		return settings{f, nil}
	}
	f.Charge(callSteps, 0)
	return settings{f, f.TableArg(args, 1)}
}

// get returns a setting, or a fallback if it is nil.
func (s settings) get(name string, fallback lua.Value) lua.Value {
	if s.t == nil || s.t.Field(name).IsNil() {
		return fallback
	}
	return s.t.Field(name)
}

// integer returns a setting that is a number from least to most.
func (s settings) integer(name string, fallback, least, most int) int {
	v := s.get(name, lua.Number(float64(fallback)))
	if x := v.Float(); !v.IsNumber() || !(x >= float64(least) && x <= float64(most)) {
		s.f.Raisef("the setting %s must be a number from %d to %d", name, least, most)
	}
	return int(v.Float())
}

// encoder writes JSON.
type encoder struct {
	output
	nesting
	*library
	invalidNumbers          lua.Value // false: an error; true: inf and nan; a string: null
	maxDepth, precision     int
	sparseRatio, sparseSafe int
	convertsSparse          bool
}

// encodeJSON is cjson.encode(value, settings).
func (l *library) encodeJSON(f *lua.Frame, args []lua.Value) []lua.Value {
	v, s := f.Any(args, 0), settingsArg(f, args)
	e := encoder{
		output: l.newOutput(f), library: l,
		invalidNumbers: s.get("invalid_numbers", lua.Bool(false)),
		maxDepth:       s.integer("max_depth", maxDepth, 1, maxDepth),
		precision:      s.integer("precision", maxPrecision, 1, maxPrecision),
		sparseRatio:    s.integer("sparse_ratio", 2, 0, math.MaxInt32),
		sparseSafe:     s.integer("sparse_safe", 10, 0, math.MaxInt32),
		convertsSparse: s.get("sparse_convert", lua.Bool(false)).Truth(),
	}
	e.value(v)
	return e.result()
}

func (e *encoder) refuse(v lua.Value, why string) {
	e.f.Raisef("Cannot serialise %s: %s", v.TypeName(), why)
}

func (e *encoder) value(v lua.Value) {
	e.f.Charge(valueSteps, 0)
	switch {
	case v.IsString():
		e.string(v.Text())
	case v.IsNumber():
		e.number(v)
	case v.Kind() == lua.KindBool:
		e.write(strconv.FormatBool(v.Truth()))
	case v.Kind() == lua.KindTable:
		e.table(lua.FromTable(e.whole(e.f, v.Table())))
	case v.IsNil() || v == e.null:
		e.write("null")
	default:
		e.refuse(v, "type not supported")
	}
}

func (e *encoder) number(v lua.Value) {
	const longest = len("-1.2345678901234e-308")
	switch x := v.Float(); {
	case x == x && !math.IsInf(x, 0):
		e.f.Charge(1+numeral.FormatSteps(x, e.precision), 0)
		e.expect(longest)
		e.buf = strconv.AppendFloat(e.buf, x, 'g', e.precision, 64)
	case e.invalidNumbers.IsString():
		e.write("null")
	case e.invalidNumbers.Truth():
		e.write(lua.FormatNumber(x))
	default:
		e.refuse(v, "must not be NaN or Inf")
	}
}

// letters has the letter that follows the backslash, for the bytes that have one.
var letters = [256]byte{
	'"': '"', '\\': '\\', '/': '/', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't',
}

// string writes any bytes; those from 128 on stay as they are.
func (e *encoder) string(s string) {
	const digits = "0123456789abcdef"
	e.f.Charge(len(s)/scanBytes, 0)
	e.expect(len(s) + 2)
	e.buf = append(e.buf, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case letters[c] != 0:
			e.expect(1)
			e.buf = append(e.buf, '\\', letters[c])
		case c < ' ' || c == 0x7f:
			e.f.Charge(1, 0)
			e.expect(5)
			e.buf = append(e.buf, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		default:
			e.buf = append(e.buf, c)
		}
	}
	e.buf = append(e.buf, '"')
}

func (e *encoder) table(v lua.Value) {
	e.enter(e.f)
	if e.depth > e.maxDepth {
		e.f.Raisef("Cannot serialise, excessive nesting (%d)", e.depth)
	}
	if n := e.arrayLength(v); n > 0 {
		e.array(v.Table(), n)
	} else {
		e.object(v.Table())
	}
	e.leave()
}

// arrayLength returns the length of a table with its holes, or 0 if it is written as an object.
func (e *encoder) arrayLength(v lua.Value) int {
	count, greatest, ok := indexes(e.f, v.Table())
	isSparse := e.sparseRatio > 0 && greatest > float64(count)*float64(e.sparseRatio) &&
		greatest > float64(e.sparseSafe)
	if ok && isSparse && !e.convertsSparse {
		e.refuse(v, "excessively sparse array")
	}
	if !ok || isSparse {
		return 0
	}
	return int(min(greatest, math.MaxInt32)) // the limit of strings ends a longer one
}

func (e *encoder) array(t *lua.Table, n int) {
	before := "["
	for i := range n {
		e.write(before)
		e.value(t.Index(i + 1))
		before = ","
	}
	e.write("]")
}

func (e *encoder) object(t *lua.Table) {
	e.write("{")
	before := ""
	for k, v := range t.All {
		e.f.Charge(valueSteps, 0)
		e.write(before)
		switch {
		case k.IsString():
			e.string(k.Text())
		case k.IsNumber():
			e.write(`"`)
			e.number(k)
			e.write(`"`)
		default:
			e.refuse(k, "table key must be a number or string")
		}
		e.write(":")
		e.value(v)
		before = ","
	}
	e.write("}")
}
