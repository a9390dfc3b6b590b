package configfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// isBlank reports whether c is a space of any kind, or invisible.
func isBlank(c rune) bool { return unicode.IsSpace(c) || plain.IsInvisible(c) }

// checkTyped returns an error for a typographic quotation mark or dash, as word processors write
// for those of the keyboard, and for a byte that is not UTF-8.
func checkTyped(text string) error {
	for _, c := range text {
		if plain.IsQuote(c) || plain.IsDash(c) {
			return fmt.Errorf("there is the typographic character %s, or put a value that needs it in "+
				"straight quotes", plain.Describe(c))
		}
	}
	return plain.CheckUTF8(text)
}

// spelled returns the name of a section or key in lower case, without quotation marks, blanks and
// the hyphens before the name of a flag.
func spelled(name string) (string, error) {
	bare := strings.NewReplacer(`"`, "", "'", "").Replace(strings.Map(visible, name))
	return strings.TrimLeft(trim(strings.ToLower(bare)), "-"), checkTyped(trim(name))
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

// firstWord returns the text before the first blank. In a line that lacks its =, the rest is the
// value, which may be a secret.
func firstWord(text string) string {
	if at := strings.IndexFunc(text, isBlank); at >= 0 {
		return text[:at]
	}
	return text
}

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

// parseValue returns the value in the text after a key. In quotation marks, all characters stand
// for themselves, and two marks for one.
func parseValue(text string) (string, error) {
	if text = trim(text); text == "" || text[0] != '"' && text[0] != '\'' {
		value := withoutComment(text)
		return strings.Map(visible, value), checkTyped(value)
	}
	mark, rest, value := text[:1], text, ""
	for strings.HasPrefix(rest, mark) {
		part, after, isClosed := strings.Cut(rest[1:], mark)
		if !isClosed {
			return "", fmt.Errorf("the quotation mark %s is not closed", mark)
		}
		value, rest = value+mark+part, after
	}
	if withoutComment(rest) != "" {
		return "", errors.New("there is text after the closing quotation mark")
	}
	return value[1:], plain.CheckUTF8(value[1:])
}

// Quote returns a value without line breaks as it is written in a file, in quotation marks if it
// needs them.
func Quote(value string) string {
	if got, err := parseValue(value); err == nil && got == value && value != "" {
		return value
	}
	return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
}
