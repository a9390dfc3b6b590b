package libraries

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	maxFields  = 1000    // of a form
	maxName    = 4 << 10 // bytes of the name of a field
	fieldSteps = 10      // the price of a field, or of a table within a form

	shortNumber = 32 // bytes of a number that fieldSteps pays for; 5e-324 has 326
)

// form walks the table of a form. A name is repeated for each value below it, so the text can be
// much longer than the table, and both the price and the call need a walk.
type form struct {
	a      *arguments
	name   []byte // of the current value, escaped
	fields int
	steps  int64                   // for the values so far, and their names
	visit  func(name, text []byte) // called for each field; text is not yet escaped
}

func formPrice(args []byte) int64 {
	f := form{a: newArguments(args), visit: func(_, _ []byte) {}}
	f.walk()
	return 20 + int64(len(args))/4 + f.steps
}

func encodingForm(dst []byte, a *arguments) ([]byte, error) {
	var text []byte
	size := -1 // the first field has no "&"
	f := form{a: a, visit: func(name, plain []byte) {
		if size += len("&=") + len(name) + formEscapes.len(plain); size <= maxText {
			text = formEscapes.append(append(append(append(text, '&'), name...), '='), plain)
		}
	}}
	f.walk()
	if err := a.end(); err != nil {
		return nil, err
	}
	if size > maxText {
		return nil, errLarge(size)
	}
	return value.AppendString(dst, bytes.TrimPrefix(text, []byte("&"))), nil
}

// walk visits the fields in the order of the encoding, in which the keys of a map are sorted.
func (f *form) walk() { f.table(value.Token{Kind: value.Map, Len: f.a.record()}, 0) }

func (f *form) table(head value.Token, depth int) {
	if depth > value.MaxDepth {
		f.a.fail(errEncoding)
	}
	outer := len(f.name)
	for i := 0; i < head.Len && f.a.err == nil; i++ {
		if depth > 0 {
			f.name = append(f.name, '[')
		}
		f.appendKey(head.Kind, i)
		if depth > 0 {
			f.name = append(f.name, ']')
		}
		f.steps += fieldSteps
		if len(f.name) > maxName {
			f.a.fail(malformed("the name %s has more than %d bytes", quote(f.name), maxName))
		}
		if t := f.a.token(); t.Kind == value.Array || t.Kind == value.Map {
			f.table(t, depth+1)
		} else if f.a.err == nil {
			f.field(t)
		}
		f.name = f.name[:outer]
	}
}

// appendKey adds the index i of an array to the name, or the next key of a map.
func (f *form) appendKey(kind value.Kind, i int) {
	if kind == value.Array {
		f.name = strconv.AppendInt(f.name, int64(i), 10)
		return
	}
	key := f.a.token()
	if key.Kind != value.String {
		f.a.fail(fmt.Errorf("a table has the key %s, want only strings or only 1 to n",
			plainNumber(key.Number)))
	}
	f.name = formEscapes.append(f.name, key.Bytes)
}

func (f *form) field(t value.Token) {
	f.steps += int64(len(f.name)) / 4
	f.fields++
	switch {
	case f.fields > maxFields:
		f.a.fail(errFields())
	case t.Kind == value.Nil:
		f.a.fail(fmt.Errorf("%s is null, want a string, number, boolean or table", quote(f.name)))
	case math.IsNaN(t.Number) || math.IsInf(t.Number, 0):
		f.a.fail(malformed("%s is not a finite number", quote(f.name)))
	case t.Kind == value.Number:
		text := plainNumber(t.Number)
		f.steps += int64(max(len(text)-shortNumber, 0)) / 4
		f.visit(f.name, text)
	case t.Kind == value.Bool:
		f.visit(f.name, strconv.AppendBool(nil, t.Bool))
	default:
		f.visit(f.name, t.Bytes)
	}
}

// plainNumber returns the fewest digits that identify x, without an exponent.
func plainNumber(x float64) []byte { return strconv.AppendFloat(nil, x, 'f', -1, 64) }

func errFields() error { return malformed("the form has more than %d fields", maxFields) }

func fromFormPrice(args []byte) int64 {
	fields := min(bytes.Count(newArguments(args).text(), []byte("&"))+1, maxFields)
	return 20 + int64(len(args))/4 + fieldSteps*int64(fields)
}

func encodingFromForm(dst []byte, a *arguments) ([]byte, error) {
	text := a.text()
	if err := a.end(); err != nil {
		return nil, err
	}
	fields, err := parseForm(text)
	if err != nil {
		return nil, err
	}
	if len(fields) == 0 {
		return value.AppendArray(dst, 0), nil
	}
	dst = value.AppendMap(dst, len(fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		dst = value.AppendString(dst, name)
		if n := len(fields[name]); n > 1 {
			dst = value.AppendArray(dst, n)
		}
		for _, data := range fields[name] {
			dst = value.AppendString(dst, data)
		}
	}
	return dst, nil
}

// parseForm returns the values of each name, in the order of the text.
func parseForm(text []byte) (map[string][][]byte, error) {
	fields := map[string][][]byte{}
	for n := 0; ; n++ {
		if text = bytes.TrimLeft(text, "&"); len(text) == 0 {
			return fields, nil
		}
		if n == maxFields {
			return nil, errFields()
		}
		var field []byte
		field, text, _ = bytes.Cut(text, []byte("&"))
		name, data, _ := bytes.Cut(field, []byte("="))
		name, err := unescape(name, ' ')
		if err != nil {
			return nil, err
		}
		if len(name) > maxName {
			return nil, malformed("the name %s has more than %d bytes", quote(name), maxName)
		}
		if data, err = unescape(data, ' '); err != nil {
			return nil, err
		}
		fields[string(name)] = append(fields[string(name)], data)
	}
}
