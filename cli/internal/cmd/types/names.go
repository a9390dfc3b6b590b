package types

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/definitions"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// width is the number of columns after which a signature has a line for each parameter.
const width = 100

var (
	identifier = quote.Pattern(`^[A-Za-z_]\w*$`)
	word       = quote.Pattern(`[A-Za-z0-9]+`)
	hump       = quote.Pattern(`([a-z0-9])([A-Z])`)
	acronym    = quote.Pattern(`([A-Z])([A-Z][a-z])`)
)

// direction says who makes a value. An argument has a wider type than a result.
type direction uint8

const (
	result direction = iota
	argument
)

// scope has the names that are taken in a module, a class or a function.
type scope map[string]bool

// newScope returns a scope in which the words of a text are taken.
func newScope(reserved string) scope {
	s := scope{}
	for name := range strings.FieldsSeq(reserved) {
		s[name] = true
	}
	return s
}

// take returns a name, with as many underscores after it as make it a new one.
func (s scope) take(name string) string {
	for s[name] {
		name += "_"
	}
	s[name] = true
	return name
}

// takeAll converts and takes names. Those that the conversion does not change come first, so that
// get_user and getUser each keep their name in the language whose style they have.
func (s scope) takeAll(names []string, convert func(string) string) []string {
	taken := make([]string, len(names))
	for i, name := range names {
		if convert(name) == name && !s[name] {
			taken[i] = s.take(name)
		}
	}
	for i, name := range names {
		if taken[i] == "" {
			taken[i] = s.take(convert(name))
		}
	}
	return taken
}

// takeTypes returns the converted name of each class and alias.
func (s scope) takeTypes(named []*valuetype.Type) map[string]string {
	var names []string
	for _, t := range named {
		names = append(names, t.Shape().Name)
	}
	converted := map[string]string{}
	for i, name := range s.takeAll(names, pascalCase) {
		converted[names[i]] = name
	}
	return converted
}

// takeMethods returns the name of the method that calls each function, of the one that follows it
// if it is a query, and of the one that goes through its pages if it has any. A query with the name
// of a command gets the prefix query.
func (s scope) takeMethods(
	functions []definitions.Function, convert func(string) string,
) (calls, follows, pages []string) {
	isCommand := map[string]bool{}
	for _, f := range functions { // the commands come first
		name := f.Name
		if !f.IsQuery {
			isCommand[name] = true
		} else if isCommand[name] {
			name = "query_" + name
		}
		calls = append(calls, name)
	}
	calls, follows = s.takeAll(calls, convert), make([]string, len(functions))
	for i, f := range functions {
		if f.IsQuery {
			follows[i] = s.take(convert("follow_" + f.Name))
		}
	}
	pages = make([]string, len(functions))
	for i, f := range functions {
		if hasPages(f) {
			pages[i] = s.take(convert("pages_" + f.Name))
		}
	}
	return calls, follows, pages
}

// hasPages reports whether a function is a query that takes the cursor of its result as after, as
// one with the result tidelock.Page does.
func hasPages(f definitions.Function) bool {
	parts := slices.DeleteFunc(f.Returns.Resolved(), func(t *valuetype.Type) bool {
		return t.Shape().Basic == "nil"
	})
	isCursor := func(f valuetype.Field) bool { return f.Name == "cursor" && f.Type.IsOptional() }
	return f.IsQuery && !isPositional(f) && slices.Contains(f.Parameters, "after") &&
		len(parts) == 1 && slices.ContainsFunc(parts[0].Shape().Fields, isCursor)
}

// wordsOf splits a name at everything but letters and digits. The first word begins with a letter.
func wordsOf(name string) []string {
	words := word().FindAllString(name, -1)
	if len(words) == 0 || words[0][0] <= '9' {
		return append([]string{"n"}, words...)
	}
	return words
}

func pascalCase(name string) (converted string) {
	for _, w := range wordsOf(name) {
		converted += strings.ToUpper(w[:1]) + w[1:]
	}
	return converted
}

func camelCase(name string) string {
	name = pascalCase(name)
	first, _, _ := strings.Cut(snakeCase(name), "_")
	return first + name[len(first):]
}

func snakeCase(name string) string {
	name = hump().ReplaceAllString(acronym().ReplaceAllString(name, "${1}_$2"), "${1}_$2")
	return strings.ToLower(strings.Join(wordsOf(name), "_"))
}

// isPositional reports whether the arguments of a function cannot be sent by name.
func isPositional(f definitions.Function) bool {
	return isVariadic(f) || len(distinct(f.Parameters)) < len(f.Parameters)
}

func isVariadic(f definitions.Function) bool { return f.IsVariadic || f.Parameters == nil }

// required returns the number of parameters up to the last one that is not optional.
func required(f definitions.Function) int {
	n := len(f.Types)
	for n > 0 && f.Types[n-1].IsOptional() {
		n--
	}
	return n
}

// keysOf reports which keys a dictionary can have.
func keysOf(key *valuetype.Type) (hasStrings, hasIntegers bool) {
	for _, t := range key.Resolved() {
		s := t.Shape()
		isInteger := s.Basic == "integer" || s.Basic == "number" || s.Constant != ""
		hasIntegers = hasIntegers || isInteger || s.Basic == "any"
		hasStrings = hasStrings || !isInteger && s.Basic != "nil"
	}
	return hasStrings || !hasIntegers, hasIntegers
}

// hasOnlyLiterals reports whether a type is a choice of strings.
func hasOnlyLiterals(t *valuetype.Type) bool {
	return !slices.ContainsFunc(t.Resolved(), func(part *valuetype.Type) bool {
		return part.Shape().Literal == nil
	})
}

// parameterDoc returns the comment of parameter i with its default.
func parameterDoc(f definitions.Function, i int) string {
	a := f.Annotation(i)
	if a.Default == "" {
		return a.Doc
	}
	return strings.TrimSpace(a.Doc + " (default " + a.Default + ")")
}

// linesOf returns the lines of some paragraphs, without characters that could end a line or hide
// text in a source file.
func linesOf(paragraphs ...string) []string {
	text := strings.Join(slices.DeleteFunc(paragraphs, func(p string) bool { return p == "" }), "\n\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(strings.Map(func(r rune) rune {
		if r != '\n' && (unicode.In(r, unicode.Cc, unicode.Bidi_Control) || unicode.IsSpace(r)) {
			return ' '
		}
		return r
	}, text), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return lines
}

// quoted returns a string literal of both languages.
func quoted(text string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(text) // a string always has an encoding
	return strings.TrimSpace(b.String())
}

// wrapped returns an indented line with a list between two texts or, if that is too long, a line
// for each item.
func wrapped(indent, step, before string, items []string, after string) string {
	line := indent + before + strings.Join(items, ", ") + after
	if len(items) == 0 || len(line) <= width && !strings.Contains(line, "\n") {
		return line + "\n"
	}
	inner := "\n" + indent + step
	text := strings.ReplaceAll(strings.Join(items, ",\n"), "\n", inner)
	return indent + before + inner + text + ",\n" + indent + after + "\n"
}

// distinct removes later copies from a list.
func distinct(list []string) (kept []string) {
	for _, item := range list {
		if !slices.Contains(kept, item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// className returns the name of the class that wraps a script.
func className(s definitions.Script) string { return pascalCase(s.Name + "_client") }
