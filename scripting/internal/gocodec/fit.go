package gocodec

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"

	library "github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A decoded value may take baseRoom bytes, and roomPerByte for each byte of its encoding. Without a
// limit, each byte of a list of empty tables could claim a large struct.
const (
	baseRoom    = 64 << 20
	roomPerByte = 64
)

// fitter rewrites a value so that the library decodes it as a given type, and refuses what the type
// cannot hold. The library alone would cut off integers, and does not know that a list may be a map
// or that a number may be a time.
type fitter struct {
	isStrict      bool // see DecodeArgument
	ignoresJSON   bool // see DecodeArgumentIgnoringJSON
	triesDecoders bool // run custom decoders, to learn which one fails
	hasTime       bool // a time.Time was seen

	// For the struct types that have received a table with keys: whether a key has named a field.
	isFilled     map[reflect.Type]bool
	refusesEmpty bool // refuse the first table of a type that an earlier run has not filled

	src        []byte
	r          value.Reader
	dst        []byte
	room, used int // bytes
}

// run returns the rewritten value.
func (f *fitter) run(src []byte, t reflect.Type) ([]byte, error) {
	f.src, f.r, f.dst = src, value.NewReader(src), make([]byte, 0, len(src)+len(src)/2)
	f.room, f.used = baseRoom+roomPerByte*len(src), 0
	whole := f.r
	if err := whole.Skip(); err != nil { // from here on, every length is true
		return nil, err
	}
	if whole.More() {
		return nil, refuse("bytes behind the value")
	}
	err := f.value(t, 0)
	return f.dst, err
}

// next reads a token, which run has checked.
func (f *fitter) next() value.Token {
	t, _ := f.r.Next()
	return t
}

// claim counts the memory of n values of a type.
func (f *fitter) claim(t reflect.Type, n int) error {
	if size := max(int(t.Size()), 1); n > (f.room-f.used)/size {
		return refuse("the Go value would take more than %d bytes", f.room)
	}
	f.used += n * int(t.Size())
	return nil
}

func (f *fitter) value(t reflect.Type, depth int) error {
	start := f.r
	token := f.next()
	switch {
	case token.Kind == value.Nil:
		return f.null(t)
	case t == ignoredType && !f.isStrict:
		f.r = start
		f.dst = value.AppendMap(f.dst, 0)
		return f.r.Skip()
	case t.Kind() == reflect.Pointer:
		f.r = start
		if err := f.claim(t.Elem(), 1); err != nil {
			return err
		}
		return f.value(t.Elem(), depth)
	case layoutOf(t).losesData:
		return errLosesData(t)
	case t != timeType && layoutOf(t).hasDecoder:
		return f.verbatim(start, t, f.triesDecoders, depth)
	case token.Kind >= value.Array && depth >= value.MaxAnswerDepth:
		return refuse("tables nest deeper than %d", value.MaxAnswerDepth)
	}
	if fits, err := f.convert(token, t, depth); fits {
		return err
	}
	// The type may have a decoder by msgpack.Register, which only an attempt reveals.
	if t == timeType || token.Kind == value.Number && (isInteger(t) || isFloat(t)) ||
		f.verbatim(start, t, true, depth) != nil {
		return refuse("%s does not fit into %v", show(token), t)
	}
	return nil
}

// convert rewrites a value whose first token is read. It reports whether t can hold such a token.
func (f *fitter) convert(token value.Token, t reflect.Type, depth int) (fits bool, err error) {
	k, isAny := t.Kind(), t.Kind() == reflect.Interface && t.NumMethod() == 0
	switch {
	case token.Kind == value.Number:
		return f.number(token.Number, t, isAny), nil
	case token.Kind == value.Bool && (isAny || k == reflect.Bool):
		f.dst = value.AppendBool(f.dst, token.Bool)
	case token.Kind == value.String && isBytes(t) && k == reflect.Array && len(token.Bytes) != t.Len():
		return true, refuse("%d bytes do not fit into %v", len(token.Bytes), t)
	case token.Kind == value.String && (isAny || k == reflect.String || isBytes(t)):
		f.dst = value.AppendString(f.dst, token.Bytes)
	case token.Kind < value.Array || t == timeType || isBytes(t):
		return false, nil
	case k == reflect.Struct:
		return true, f.record(token, t, depth)
	case k == reflect.Map:
		return true, f.table(token, t.Key(), t.Elem(), depth)
	case isAny && token.Kind == value.Map:
		return true, f.table(token, anyType, anyType, depth)
	case isAny:
		return true, f.list(token.Len, anyType, depth)
	case token.Kind == value.Map && token.Len > 0:
		return false, nil
	case k == reflect.Array && token.Len != t.Len():
		return true, refuse("a list of %d does not fit into %v", token.Len, t)
	case k == reflect.Slice || k == reflect.Array:
		return true, f.list(token.Len, t.Elem(), depth)
	default:
		return false, nil
	}
	return true, nil
}

func (f *fitter) null(t reflect.Type) error {
	switch {
	case f.isStrict && !HasNil(t):
		return refuse("nil does not fit into %v", t)
	case t == timeType: // the library panics for nil
		f.time(time.Time{})
	default:
		f.dst = value.AppendNil(f.dst)
	}
	return nil
}

// number reports whether t can hold x. An integer is written as an int 64, so that it is an int64
// in an interface.
func (f *fitter) number(x float64, t reflect.Type, isAny bool) bool {
	n, isWhole := value.Integer(x)
	switch k := t.Kind(); {
	case t == timeType && isWhole:
		f.time(time.UnixMilli(n))
	case isWhole && (isAny || isInteger(t) && holds(t, n)):
		f.dst = binary.BigEndian.AppendUint64(append(f.dst, msgpcode.Int64), uint64(n))
	case isAny || k == reflect.Float64:
		f.dst = msgpack.AppendFloat(f.dst, x)
	case k == reflect.Float32 && !t.OverflowFloat(x):
		f.dst = binary.BigEndian.AppendUint32(append(f.dst, msgpcode.Float), math.Float32bits(float32(x)))
	default:
		return false
	}
	return true
}

// holds reports whether n is in the range of an integer type.
func holds(t reflect.Type, n int64) bool {
	if t.Kind() <= reflect.Int64 {
		return !t.OverflowInt(n)
	}
	return n >= 0 && !t.OverflowUint(uint64(n))
}

func (f *fitter) time(t time.Time) {
	buf := bytes.NewBuffer(f.dst)
	_ = library.NewEncoder(buf).EncodeTime(t) // a bytes.Buffer takes everything
	f.dst, f.hasTime = buf.Bytes(), true
}

// verbatim copies the value at start for a decoder that is not the library's, which it may try.
func (f *fitter) verbatim(start value.Reader, t reflect.Type, tries bool, depth int) error {
	end := len(f.dst)
	f.r = start
	if err := f.value(anyType, depth); err != nil { // checks the depth
		return err
	}
	f.dst = append(f.dst[:end], f.src[start.Pos():f.r.Pos()]...)
	if !tries {
		return nil
	}
	_, err := decode(f.dst[end:], t)
	return err
}

// show formats a token for a message, of a string only the beginning.
func show(t value.Token) string {
	switch t.Kind {
	case value.Bool:
		return strconv.FormatBool(t.Bool)
	case value.Number:
		return strconv.FormatFloat(t.Number, 'g', 16, 64)
	case value.String:
		return fmt.Sprintf("%.40q", t.Bytes)
	case value.Array:
		return "a list"
	}
	return "a table"
}
