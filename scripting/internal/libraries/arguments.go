package libraries

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxQuoted is the number of bytes of an argument that a message shows.
const maxQuoted = 40

var errEncoding = errors.New("the arguments are not an encoded array")

// arguments reads the arguments of a call from left to right. After the first error it reads no
// more, so refusing a large table takes constant time. A function reads all its arguments, and uses
// them only if end returns nil.
type arguments struct {
	r     value.Reader
	count int // arguments of the call
	read  int // arguments that have been read, including missing ones
	err   error
}

func newArguments(src []byte) *arguments {
	a := &arguments{r: value.NewReader(src)}
	head := a.token()
	if head.Kind != value.Array {
		a.fail(errEncoding)
	}
	a.count = head.Len
	return a
}

// end returns the first error, or an error if arguments are left.
func (a *arguments) end() error {
	if a.err == nil && a.count > a.read {
		return countError{fmt.Errorf("got %d arguments, want at most %d", a.count, a.read), a.read}
	}
	return a.err
}

// fail records err, which may be nil, for the argument that was read last, unless there is an
// earlier error.
func (a *arguments) fail(err error) {
	if a.err == nil {
		a.err = inArgument(a.read, err)
	}
}

// token reads the next token. After an error it returns nil.
func (a *arguments) token() value.Token {
	if a.err != nil {
		return value.Token{}
	}
	t, err := a.r.Next()
	if err != nil {
		a.fail(errEncoding)
	}
	return t
}

// next reads the first token of the next argument. A missing argument is nil.
func (a *arguments) next() value.Token {
	if a.read++; a.read > a.count {
		return value.Token{}
	}
	return a.token()
}

// expect checks the type of the argument that was read last.
func (a *arguments) expect(t value.Token, kind value.Kind) value.Token {
	if t.Kind != kind {
		a.wrongType(t, "a "+kind.String())
	}
	return t
}

func (a *arguments) wrongType(t value.Token, want string) {
	if a.err == nil {
		a.err = fmt.Errorf("argument %d is %s, want %s", a.read, typeOf(t), want)
	}
}

// text reads a string.
func (a *arguments) text() []byte { return a.expect(a.next(), value.String).Bytes }

// integer reads a number that must be an integer.
func (a *arguments) integer() int64 { return a.asInteger(a.next()) }

// optionalInteger is integer, but returns otherwise for nil.
func (a *arguments) optionalInteger(otherwise int64) int64 {
	if t := a.next(); t.Kind != value.Nil {
		return a.asInteger(t)
	}
	return otherwise
}

func (a *arguments) asInteger(t value.Token) int64 {
	n, ok := value.Integer(a.expect(t, value.Number).Number)
	if !ok {
		a.fail(malformed("argument %d is not an integer within 2^53", a.read))
	}
	return n
}

// asChoice returns the index of the string t in names, or 0 after an error.
func (a *arguments) asChoice(t value.Token, what string, names []string) int {
	for i, name := range names {
		if string(t.Bytes) == name {
			return i
		}
	}
	a.expect(t, value.String)
	if a.err == nil {
		a.err = choiceError{fmt.Errorf("unknown %s %s, want one of %s", what, quote(t.Bytes),
			strings.Join(names, ", ")), Choice{What: what, Names: names}}
	}
	return 0
}

// record reads the head of a table with names as keys, and returns the number of its fields.
func (a *arguments) record() int {
	t := a.next()
	if t.Kind == value.Array && t.Len > 0 {
		a.fail(fmt.Errorf("argument %d is a list, want a table with names as keys", a.read))
	} else if t.Kind != value.Array {
		a.expect(t, value.Map)
	}
	return t.Len
}

// integers reads a table with some of names as keys, and stores the integer of names[i] in dst[i].
func (a *arguments) integers(dst []int64, names []string) {
	for n := a.record(); n > 0 && a.err == nil; n-- {
		key := a.token()
		if key.Kind != value.String {
			a.fail(fmt.Errorf("argument %d has a key that is not a string", a.read))
		}
		i, t, ok := a.asChoice(key, "field", names), a.token(), false
		if t.Kind != value.Number {
			a.fail(fmt.Errorf("field %s is %s, want a number", names[i], typeOf(t)))
		} else if dst[i], ok = value.Integer(t.Number); !ok {
			a.fail(malformed("field %s is not an integer within 2^53", names[i]))
		}
	}
}

func typeOf(t value.Token) string {
	if t.Kind == value.Nil {
		return "nil"
	}
	return "a " + t.Kind.String()
}

// malformed returns an error for an argument that has the right type but invalid contents.
func malformed(format string, args ...any) error {
	return core.MalformedError(fmt.Sprintf(format, args...))
}

// quote returns the beginning of s as a Lua string in ASCII. It does not use strconv.Quote, whose
// result depends on the version of Unicode.
func quote(s []byte) string {
	dst := []byte{'"'}
	for _, c := range s[:min(len(s), maxQuoted)] {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c < ' ' || c > '~':
			dst = appendPadded(append(dst, '\\'), int64(c), 3)
		default:
			dst = append(dst, c)
		}
	}
	if len(s) > maxQuoted {
		return string(dst) + `"...`
	}
	return string(dst) + `"`
}

// appendPadded appends n >= 0 with at least width digits.
func appendPadded(dst []byte, n int64, width int) []byte {
	var buf [20]byte
	digits := strconv.AppendInt(buf[:0], n, 10)
	for range width - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}

func appendInteger(dst []byte, n int64) []byte { return value.AppendNumber(dst, float64(n)) }
