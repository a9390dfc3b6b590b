package jsonvalue

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// errKey is returned for a key that an object cannot have.
var errKey = errors.New("jsonvalue: key that is no text")

// Append appends the JSON of one value that fills src, in any encoding that value.Reader takes. The
// JSON has neither blanks nor line breaks. Errors wrap value.ErrInvalid.
func Append(dst, src []byte) ([]byte, error) {
	start := len(dst)
	w := writer{r: value.NewReader(src)}
	dst, err := w.value(dst, 0)
	if errors.Is(err, errKey) {
		w = writer{r: value.NewReader(src), looksAhead: true}
		dst, err = w.value(dst[:start], 0)
	}
	if err == nil && w.r.More() {
		err = fmt.Errorf("%w: bytes behind the value", value.ErrInvalid)
	}
	return dst, err
}

// writer writes the JSON of the values that r reads. A table is written as an object as long as its
// keys are text. If a later key is not, the first attempt fails, and the second one looks at all
// keys of a table before it writes the first.
type writer struct {
	r          value.Reader
	looksAhead bool
}

func (w *writer) value(dst []byte, depth int) ([]byte, error) {
	if text, ok := w.r.Text(); ok {
		return appendText(dst, text), nil
	}
	if depth <= value.MaxAnswerDepth {
		if x, ok := w.r.Number(); ok {
			return appendNumber(dst, x), nil
		}
	}
	t, err := w.r.Next()
	if err != nil {
		return dst, err
	}
	if depth > value.MaxAnswerDepth {
		return dst, fmt.Errorf("%w: tables nest too deeply", value.ErrInvalid)
	}
	switch t.Kind {
	case value.Bool:
		return strconv.AppendBool(dst, t.Bool), nil
	case value.Number:
		return appendNumber(dst, t.Number), nil
	case value.String:
		return appendText(dst, t.Bytes), nil
	case value.Array:
		return w.array(dst, t.Len, depth)
	case value.Map:
		return w.table(dst, t.Len, depth)
	}
	return append(dst, "null"...), nil
}

func (w *writer) array(dst []byte, n, depth int) (_ []byte, err error) {
	dst = append(dst, '[')
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = w.value(dst, depth+1); err != nil {
			return dst, err
		}
	}
	return append(dst, ']'), nil
}

func (w *writer) table(dst []byte, n, depth int) (_ []byte, err error) {
	if w.looksAhead {
		isObject, err := textKeys(w.r, n)
		if err != nil {
			return dst, err
		}
		if !isObject {
			return w.pairs(dst, n, depth)
		}
	}
	dst = append(dst, '{')
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = w.key(dst); err != nil {
			return dst, err
		}
		if dst, err = w.value(dst, depth+1); err != nil {
			return dst, err
		}
	}
	return append(dst, '}'), nil
}

// key writes a key of an object, and its colon.
func (w *writer) key(dst []byte) ([]byte, error) {
	key, ok := w.r.Text()
	if !ok {
		t, err := w.r.Next()
		if err != nil {
			return dst, err
		}
		key = t.Bytes
		if t.Kind != value.String {
			return dst, errKey
		}
	}
	dst = append(dst, '"')
	if len(key) > 0 && key[0] == '@' {
		dst = append(dst, '@')
	}
	switch {
	case isPlain(key):
		dst = append(dst, key...)
	case utf8.Valid(key):
		dst = appendEscaped(dst, key)
	default:
		return dst, errKey
	}
	return append(dst, '"', ':'), nil
}

// textKeys reports whether all keys of a table can be keys of an object. r is a copy, which it may
// read.
func textKeys(r value.Reader, n int) (bool, error) {
	for range n {
		key, err := r.Next()
		if err != nil {
			return false, err
		}
		if !isText(key) {
			return false, nil
		}
		if err := r.Skip(); err != nil {
			return false, err
		}
	}
	return true, nil
}

func isText(key value.Token) bool { return key.Kind == value.String && utf8.Valid(key.Bytes) }

// pairs writes a table as a list of keys and values.
func (w *writer) pairs(dst []byte, n, depth int) (_ []byte, err error) {
	dst = append(dst, `{"@map":[`...)
	for i := range n {
		if i > 0 {
			dst = append(dst, ',')
		}
		key, err := w.r.Next()
		if err == nil {
			err = value.CheckKey(key)
		}
		if err != nil {
			return dst, err
		}
		dst = append(dst, '[')
		if key.Kind == value.Number {
			dst = appendNumber(dst, key.Number)
		} else {
			dst = appendText(dst, key.Bytes)
		}
		if dst, err = w.value(append(dst, ','), depth+1); err != nil {
			return dst, err
		}
		dst = append(dst, ']')
	}
	return append(dst, "]}"...), nil
}

// appendNumber writes an integer of less than 2^53 with all its digits, and a number beyond with an
// exponent: its digits would read as an integer that was rounded.
func appendNumber(dst []byte, f float64) []byte {
	size := math.Abs(f)
	switch n, isInteger := value.Integer(f); {
	case isInteger && size < value.MaxInteger:
		return strconv.AppendInt(dst, n, 10)
	case f != f:
		return append(dst, `{"@number":"nan"}`...)
	case math.IsInf(f, 1):
		return append(dst, `{"@number":"inf"}`...)
	case math.IsInf(f, -1):
		return append(dst, `{"@number":"-inf"}`...)
	case size < 1e-6 || size >= value.MaxInteger:
		return strconv.AppendFloat(dst, f, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, 64)
}

// isPlain reports whether s is ASCII that needs no escapes.
func isPlain(s []byte) bool {
	for _, c := range s {
		if c-' ' >= utf8.RuneSelf-' ' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

func appendText(dst, s []byte) []byte {
	if isPlain(s) {
		return append(append(append(dst, '"'), s...), '"')
	}
	if !utf8.Valid(s) {
		dst = append(dst, `{"@bytes":"`...)
		return append(base64.StdEncoding.AppendEncode(dst, s), `"}`...)
	}
	return appendQuoted(dst, s)
}

// AppendString appends text as a JSON string. It replaces what is not UTF-8.
func AppendString(dst []byte, s string) []byte {
	return appendQuoted(dst, []byte(strings.ToValidUTF8(s, "\ufffd")))
}

func appendQuoted(dst, s []byte) []byte {
	return append(appendEscaped(append(dst, '"'), s), '"')
}

// appendEscaped writes UTF-8 as it stands within the quotes of a string.
func appendEscaped(dst, s []byte) []byte {
	from := 0
	for i, c := range s {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst = append(dst, s[from:i]...)
		from = i + 1
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, `\n`...)
		case '\r':
			dst = append(dst, `\r`...)
		case '\t':
			dst = append(dst, `\t`...)
		default:
			const digits = "0123456789abcdef"
			dst = append(dst, `\u00`...)
			dst = append(dst, digits[c>>4], digits[c&15])
		}
	}
	return append(dst, s[from:]...)
}
