package plain

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// instead maps characters that word processors and web pages substitute for ASCII to the ASCII
// characters that they replace.
var instead = map[rune]string{
	'“': `"`, '”': `"`, '„': `"`, '‟': `"`, '«': `"`, '»': `"`, '″': `"`,
	'‘': `'`, '’': `'`, '‚': `'`, '‛': `'`, '´': `'`, '′': `'`, '‹': `'`, '›': `'`,
	'‐': "-", '‑': "-", '‒': "-", '–': "-", '—': "-", '−': "-",
	'…': "...", '×': "*", '÷': "/", '≤': "<=", '≥': ">=",
}

// IsQuote reports whether c is a quotation mark outside ASCII, such as “.
func IsQuote(c rune) bool {
	return c > unicode.MaxASCII && (instead[c] == `"` || instead[c] == `'`)
}

// IsDash reports whether c is a dash or a minus sign outside ASCII, such as –.
func IsDash(c rune) bool { return instead[c] == "-" }

// IsBlank reports whether c is a space outside ASCII, such as a no-break space.
func IsBlank(c rune) bool { return c > unicode.MaxASCII && unicode.IsSpace(c) }

// IsInvisible reports whether c has no width, such as a zero-width space, or a byte-order mark
// within a text.
func IsInvisible(c rune) bool {
	return c == 0xad || c == 0x2060 || c == 0xfeff || c >= 0x200b && c <= 0x200f ||
		c >= 0x202a && c <= 0x202e
}

// Describe returns the name of a misplaced character for a message and, if it has a replacement,
// what to write instead: “ (U+201C); write ".
func Describe(c rune) string {
	shown := string(c)
	switch {
	case c == 0x1b:
		return "ESC (U+001B), as in colours copied from a terminal; remove it"
	case c == 0xa0:
		return "a no-break space (U+00A0); write a space"
	case IsBlank(c):
		return fmt.Sprintf("an unusual space (%U); write a space", c)
	case IsInvisible(c), !unicode.IsPrint(c):
		return fmt.Sprintf("an invisible character (%U); remove it", c)
	case c >= 0xff01 && c <= 0xff5e: // full-width forms of ASCII
		return fmt.Sprintf("%s (%U); write %c", shown, c, c-0xff01+'!')
	case instead[c] != "":
		return fmt.Sprintf("%s (%U); write %s", shown, c, instead[c])
	}
	return fmt.Sprintf("%s (%U)", shown, c)
}

// CheckUTF8 returns an error that names the first byte of a line that is not valid UTF-8. It cannot
// be converted, because the code page of the text is unknown.
func CheckUTF8(line string) error {
	for i, c := range line {
		if _, size := utf8.DecodeRuneInString(line[i:]); c == utf8.RuneError && size == 1 {
			return fmt.Errorf("byte %#x behind %q is not UTF-8; save the text as UTF-8", line[i],
				lastWord(line[:i]))
		}
	}
	return nil
}

// lastWord returns the last word of s, truncated to its last 20 bytes. Messages use it to show a
// column of a line.
func lastWord(s string) string {
	s = s[strings.LastIndexByte(s, ' ')+1:]
	for len(s) > 20 {
		_, size := utf8.DecodeRuneInString(s)
		s = s[size:]
	}
	return s
}
