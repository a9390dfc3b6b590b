package bundle

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// Typed returns a script that was read from a file as compilers take it. A first line that begins
// with # becomes a comment, as in lua itself. Outside of strings and comments, spaces that are none
// of ASCII become spaces, and characters that cannot be seen are dropped. A script that compiles
// anyway stays as it is, byte by byte.
func Typed(text []byte) []byte {
	if bytes.HasPrefix(text, []byte("#")) {
		text = append([]byte("--"), text...)
	}
	if !bytes.ContainsFunc(text, isTyped) || bytes.HasPrefix(text, []byte(Magic)) {
		return text
	}
	clean := make([]byte, 0, len(text))
	for i := 0; i < len(text); {
		if end := quoted(text, i); end > i {
			clean, i = append(clean, text[i:end]...), end
			continue
		}
		c, size := utf8.DecodeRune(text[i:])
		switch {
		case plain.IsBlank(c):
			clean = append(clean, ' ')
		case !plain.IsInvisible(c):
			clean = append(clean, text[i:i+size]...)
		}
		i += size
	}
	return clean
}

func isTyped(c rune) bool { return plain.IsBlank(c) || plain.IsInvisible(c) }

// quoted returns where the comment or string ends that begins at i; i, if none does.
func quoted(text []byte, i int) int {
	switch c := text[i]; {
	case bytes.HasPrefix(text[i:], []byte("--")):
		if end := longEnd(text, i+2); end > 0 {
			return end
		}
		if n := bytes.IndexAny(text[i:], "\r\n"); n >= 0 {
			return i + n
		}
		return len(text)
	case c == '[':
		return max(i, longEnd(text, i))
	case c == '"' || c == '\'':
		for j := i + 1; j < len(text); j++ {
			switch text[j] {
			case '\\':
				j++
			case c, '\n':
				return j + 1
			}
		}
		return len(text)
	}
	return i
}

// longEnd returns where [[…]] or [==[…]==] ends that begins at i; zero: none does.
func longEnd(text []byte, i int) int {
	if i >= len(text) || text[i] != '[' {
		return 0
	}
	level := 0
	for i+1+level < len(text) && text[i+1+level] == '=' {
		level++
	}
	inside := i + 2 + level
	if inside > len(text) || text[inside-1] != '[' {
		return 0
	}
	end := "]" + strings.Repeat("=", level) + "]"
	if n := bytes.Index(text[inside:], []byte(end)); n >= 0 {
		return inside + n + len(end)
	}
	return len(text)
}

// Explain returns the error of a compiler for people who have the script before them: where it is
// a character that Lua does not know, it names that and what to write instead. It is not for errors
// that are replicated, which have to read alike in all versions.
func Explain(file string, text []byte, err error) error {
	problems := slices.Clone(Problems(err))
	files, _ := Unbundle(text)
	for i, p := range problems {
		if !isInvalidToken(p) {
			continue
		}
		for n, f := range files {
			if n > 0 && p.File != f.Module+".lua" || n == 0 && p.File != file {
				continue
			}
			if line, what := stranger(f.Text); what != "" {
				problems[i] = &ScriptError{File: p.File, Line: line, Message: "Lua does not know " + what}
			}
		}
	}
	if len(problems) == 0 {
		return err
	}
	return Join(problems)
}

// stranger finds and describes the first character outside of strings and comments that is not
// ASCII or is a control character; empty: there is none.
func stranger(text []byte) (line int, what string) {
	for i := 0; i < len(text); {
		if end := quoted(text, i); end > i {
			i = end
			continue
		}
		c, size := utf8.DecodeRune(text[i:])
		if c > unicode.MaxASCII || unicode.IsControl(c) && !unicode.IsSpace(c) {
			what = plain.Describe(c)
			if c == utf8.RuneError && size == 1 {
				what = fmt.Sprintf("byte %#x, which is not UTF-8; save the file as UTF-8", text[i])
			}
			return 1 + lineEnds(text[:i]), what
		}
		i += size
	}
	return 0, ""
}

// lineEnds counts line feeds, carriage returns and pairs of them.
func lineEnds(text []byte) int {
	count := func(end string) int { return bytes.Count(text, []byte(end)) }
	return count("\n") + count("\r") - count("\r\n")
}
