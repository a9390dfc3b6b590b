package jsonvalue

import (
	"bytes"
	"errors"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// ExactFrom is the first version of the language whose scripts get the exact form.
const ExactFrom = 10

// DigitsFrom is the first version of the language whose scripts get no rounded numbers.
const DigitsFrom = 13

// Exact is a Limit that gives the exact form: an empty object is an empty map, and a member that is
// null is a pair with nil. A call in that form must pass through For before it is sent. A number
// with more than value.MaxDigits significant digits is an error; see IsRounded.
type Exact Limit

// Parse is the function Parse for the exact form.
func (e Exact) Parse(dst, text []byte) ([]byte, error) { return e.parser(dst, text).parse(dst, 0) }

// Arguments is Limit.Arguments for the exact form.
func (e Exact) Arguments(dst, text []byte) ([]byte, error) {
	return e.parser(dst, text).parse(dst, -1)
}

// Envelope is Arguments for an object that has the arguments of a call as one of its members.
func (e Exact) Envelope(dst, text []byte) ([]byte, error) {
	return e.parser(dst, text).parse(dst, -2)
}

// Literal is Limit.Literal for the exact form.
func (e Exact) Literal(dst, word []byte) ([]byte, error) { return e.parser(dst, word).literal(dst) }

func (e Exact) parser(dst, text []byte) *parser {
	return &parser{text: text, limit: Limit(e), start: len(dst), isExact: true}
}

// For returns values in the form that a machine in a version of the language gets. The version of a
// machine without a script is zero.
func For(language uint32, exact []byte) []byte {
	if language >= ExactFrom {
		return exact
	}
	return Plain(exact)
}

// IsRounded reports whether the only fault of a text is a number with too many digits. The method
// of Exact has then appended the whole value, in which that number is rounded.
func IsRounded(err error) bool {
	e, ok := errors.AsType[*SyntaxError](err)
	return ok && e.IsRounded
}

// ErrorFor returns an error of Exact, or nil if a machine in a version of the language takes the
// rounded value.
func ErrorFor(language uint32, err error) error {
	if language < DigitsFrom && IsRounded(err) {
		return nil
	}
	return err
}

// IsPlain reports whether encoded values have neither an empty map nor a pair with nil, so that
// all machines get them alike. Invalid values count as plain.
func IsPlain(encoded []byte) bool {
	if bytes.IndexByte(encoded, msgpack.CodeFixMap) < 0 && bytes.IndexByte(encoded, encodedNil) < 0 {
		return true
	}
	s := simplifier{src: encoded, r: value.NewReader(encoded)}
	for s.r.More() && !s.isInvalid {
		s.scan(0)
	}
	return !s.isExact || s.isInvalid
}

// Plain returns encoded values in the plain form, as Parse gives it: without the pairs that have
// nil, and with an empty array for an empty map. It returns its argument if that IsPlain.
func Plain(encoded []byte) []byte {
	if IsPlain(encoded) {
		return encoded
	}
	s, dst := simplifier{src: encoded, r: value.NewReader(encoded)}, make([]byte, 0, len(encoded))
	for s.r.More() {
		dst = s.append(dst)
	}
	return dst
}

// simplifier reads values that may have the exact form.
type simplifier struct {
	src                []byte
	r                  value.Reader
	isExact, isInvalid bool // what scan has found
}

// scan reads a value, and returns its kind.
func (s *simplifier) scan(depth int) value.Kind {
	if _, ok := s.r.Text(); ok {
		return value.String
	}
	t, err := s.r.Next()
	s.isInvalid = s.isInvalid || err != nil || depth > value.MaxAnswerDepth
	s.isExact = s.isExact || t.Kind == value.Map && t.Len == 0
	for i := 0; i < t.Len && !s.isInvalid; i++ {
		first := s.scan(depth + 1)
		if t.Kind == value.Map {
			isNil := s.scan(depth+1) == value.Nil
			s.isExact, s.isInvalid = s.isExact || isNil, s.isInvalid || first >= value.Array
		}
	}
	return t.Kind
}

// append appends the plain form of the next value, which scan has found valid.
func (s *simplifier) append(dst []byte) []byte {
	from := s.r.Pos()
	t, _ := s.r.Next()
	if t.Kind == value.Map {
		return s.appendMap(dst, t.Len)
	}
	dst = append(dst, s.src[from:s.r.Pos()]...)
	for range t.Len {
		dst = s.append(dst)
	}
	return dst
}

func (s *simplifier) appendMap(dst []byte, n int) []byte {
	kept, isArray := 0, true
	for ahead, i := s.r, 0; i < n; i++ {
		key, _ := ahead.Next()
		if s.src[ahead.Pos()] != encodedNil {
			kept++
			isArray = isArray && key.Kind == value.Number && key.Number == float64(kept)
		}
		_ = ahead.Skip()
	}
	if isArray {
		dst = value.AppendArray(dst, kept)
	} else {
		dst = value.AppendMap(dst, kept)
	}
	for range n {
		from := s.r.Pos()
		_ = s.r.Skip() // the key
		if s.src[s.r.Pos()] == encodedNil {
			_ = s.r.Skip()
			continue
		}
		if !isArray {
			dst = append(dst, s.src[from:s.r.Pos()]...)
		}
		dst = s.append(dst)
	}
	return dst
}
