package grpcapi

import (
	"encoding/base64"
	"fmt"
	"math"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Upper bounds of the bytes around the contents of messages, in a reply of less than 256 MiB.
const (
	headBytes = 5             // of a field: its tag and its length
	markBytes = 4*headBytes + // of a Struct with a mark, up to the Value of the mark
		len(numberMark)
)

// wireSize returns an upper bound of the bytes that appendValue appends for a value.
func wireSize(canonical []byte) (size int) {
	for r := value.NewReader(canonical); r.More(); {
		t, err := r.Next()
		switch {
		case err != nil:
			return size
		case t.Kind == value.String && !utf8.Valid(t.Bytes):
			size += 2*headBytes + markBytes + base64.StdEncoding.EncodedLen(len(t.Bytes))
		case t.Kind == value.String:
			size += 2*headBytes + len("@") + len(t.Bytes)
		case t.Kind == value.Number && (math.IsNaN(t.Number) || math.IsInf(t.Number, 0)):
			size += 2*headBytes + markBytes + len("-inf")
		case t.Kind == value.Number:
			size += 2 + 9
		case t.Kind == value.Map:
			size += 2*headBytes + markBytes + t.Len*2*headBytes
		case t.Kind == value.Array:
			size += 2 * headBytes
		default:
			size += 2 + 2
		}
	}
	return size
}

// appendValue appends a value of the machine as a field of the type google.protobuf.Value, in the
// form that package jsonvalue gives it in JSON.
func appendValue(dst []byte, number protowire.Number, canonical []byte) ([]byte, error) {
	w := writer{dst, value.NewReader(canonical)}
	err := w.value(number, 0)
	if err == nil && w.r.More() {
		err = fmt.Errorf("%w: the machine's answer has extra bytes after its value", value.ErrInvalid)
	}
	return w.dst, err
}

// writer appends the values that r reads.
type writer struct {
	dst []byte
	r   value.Reader
}

// open begins a field with a length, and returns what close needs to end it.
func (w *writer) open(number protowire.Number) (start int) {
	w.dst = append(protowire.AppendTag(w.dst, number, protowire.BytesType), 0)
	return len(w.dst)
}

// close writes the lengths of fields, the innermost first. The contents move if a length needs more
// than one byte.
func (w *writer) close(starts ...int) {
	for _, start := range starts {
		n := len(w.dst) - start
		if more := protowire.SizeVarint(uint64(n)) - 1; more > 0 {
			w.dst = append(w.dst, w.dst[:more]...) // any bytes: this makes room
			copy(w.dst[start+more:], w.dst[start:start+n])
		}
		protowire.AppendVarint(w.dst[:start-1], uint64(n))
	}
}

// value appends the next value as a field.
func (w *writer) value(number protowire.Number, depth int) error {
	t, err := w.r.Next()
	if err != nil {
		return err
	}
	if depth > value.MaxAnswerDepth {
		return fmt.Errorf("%w: tables nest too deeply", value.ErrInvalid)
	}
	defer w.close(w.open(number))
	switch {
	case t.Kind == value.Nil:
		w.dst = appendVarint(w.dst, nullField, 0)
	case t.Kind == value.Bool:
		w.dst = appendVarint(w.dst, boolField, protowire.EncodeBool(t.Bool))
	case t.Kind == value.Number:
		w.number(t.Number)
	case t.Kind == value.String:
		w.text(t.Bytes)
	case t.Kind == value.Array:
		return w.list(t.Len, depth)
	default:
		return w.table(t.Len, depth)
	}
	return nil
}

func (w *writer) number(f float64) {
	name := "nan"
	switch {
	case math.IsInf(f, 1):
		name = "inf"
	case math.IsInf(f, -1):
		name = "-inf"
	case f == f:
		w.dst = protowire.AppendTag(w.dst, numberField, protowire.Fixed64Type)
		w.dst = protowire.AppendFixed64(w.dst, math.Float64bits(f))
		return
	}
	starts := w.mark(numberMark)
	w.dst = appendBytes(w.dst, stringField, name)
	w.close(starts[:]...)
}

func (w *writer) text(s []byte) {
	if utf8.Valid(s) {
		w.dst = appendBytes(w.dst, stringField, s)
		return
	}
	starts := w.mark(bytesMark)
	start := w.open(stringField)
	w.dst = base64.StdEncoding.AppendEncode(w.dst, s)
	w.close(start)
	w.close(starts[:]...)
}

// mark begins a Struct with one key, and the Value of that key.
func (w *writer) mark(key string) (starts [3]int) {
	starts[2] = w.open(structField)
	starts[1] = w.open(elementField)
	w.dst = appendBytes(w.dst, keyField, key)
	starts[0] = w.open(contentField)
	return starts
}

func (w *writer) list(n, depth int) error {
	defer w.close(w.open(listField))
	for range n {
		if err := w.value(elementField, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// table appends a map of n pairs: as a Struct if all keys are text, else as a list of pairs.
func (w *writer) table(n, depth int) error {
	isStruct, err := hasTextKeys(w.r, n)
	if err != nil {
		return err
	}
	if !isStruct {
		return w.pairs(n, depth)
	}
	defer w.close(w.open(structField))
	for range n {
		key, _ := w.r.Next() // hasTextKeys has read it
		entry := w.open(elementField)
		start := w.open(keyField)
		if len(key.Bytes) > 0 && key.Bytes[0] == '@' {
			w.dst = append(w.dst, '@')
		}
		w.dst = append(w.dst, key.Bytes...)
		w.close(start)
		if err := w.value(contentField, depth+1); err != nil {
			return err
		}
		w.close(entry)
	}
	return nil
}

// hasTextKeys reports whether the keys of the next n pairs are UTF-8. r is a copy.
func hasTextKeys(r value.Reader, n int) (isText bool, err error) {
	isText = true
	for i := 0; i < n && err == nil; i++ {
		var key value.Token
		if key, err = r.Next(); err == nil {
			err = value.CheckKey(key)
		}
		isText = isText && key.Kind == value.String && utf8.Valid(key.Bytes)
		if err == nil && i < n-1 {
			err = r.Skip()
		}
	}
	return isText, err
}

func (w *writer) pairs(n, depth int) error {
	starts := w.mark(mapMark)
	list := w.open(listField)
	for range n {
		pair := w.open(elementField)
		if err := w.list(2, depth); err != nil {
			return err
		}
		w.close(pair)
	}
	w.close(list)
	w.close(starts[:]...)
	return nil
}

func appendVarint(dst []byte, number protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, number, protowire.VarintType), v)
}

func appendBytes[S string | []byte](dst []byte, number protowire.Number, s S) []byte {
	dst = protowire.AppendTag(dst, number, protowire.BytesType)
	return append(protowire.AppendVarint(dst, uint64(len(s))), s...)
}
