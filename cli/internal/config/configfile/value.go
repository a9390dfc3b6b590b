package configfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// isBlank reports whether c is a space of any kind, or invisible.
func isBlank(c rune) bool { return unicode.IsSpace(c) || plain.IsInvisible(c) }

// keyboardQuote returns the quotation mark of the keyboard that c is or stands for, or zero.
func keyboardQuote(c rune) rune {
	switch {
	case c == '"' || strings.ContainsRune("“”„‟«»″", c):
		return '"'
	case c == '\'' || plain.IsQuote(c):
		return '\''
	}
	return 0
}

// spelled returns the name of a section or key in lower case, without quotation marks, blanks and
// the hyphens before the name of a flag.
func spelled(name string) string {
	name = strings.Map(func(c rune) rune {
		switch {
		case keyboardQuote(c) != 0:
			return -1
		case unicode.Is(unicode.Pd, c): // word processors turn hyphens into dashes
			return '-'
		}
		return visible(unicode.ToLower(c))
	}, name)
	return strings.TrimLeft(trim(name), "-")
}

// hyphened returns a name with hyphens for underscores.
func hyphened(name string) string { return strings.ReplaceAll(name, "_", "-") }

// visible returns c, or -1 if it is invisible and no part of a word.
func visible(c rune) rune {
	const joiners = "\u200c\u200d" // of emoji, and of letters in Persian and Hindi
	if plain.IsInvisible(c) && !strings.ContainsRune(joiners, c) {
		return -1
	}
	return c
}

func trim(text string) string { return strings.TrimFunc(text, isBlank) }

// withoutComment returns the text before a comment: a # or ; that begins the text or follows a
// blank. A semicolon at the end, as in other languages, is an empty comment.
func withoutComment(text string) string {
	text = trim(text)
	after := ' '
	for i, c := range text {
		if (c == '#' || c == ';') && isBlank(after) || c == ';' && i == len(text)-1 {
			return trim(text[:i])
		}
		after = c
	}
	return text
}

// parseValue returns the value in the text after a key. In quotation marks, of the keyboard or
// typographic, all characters stand for themselves, and two marks for one.
func parseValue(text string) (string, error) {
	text = trim(text)
	first, size := utf8.DecodeRuneInString(text)
	mark := keyboardQuote(first)
	if mark == 0 {
		value := withoutComment(text)
		return strings.Map(visible, value), plain.CheckUTF8(value)
	}
	var value strings.Builder
	for rest := text[size:]; ; {
		end := strings.IndexFunc(rest, func(c rune) bool { return keyboardQuote(c) == mark })
		if end < 0 {
			return "", fmt.Errorf("the quotation mark %c is not closed", first)
		}
		value.WriteString(rest[:end])
		closing, size := utf8.DecodeRuneInString(rest[end:])
		rest = rest[end+size:]
		if again, size := utf8.DecodeRuneInString(rest); again == closing {
			value.WriteRune(again)
			rest = rest[size:]
			continue
		}
		if withoutComment(rest) != "" {
			return "", errors.New("there is text after the closing quotation mark")
		}
		return value.String(), plain.CheckUTF8(value.String())
	}
}

// Quote returns a value without line breaks as it is written in a file, in quotation marks if it
// needs them.
func Quote(value string) string {
	if got, err := parseValue(value); err == nil && got == value && value != "" {
		return value
	}
	var quoted strings.Builder
	for _, c := range value {
		quoted.WriteRune(c)
		if keyboardQuote(c) == '"' {
			quoted.WriteRune(c)
		}
	}
	return `"` + quoted.String() + `"`
}
