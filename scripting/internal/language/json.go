package language

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/internal/jsontext"
	"github.com/tidelock-raft/tidelock/scripting/internal/numeral"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// decodeJSON converts JSON text to a value of Lua. An array becomes a table with the keys 1 to n,
// in which null is json.null. Elsewhere null is nil, so an object has no field for it, unless the
// running function sees nulls.
func (s *interpreter) decodeJSON(source string) (lua.Value, error) {
	return s.readJSON(source, jsonOptions{keepsNull: s.seesNulls(s.running)})
}

// decodeJSONKeepingBig is decodeJSON, but a number that would be rounded becomes its text.
func (s *interpreter) decodeJSONKeepingBig(source string) (lua.Value, error) {
	return s.readJSON(source, jsonOptions{keepsBig: true, keepsNull: s.seesNulls(s.running)})
}

// jsonDecode returns json.decode. A second argument that is no table is ignored, as in version 7,
// since scripts pass all results of a function such as string.gsub.
func (s *interpreter) jsonDecode() lua.Native {
	const name = "json.decode"
	exact, keeping := s.reads(name, s.decodeJSON), s.reads(name, s.decodeJSONKeepingBig)
	return func(f *lua.Frame, args []lua.Value) []lua.Value {
		if !s.Rules.Additions8 || lua.Arg(args, 1).Table() == nil {
			f.NoteIgnored(name, args, 1)
			return exact(f, args)
		}
		big := s.fields(f, name, args[1]).Field("big")
		if big.IsNil() {
			return exact(f, args)
		}
		if !big.IsString() || !slices.Contains(optionValues["big"], big.Text()) {
			f.Raisef(`%s: big must be "string", not %s`, name, shownValue(big))
		}
		return keeping(f, args)
	}
}

func (s *interpreter) readJSON(source string, o jsonOptions) (lua.Value, error) {
	if s.Rules.OrdinaryText {
		source = strings.TrimPrefix(source, "\ufeff") // RFC 8259, section 8.1
	}
	d := &jsonReader{jsontext.Scanner{Text: source, Spend: s.spend}, s, o}
	if !utf8.ValidString(source) {
		return lua.Value{}, errors.New("the text is not UTF-8")
	}
	v, err := d.value(0)
	if err == nil && !d.AtEnd() {
		err = d.Wrong()
	}
	return v, err
}

type jsonReader struct {
	jsontext.Scanner
	s *interpreter
	jsonOptions
}

type jsonOptions struct {
	keepsBig  bool // a number that would be rounded becomes its text
	keepsNull bool // null in an object becomes json.null
}

func (d *jsonReader) value(depth int) (lua.Value, error) {
	if err := d.Spend(1, 0); err != nil {
		return lua.Value{}, err
	}
	switch c := d.Peek(); c {
	case '{', '[':
		if depth >= value.MaxDepth {
			return lua.Value{}, script.ErrDepth
		}
		if err := d.s.spendMore(tableSteps); err != nil {
			return lua.Value{}, err
		}
		d.Take(c)
		if c == '{' {
			return d.object(depth + 1)
		}
		return d.array(depth + 1)
	case '"':
		text, err := d.String()
		return lua.String(text), err
	case 't':
		return lua.Bool(true), d.Word("true")
	case 'f':
		return lua.Bool(false), d.Word("false")
	case 'n':
		return lua.Value{}, d.Word("null")
	}
	return d.number()
}

func (d *jsonReader) number() (lua.Value, error) {
	text := d.Rest()
	if d.s.Rules.WorstCasePrices {
		steps, _ := numeral.Steps(text)
		if err := d.Spend(1+steps, 0); err != nil {
			return lua.Value{}, err
		}
	}
	if d.keepsBig {
		if digits, ok := d.BigInteger(); ok {
			return d.digits(digits)
		}
	}
	n, err := d.Number()
	text = text[:len(text)-len(d.Rest())]
	switch {
	case err != nil || !d.s.Rules.WholeDocuments || !value.HasTooManyDigits(text):
		return lua.Number(n), err
	case d.keepsBig:
		return d.digits(text)
	}
	return lua.Value{}, fmt.Errorf(`the number %.40s has more than %d significant digits; read it as `+
		`text with the option big = "string"`, text, value.MaxDigits)
}

// digits returns a number as a string. That is a copy, or it would keep the whole text alive.
func (d *jsonReader) digits(number string) (lua.Value, error) {
	return lua.String(strings.Clone(number)), d.Spend(0, 16+len(number))
}

func (d *jsonReader) array(depth int) (lua.Value, error) {
	if err := d.Spend(0, script.PairCost); err != nil || d.Take(']') {
		return lua.FromTable(lua.List(nil)), err
	}
	for list := []lua.Value(nil); ; {
		v, err := d.value(depth)
		if err != nil {
			return lua.Value{}, err
		}
		if v.IsNil() {
			v = d.s.null // keeps the positions of the rest
		}
		if err := d.Spend(0, 2*script.ArrayCost); err != nil {
			return lua.Value{}, err
		}
		if len(list) == cap(list) {
			list = append(make([]lua.Value, 0, roomAbove(len(list))), list...)
		}
		list = append(list, v)
		if d.Take(']') {
			return lua.FromTable(lua.List(list)), nil
		}
		if !d.Take(',') {
			return lua.Value{}, d.Wrong()
		}
	}
}

// arrayRooms are the capacities of decoded arrays, up to that of the longest text. A script pays
// when it adds to a full list, so they are part of the language, and are not left to append.
var arrayRooms = [...]int{
	1, 2, 4, 8, 16, 32, 71, 143, 303, 591, 1023, 1535, 2560, 3584, 5120, 6656, 8704, 11264, 14336,
	18432, 23552, 29696, 37376, 47104, 59392, 74752, 93696, 117760, 147456, 184832, 231424, 289792,
	362496, 453632, 567296, 709632, 887296, 1109504, 1387520, 1734656, 2168832, 2711552, 3389952,
	4237824,
}

// roomAbove returns the next capacity of a decoded array that is full with n values.
func roomAbove(n int) int {
	i, _ := slices.BinarySearch(arrayRooms[:], n+1)
	return arrayRooms[i]
}

func (d *jsonReader) object(depth int) (lua.Value, error) {
	t, nulls := lua.Map(0), (*lua.Table)(nil)
	if d.s.Rules.Additions {
		t.SetTag(lua.ObjectTag)
	}
	if err := d.Spend(0, script.PairCost); err != nil || d.Take('}') {
		return lua.FromTable(t), err
	}
	for {
		key, v, err := d.pair(depth)
		if err != nil {
			return lua.Value{}, err
		}
		if !t.Field(key).IsNil() || nulls != nil && !nulls.Field(key).IsNil() {
			return lua.Value{}, fmt.Errorf("the key %q comes twice", key)
		}
		if v.IsNil() && d.keepsNull {
			v = d.s.null
		}
		if v.IsNil() { // is no key of t
			if err := d.Spend(1, script.PairCost); err != nil {
				return lua.Value{}, err
			}
			if nulls == nil {
				nulls = lua.Map(1)
			}
			d.s.vm.Fill(nulls, lua.String(key), lua.Bool(true))
		}
		if err := d.Spend(0, script.PairCost); err != nil {
			return lua.Value{}, err
		}
		if err := d.s.spendMore(2); err != nil {
			return lua.Value{}, err
		}
		d.s.vm.Fill(t, lua.String(key), v)
		if d.Take('}') {
			d.s.remember(t, nulls, true)
			return lua.FromTable(t), nil
		}
		if !d.Take(',') {
			return lua.Value{}, d.Wrong()
		}
	}
}

func (d *jsonReader) pair(depth int) (key string, v lua.Value, err error) {
	if d.Peek() != '"' {
		return "", v, d.Wrong()
	}
	if key, err = d.String(); err != nil {
		return "", v, err
	}
	if len(key) > value.MaxKey {
		return "", v, fmt.Errorf("a key of %d bytes, at most %d", len(key), value.MaxKey)
	}
	if !d.Take(':') {
		return "", v, d.Wrong()
	}
	v, err = d.value(depth)
	return key, v, err
}
