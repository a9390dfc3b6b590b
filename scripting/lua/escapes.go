package lua

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxEscapes is the number of errors that CheckEscapes returns for a file.
const maxEscapes = 20

// CheckEscapes returns a *SyntaxError, joined by errors.Join, for each escape in the quoted strings
// of a file that is above 255 or belongs to a later version of Lua. See Rules.StrictEscapes.
func CheckEscapes(file File) error {
	return checkEscapes(file.Name, string(withoutShebang(file.Text)), laterEscape)
}

// checkEscapes passes the text after each backslash to judge, which returns an error message or an
// empty string.
func checkEscapes(name, text string, judge func(rest string) string) error {
	var problems []error
	var quote byte // that of the current string; zero: outside
	for i := 0; i < len(text) && len(problems) < maxEscapes; i++ {
		switch c := text[i]; {
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && (c == '-' || c == '['):
			i += max(0, verbatim(text[i:])-1)
		case c == quote:
			quote = 0
		case quote != 0 && c == '\\':
			if why := judge(text[i+1:]); why != "" {
				problems = append(problems, &SyntaxError{name, lineAfter(text[:i]), why})
			}
			i++
		}
	}
	return errors.Join(problems...)
}

// verbatim returns the length of the comment or long string with which a text begins, or zero.
func verbatim(text string) int {
	rest, isComment := strings.CutPrefix(text, "--")
	end := 0
	inner, isOpen := strings.CutPrefix(rest, "[")
	body := strings.TrimLeft(inner, "=")
	switch {
	case isOpen && strings.HasPrefix(body, "["):
		closing := "]" + inner[:len(inner)-len(body)] + "]"
		_, after, _ := strings.Cut(body, closing)
		return len(text) - len(after)
	case isComment:
		if end = strings.IndexAny(text, "\r\n"); end < 0 {
			end = len(text)
		}
	}
	return end
}

// lineAfter returns the number of the line in which a text ends.
func lineAfter(text string) int {
	return 1 + strings.Count(text, "\n") + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}

// largeEscape judges an escape as Lua 5.1 does.
func largeEscape(rest string) string {
	digits := leading(rest, "0123456789", 3)
	if n, _ := strconv.Atoi(digits); n > 255 {
		return fmt.Sprintf(`the escape \%s is above 255; write a character as itself or as its bytes `+
			`of UTF-8, or \0%s for byte %[2]s before a digit`, digits, digits[:2])
	}
	return ""
}

// laterEscape is largeEscape that also refuses the escapes of Lua 5.2 and 5.3.
func laterEscape(rest string) string {
	const hex = "0123456789abcdefABCDEF"
	switch {
	case strings.HasPrefix(rest, "z"):
		return `Lua 5.1 has no escape \z; end the string, and join the next one with ..`
	case strings.HasPrefix(rest, "x"):
		digits := leading(rest[1:], hex, 2)
		if n, err := strconv.ParseUint(digits, 16, 8); err == nil {
			return fmt.Sprintf(`Lua 5.1 has no escape \x%s; write \%03d`, digits, n)
		}
	case strings.HasPrefix(rest, "u{"):
		digits := leading(rest[2:], hex, 8)
		return unicodeEscape("{"+digits+"}", digits)
	case strings.HasPrefix(rest, "u") && len(leading(rest[1:], hex, 4)) == 4: // as in JSON
		return unicodeEscape(rest[1:5], rest[1:5])
	}
	return largeEscape(rest)
}

// unicodeEscape returns the message for \u and what is written behind it, which has these digits.
func unicodeEscape(written, digits string) string {
	instead := ""
	if n, err := strconv.ParseInt(digits, 16, 32); err == nil && utf8.ValidRune(rune(n)) {
		instead = ", or "
		for _, b := range utf8.AppendRune(nil, rune(n)) {
			instead += fmt.Sprintf(`\%03d`, b)
		}
	}
	return fmt.Sprintf(`Lua 5.1 has no escape \u%s; write the character itself%s`, written, instead)
}

// leading returns up to most of the letters with which a text begins.
func leading(text, letters string, most int) string {
	text = text[:min(len(text), most)]
	return text[:len(text)-len(strings.TrimLeft(text, letters))]
}
