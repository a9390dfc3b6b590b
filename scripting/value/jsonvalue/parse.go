package jsonvalue

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// SyntaxError says what is wrong with a JSON text, and where.
type SyntaxError struct {
	Line, Column int // from 1; columns count characters
	Reason       string
	IsInexact    bool // the JSON is valid, but has an integer of 2^53 or more, or IsRounded is set
	IsRounded    bool // see the function IsRounded
}

// Error reads "line 1, column 5: reason".
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Reason)
}

// Parse appends the canonical form of a JSON text to dst. Every error is a *SyntaxError.
//
// The text is UTF-8 and may begin with a byte-order mark. A duplicate key in an object is an error,
// and so are tables beyond value.MaxDepth. A member that is null is left out; null in an array
// stays in its place. The caller bounds the length of the text.
func Parse(dst, text []byte) ([]byte, error) { return Limit(0).parse(dst, text, 0) }

// Arguments is Parse for the arguments of a call, an array or an object with their names: each
// argument may be as deep as a value.
func Arguments(dst, text []byte) ([]byte, error) { return Limit(0).Arguments(dst, text) }

func (l Limit) parse(dst, text []byte, depth int) ([]byte, error) {
	p := parser{text: text, limit: l, start: len(dst)}
	return p.parse(dst, depth)
}

func (p *parser) parse(dst []byte, depth int) ([]byte, error) {
	switch text := p.text; {
	case bytes.HasPrefix(text, []byte("\xef\xbb\xbf")):
		p.text = text[3:]
	case bytes.HasPrefix(text, []byte("\xff\xfe")), bytes.HasPrefix(text, []byte("\xfe\xff")):
		return dst, p.fail(0, "the text is UTF-16; send UTF-8")
	}
	return p.all(dst, depth)
}

// all reads the one value of the text.
func (p *parser) all(dst []byte, depth int) ([]byte, error) {
	dst, err := p.value(dst, depth)
	p.peek()
	if err == nil && p.at < len(p.text) {
		err = p.unexpected("the end of the text")
	}
	if err == nil && p.rounded != nil {
		err = p.rounded
	}
	return dst, err
}

// parser reads text[at:].
type parser struct {
	text []byte
	at   int
	buf  []byte // scratch space for strings with escapes

	limit Limit
	start int // the offset of the value in dst

	isExact         bool // see Exact
	takesMaxInteger bool
	isTooDeep       bool // parsing failed at value.MaxDepth

	rounded *SyntaxError // about the first number with too many digits
}

// fail returns an error about the byte at an offset.
func (p *parser) fail(at int, format string, args ...any) error {
	before := p.text[:min(at, len(p.text))]
	start := bytes.LastIndexByte(before, '\n') + 1
	return &SyntaxError{
		Line: bytes.Count(before, []byte("\n")) + 1, Column: utf8.RuneCount(before[start:]) + 1,
		Reason: fmt.Sprintf(format, args...),
	}
}

// unexpected returns an error about the next character, where something else is due.
func (p *parser) unexpected(due string) error {
	if p.at >= len(p.text) {
		return p.fail(p.at, "the text ends where %s is due", due)
	}
	r, _ := utf8.DecodeRune(p.text[p.at:])
	return p.fail(p.at, "%q where %s is due", r, due)
}

// peek skips blanks and returns the next byte, zero at the end.
func (p *parser) peek() byte {
	for ; p.at < len(p.text); p.at++ {
		switch c := p.text[p.at]; c {
		case ' ', '\t', '\r', '\n':
		default:
			return c
		}
	}
	return 0
}

// take skips the byte c, if it is next.
func (p *parser) take(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.at++
	return true
}

func (p *parser) value(dst []byte, depth int) ([]byte, error) {
	if err := p.checkRoom(dst, 1); err != nil {
		return dst, err
	}
	switch c := p.peek(); {
	case c == '"':
		s, err := p.string()
		if err := p.checkRoom(dst, len(s)); err != nil {
			return dst, err
		}
		return value.AppendString(dst, s), err
	case c == '-' || c >= '0' && c <= '9':
		return p.number(dst)
	case c == '[' || c == '{':
		return p.nested(dst, depth)
	case p.word("true"):
		return value.AppendBool(dst, true), nil
	case p.word("false"):
		return value.AppendBool(dst, false), nil
	case p.word("null"):
		return value.AppendNil(dst), nil
	}
	return dst, p.unexpected("a value")
}

// nested reads what begins with [ or {.
func (p *parser) nested(dst []byte, depth int) ([]byte, error) {
	start := p.at
	switch mark := p.mark(); {
	case depth >= value.MaxDepth && (mark == "" || mark == mapMark):
		p.isTooDeep = true
		return dst, p.fail(start, "more than %d tables within each other", value.MaxDepth)
	case mark != "":
		return p.marked(dst, mark, depth)
	case p.text[start] == '[':
		return p.array(dst, depth)
	}
	return p.object(dst, depth)
}

func (p *parser) word(w string) bool {
	if !bytes.HasPrefix(p.text[p.at:], []byte(w)) {
		return false
	}
	p.at += len(w)
	return true
}

// maxHead is the longest head of an array or a map, in bytes. It is written last, as only then its
// length is known.
const maxHead = 5

func (p *parser) array(dst []byte, depth int) (_ []byte, err error) {
	p.at++
	start, n := len(dst), 0
	dst = append(dst, 0)
	for !p.take(']') {
		if n > 0 && !p.take(',') {
			return dst, p.unexpected("a comma or ]")
		}
		if dst, err = p.value(dst, depth+1); err != nil {
			return dst, err
		}
		n++
	}
	var room [maxHead]byte
	return putHead(dst, start, value.AppendArray(room[:0], n)), nil
}

// putHead replaces the byte at start by the head of what follows.
func putHead(dst []byte, start int, head []byte) []byte {
	if more := len(head) - 1; more > 0 {
		dst = append(dst, head[:more]...) // any bytes: this makes room
		copy(dst[start+len(head):], dst[start+1:len(dst)-more])
	}
	copy(dst[start:], head)
	return dst
}

// number reads a number. An integer of 2^53 or more is refused, because its sender may have rounded
// it already.
func (p *parser) number(dst []byte) ([]byte, error) {
	start := p.at
	isNegative := p.word("-")
	digits := p.at
	var n uint64
	for ; p.at < len(p.text) && isDigit(p.text[p.at]); p.at++ {
		n = min(n, math.MaxUint64/16)*10 + uint64(p.text[p.at]-'0')
	}
	switch {
	case p.at == digits:
		return dst, p.unexpected("a digit")
	case p.text[digits] == '0' && p.at > digits+1:
		return dst, p.fail(start, "a number that begins with 0")
	case p.at == len(p.text) || p.text[p.at] != '.' && p.text[p.at]|' ' != 'e':
		if n > value.MaxInteger || n == value.MaxInteger && !p.takesMaxInteger {
			err := p.fail(start, "integer %s: integers are exact below 2^53 only; send it as text",
				clip(p.text[start:p.at]))
			err.(*SyntaxError).IsInexact = true
			return dst, err
		}
		f := float64(n)
		if isNegative {
			f = -f
		}
		return value.AppendNumber(dst, f), nil
	}
	if p.word(".") && !p.digits() {
		return dst, p.unexpected("a digit")
	}
	if p.word("e") || p.word("E") {
		if !p.word("+") {
			p.word("-")
		}
		if !p.digits() {
			return dst, p.unexpected("a digit")
		}
	}
	f, err := strconv.ParseFloat(string(p.text[start:p.at]), 64)
	if err != nil {
		return dst, p.fail(start, "number %s is beyond the range of a double",
			clip(p.text[start:p.at]))
	}
	if text := p.text[start:p.at]; p.isExact && p.rounded == nil && value.HasTooManyDigits(text) {
		p.rounded = p.fail(start, "number %s has more than %d significant digits; send it as text",
			clip(text), value.MaxDigits).(*SyntaxError)
		p.rounded.IsInexact, p.rounded.IsRounded = true, true
	}
	return value.AppendNumber(dst, f), nil
}

// digits skips digits, and reports whether there was one.
func (p *parser) digits() bool {
	start := p.at
	for p.at < len(p.text) && isDigit(p.text[p.at]) {
		p.at++
	}
	return p.at > start
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// clip shortens what a message quotes.
func clip(s []byte) string {
	if len(s) > 40 {
		return string(s[:40]) + "…"
	}
	return string(s)
}
