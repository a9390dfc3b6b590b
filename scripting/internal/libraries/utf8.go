package libraries

import (
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxCodePoints is the maximum number of results of utf8.codepoint, as of string.byte.
const maxCodePoints = 8000

func utf81() core.Library {
	price := linear(10, 8)
	return core.Library{
		Functions: map[string]core.LibraryFunction{
			"valid":     function(price, utf8Valid),
			"len":       function(price, utf8Len),
			"sub":       function(price, utf8Sub),
			"char":      function(linear(10, 2), utf8Char),
			"codepoint": function(linear(10, 4), utf8CodePoint),
		},
		Examples: []core.LibraryExample{
			example("valid", "añ€😀"),
			example("valid", "\xed\xa0\x80"),
			example("len", "añ€😀"),
			example("len", "a\xc0\x80"),
			example("sub", "añ€😀", 2, -2),
			example("char", 97, 0x20ac, 0x10ffff),
			example("char", 0xd800),
			example("codepoint", "añ€😀", -1),
			example("codepoint", "añ€😀", 0, 9),
		},
	}
}

func utf8Valid(dst []byte, a *arguments) ([]byte, error) {
	s := a.text()
	if err := a.end(); err != nil {
		return nil, err
	}
	return value.AppendBool(dst, utf8.Valid(s)), nil
}

func utf8Len(dst []byte, a *arguments) ([]byte, error) {
	s := a.validText()
	if err := a.end(); err != nil {
		return nil, err
	}
	return appendInteger(dst, countCharacters(s)), nil
}

func utf8Sub(dst []byte, a *arguments) ([]byte, error) {
	s, i, j := a.validText(), a.integer(), a.optionalInteger(-1)
	if err := a.end(); err != nil {
		return nil, err
	}
	return value.AppendString(dst, characters(s, i, j)), nil
}

func utf8Char(dst []byte, a *arguments) ([]byte, error) {
	var s []byte
	for a.read < a.count && a.err == nil {
		n := a.integer()
		if n < 0 || n > utf8.MaxRune || !utf8.ValidRune(rune(n)) {
			a.fail(malformed("argument %d is %d, which is not the code of a character", a.read, n))
		}
		s = utf8.AppendRune(s, rune(n))
	}
	if err := a.end(); err != nil {
		return nil, err
	}
	return value.AppendString(dst, s), nil
}

func utf8CodePoint(dst []byte, a *arguments) ([]byte, error) {
	s, i := a.validText(), a.optionalInteger(1)
	j := a.optionalInteger(i)
	if err := a.end(); err != nil {
		return nil, err
	}
	s = characters(s, i, j)
	if n := countCharacters(s); n > maxCodePoints {
		return nil, malformed("the range has %d characters, want at most %d", n, maxCodePoints)
	}
	for _, r := range string(s) {
		dst = appendInteger(dst, int64(r))
	}
	return dst, nil
}

// validText reads a string that must be UTF-8.
func (a *arguments) validText() []byte {
	s := a.text()
	if !utf8.Valid(s) {
		a.fail(malformed("argument %d is not valid UTF-8", a.read))
	}
	return s
}

// characters returns the characters i to j of valid UTF-8, by the rules of string.sub.
func characters(s []byte, i, j int64) []byte {
	if i < 0 || j < 0 {
		end := countCharacters(s) + 1
		if i < 0 {
			i += end
		}
		if j < 0 {
			j += end
		}
	}
	i = max(i, 1)
	s = s[prefixSize(s, i-1):]
	return s[:prefixSize(s, j-i+1)]
}

// prefixSize returns the number of bytes of the first n characters of s.
func prefixSize(s []byte, n int64) int {
	for i, c := range s {
		if n -= starts(c); n < 0 {
			return i
		}
	}
	return len(s)
}

func countCharacters(s []byte) (n int64) {
	for _, c := range s {
		n += starts(c)
	}
	return n
}

// starts returns 1 if c begins a character, and 0 if it is 10xxxxxx. It has no branch, so that the
// time for a text does not depend on its mix of characters.
func starts(c byte) int64 { return int64((^c>>7 | c>>6) & 1) }
