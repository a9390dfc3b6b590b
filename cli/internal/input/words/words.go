// Package words splits lines into words, with the quotes and backslashes of a shell.
package words

import (
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// MaxCallText bounds the text of one call, as a line of words or as JSON, in bytes. It admits the
// largest call even if each byte is written as an escape, such as \u0000. So it only rejects input
// that cannot be a call, and the limits that a user meets are those of the cluster.
const MaxCallText = 6 * scripting.MaxLargeCall

// Split splits a line into words. A line that begins with # has none. Errors are exit.ErrUsage.
func Split(line string) ([]string, error) {
	if strings.HasPrefix(strings.TrimLeft(line, " \t"), "#") {
		return nil, nil
	}
	if err := plain.CheckUTF8(line); err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	var words []string
	var word strings.Builder
	var quote rune // the open quote; zero: none
	inWord, escaped := false, false
	for _, r := range line {
		switch {
		case escaped:
			if quote != 0 && !strings.ContainsRune("\"\\$`", r) { // as in "C:\tmp"
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			inWord, quote = true, r
		case r == ' ' || r == '\t' || r == '\r':
			if inWord {
				words = append(words, word.String())
				word.Reset()
				inWord = false
			}
		case r == 0xfeff: // the byte-order mark of a file that was appended to another
		case isStray(r, inWord):
			return nil, exit.Usagef("%s, or put the word in quotes", plain.Describe(r))
		default:
			inWord = true
			word.WriteRune(r)
		}
	}
	switch {
	case escaped:
		return nil, exit.Usagef("a backslash at the end of the line")
	case quote != 0:
		return nil, exit.Usagef("missing closing quote %c", quote)
	case inWord:
		words = append(words, word.String())
	}
	return words, nil
}

// isStray reports whether a character outside of quotes is probably a mistake: it looks like a
// space, is invisible, or looks like a quote at the beginning of a word.
func isStray(r rune, inWord bool) bool {
	return plain.IsBlank(r) || plain.IsQuote(r) && !inWord || unicode.IsControl(r) ||
		plain.IsInvisible(r) && !unicode.Is(unicode.Join_Control, r)
}
