package wording

import (
	"regexp"
	"strings"
)

// maxDepth is the deepest nesting in the value of an added field.
const maxDepth = 8

// anyString matches a string of JSON.
const anyString = `"(?:[^"\\]|\\.)*"`

var (
	// opening matches the start of a line of JSON.
	opening = regexp.MustCompile(`^ *[\[{"]`)
	// named matches the name of a field.
	named = regexp.MustCompile(`"\w+":`)
	// token matches a string, which a pattern need not end, with the colon of a name; or one part.
	token = regexp.MustCompile(`"((?:[^"\\]|\\.)*)("?)(:?)|.`)
	// intoMessage matches a .* that has led into a string, because text follows it.
	intoMessage = regexp.MustCompile(`^` + anything + `[^"]*[A-Za-z]`)
)

func (l line) isJSON() bool {
	isPieceWithField := !l.atStart && named.MatchString(l.shape)
	return opening.MatchString(l.shape) || isPieceWithField
}

// openJSON returns the expression of a line of JSON with room for further fields, and with any
// string in the place of wording. It also reports whether that reaches the end of the line.
func (l line) openJSON() (text string, atEnd bool) {
	added, field := anyField(), ""
	for _, at := range token.FindAllStringSubmatchIndex(l.shape, -1) {
		lo, hi := at[0], at[1]
		isString, part := at[2] >= 0, l.text(lo, hi)
		switch {
		case isString && at[7] > at[6]: // a name
			field = l.shape[at[2]:at[3]]
			part = `(?:` + added + `,)*` + part
		case isString && IsString(field, l.shape[at[2]:at[3]]):
			part = anyString
			if at[5] == at[4] { // the pattern ends within it
				return text + part, false
			}
		case l.shape[lo] == '}' && !strings.HasSuffix(l.shape[:lo], "{"):
			part = `(?:,` + added + `)*` + part
		case intoMessage.MatchString(l.shape[lo:]):
			return text, false
		}
		text += part
	}
	return text + ",?", l.atEnd // in indented JSON, an added field brings a comma
}

// anyField returns an expression for a name and its value.
func anyField() string {
	nested := ""
	for range maxDepth {
		nested = `|[\[{](?:` + anyString + `|[^"\[\]{}]` + nested + `)*[\]}]`
	}
	return anyString + `: ?(?:` + anyString + `|[\w.+-]+` + nested + `)`
}
