// Package quote (not meant for users) escapes untrusted text, such as keys, names and addresses, so
// that it cannot control the reader's terminal or shell. Terminal is for text that is shown, Shell
// for a word of a command that is pasted. The other functions apply Terminal.
package quote

import (
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Terminal returns text as one line that cannot control a terminal. Control characters, line
// separators and bidirectional marks become \n, \r, \t or \u001b, as in JSON, and bytes that are
// not UTF-8 become \xff. Everything else is unchanged, backslashes too, so a second call has no
// effect.
func Terminal(text string) string {
	var b strings.Builder
	done := 0
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		if escape := escapeOf(r, text[i:i+size]); escape != "" {
			b.WriteString(text[done:i])
			b.WriteString(escape)
			done = i + size
		}
		i += size
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// escapeOf returns the replacement of a character with this encoding, or "" if it is harmless.
func escapeOf(r rune, encoded string) string {
	switch {
	case r >= ' ' && r <= '~':
		return ""
	case r == '\n':
		return `\n`
	case r == '\r':
		return `\r`
	case r == '\t':
		return `\t`
	case r == utf8.RuneError && len(encoded) == 1:
		return fmt.Sprintf(`\x%02x`, encoded[0])
	case unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control):
		return fmt.Sprintf(`\u%04x`, r)
	}
	return ""
}

// Lines is Terminal for a text of several lines: it keeps tabs and the ends of lines.
func Lines(text string) string {
	var b strings.Builder
	for text = strings.ReplaceAll(text, "\r\n", "\n"); ; {
		end := strings.IndexAny(text, "\n\t")
		if end < 0 {
			return b.String() + Terminal(text)
		}
		b.WriteString(Terminal(text[:end]))
		b.WriteByte(text[end])
		text = text[end+1:]
	}
}

// Sprintf is fmt.Sprintf with Terminal applied to each formatted argument, so that only the format
// makes lines and columns. It does not support %T and %p.
func Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers
	}
	escaped := make([]any, len(args))
	for i, arg := range args {
		escaped[i] = arg
		if reflect.TypeOf(arg) != reflect.TypeFor[int]() { // it may be a width
			escaped[i] = argument{arg}
		}
	}
	return fmt.Sprintf(format, escaped...)
}

// Fprintf writes the result of Sprintf to w.
func Fprintf(w io.Writer, format string, args ...any) (int, error) {
	return io.WriteString(w, Sprintf(format, args...))
}

// argument is an argument of Sprintf.
type argument struct{ value any }

// Format implements fmt.Formatter.
func (a argument) Format(s fmt.State, verb rune) {
	text := fmt.Sprintf(fmt.FormatString(s, verb), a.value)
	_, _ = io.WriteString(s, Terminal(text)) // the buffer of package fmt does not fail
}

// Shell returns a word that a POSIX shell reads as text. It is unchanged if it needs no quotes. If
// Terminal would change it, it has the form $'…', which a shell without that form reads as other
// text, but never as a command.
func Shell(text string) string {
	switch {
	case text != "" && text[0] != '=' && strings.Trim(text, plain) == "": // zsh expands =name
		return text
	case Terminal(text) == text:
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(text) {
		if c == ' ' || strings.IndexByte(plain, c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, `\%03o`, c)
		}
	}
	return "$'" + b.String() + "'"
}

// Path is Shell for the path of a file. It keeps a program from mistaking the path for a flag.
func Path(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return Shell(path)
}

// plain are the characters that need no quotes in a shell.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._/:,=@+"
