package lua

import (
	"bytes"
	"regexp"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// mistakes are constructs of other languages that Lua does not have: the token at which the parser
// fails, or empty for any token; a pattern for the line; and what to write instead.
var mistakes = []struct {
	token  string
	line   func() *regexp.Regexp
	advice string
}{
	{"+", quote.Pattern(`\+\+|\+=`), "Lua has no ++ and +=; write x = x + 1"},
	{"", quote.Pattern(`[-*/%.]=[^=]`), "Lua has no assignment like -=; write x = x - 1"},
	{"&", quote.Pattern(`&&`), "write 'and'"},
	{"|", quote.Pattern(`\|\|`), "write 'or'"},
	{"?", quote.Pattern(`\?.*:`), "write 'condition and x or y'"},
	{"/", quote.Pattern(`//|/\*`), "a comment begins with --; x // y is math.floor(x / y)"},
	{"=", quote.Pattern(`\b(if|while|until|elseif)\b`), "a comparison is written =="},
	{"", quote.Pattern(`^\s*(var|let|const)\s`), "a variable is declared with 'local'"},
	{"", quote.Pattern(`\bcontinue\b`), "Lua 5.1 has no 'continue'; put the rest into an if"},
	{"", quote.Pattern(`^\s*(if|while|for|function)\b.*\{\s*(return.*|)$`),
		"a block ends with 'end', and has no braces"},
}

// elseIf matches "else if". It begins a nested if, which needs its own end.
var elseIf = quote.Pattern(`\belse\s+if\b`)

// mistakeHint returns a semicolon and advice if a syntax error looks like one of the mistakes, or
// an empty string.
func mistakeHint(source []byte, line int, token string) string {
	lines := bytes.SplitN(source, []byte("\n"), line+1)
	if line > 0 && line <= len(lines) {
		text := lines[line-1]
		for _, s := range mistakes {
			if (s.token == "" || s.token == token) && s.line().Match(text[:min(len(text), 200)]) {
				return hint(s.advice)
			}
		}
	}
	if (token == "" || token == "}" || token == ")") && elseIf().Match(source) {
		return hint("'else if' needs an 'end' of its own; 'elseif' does not")
	}
	return ""
}
