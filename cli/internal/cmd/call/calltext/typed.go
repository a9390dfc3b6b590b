package calltext

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// ErrCharacter is returned by Parse for a line with an invalid character, which the message names.
var ErrCharacter = errors.New("cannot be read")

// typed returns a line that package json accepts. Outside of strings, it replaces Unicode spaces by
// spaces and removes invisible characters.
func typed(line []byte) ([]byte, error) {
	text := string(line)
	if err := plain.CheckUTF8(text); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCharacter, err)
	}
	var b strings.Builder
	inString, escaped := false, false
	for _, c := range text {
		switch {
		case escaped:
			escaped = false
		case c == '"':
			inString = !inString
		case inString:
			escaped = c == '\\'
		case plain.IsBlank(c):
			c = ' '
		case plain.IsInvisible(c):
			continue
		case c > unicode.MaxASCII, c == 0x1b:
			return nil, fmt.Errorf("%w: %s", ErrCharacter, plain.Describe(c))
		}
		b.WriteRune(c)
	}
	return []byte(b.String()), nil
}
