// Package comments reads the documentation of a script from its text: the comment at the top, the
// comments above functions with their annotations, and the defaults of parameters.
// docs/reference/lua.md describes the syntax. Of what it finds, the types affect how an entry of
// the log is applied (see lua.Rules.KeptJSON, RowTypes and EnforcedTypes), so reading them
// differently needs a new version of the language.
package comments

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Directive is the line that turns on the check of arguments without lua.Rules.EnforcedTypes.
const Directive = "-- tidelock: check types"

// maxDoc is the number of characters of a comment that are kept.
const maxDoc = 2000

const constant = `(-?[\d.]+|true|false|"[^"\\]*"|'[^'"\\]*')`

var (
	directive = quote.Pattern(`(?m)(^|\r)[ \t]*--+ *tidelock: *check types[ \t]*(\r|$)`)
	unchecked = quote.Pattern(`(?m)(^|\r)[ \t]*--+ *tidelock: *unchecked arguments[ \t]*(\r|$)`)
	keyword   = quote.Pattern(`\bfunction\b[\s\w.:]*\(`)
	parameter = quote.Pattern(`^---\s*@param\s+([\w.]+)(\??)(.*)`)
	result    = quote.Pattern(`^---\s*@return\s(.*)`)
	stated    = quote.Pattern(`\s*\(default:? ` + constant + `\)$`)
	assigned  = quote.Pattern(`^(?:local )?(\w+) *= *(\w+) or ` + constant + `\s*(?:--.*)?$`)
)

// HasDirective reports whether a file has the line Directive.
func HasDirective(text []byte) bool { return directive().Match(text) }

// ChecksArguments reports whether the types of parameters are enforced in a script with this main
// file. With lua.Rules.EnforcedTypes they are, unless it has "-- tidelock: unchecked arguments".
func ChecksArguments(rules *lua.Rules, text []byte) bool {
	if rules.EnforcedTypes {
		return !unchecked().Match(text)
	}
	return HasDirective(text)
}

// File is the lines of a source file.
type File []string

// Split returns the lines of a file.
func Split(text []byte) File {
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
}

// Problem is an annotation that is ignored, and why.
type Problem struct {
	Line    int
	Message string
}

// Header returns the comment with which the file begins.
func (f File) Header() string {
	n := 0
	for n < len(f) && isComment(f[n]) {
		n++
	}
	return prose(f[:n])
}

// Annotate sets Doc, Annotations and Result of a function from its Line and Parameters. A comment
// above a line with several functions belongs to none of them.
func (f File) Annotate(fn *core.Function) []Problem { return f.AnnotateWith(nil, fn) }

// AnnotateWith is Annotate for types in the syntax of names.Parse.
func (f File) AnnotateWith(names *valuetype.Names, fn *core.Function) []Problem {
	lo, hi, ok := f.commentAbove(fn.Line)
	if !ok {
		return nil
	}
	if len(keyword().FindAllString(f[hi], 2)) > 1 {
		return f.sharedLine(lo, hi)
	}
	return f.annotateBy(names, fn, lo, hi)
}

// commentAbove returns the indexes of the comment that ends above a line, if there is that line.
func (f File) commentAbove(line int) (lo, hi int, ok bool) {
	if hi = line - 1; hi < 0 || hi >= len(f) {
		return 0, 0, false
	}
	lo = hi
	for lo > 0 && isComment(f[lo-1]) {
		lo--
	}
	return lo, hi, true
}

// sharedLine returns the problem of a comment that belongs to none of the functions below it.
func (f File) sharedLine(lo, hi int) []Problem {
	if !strings.Contains(strings.Join(f[lo:hi], ""), "@param") {
		return nil
	}
	return []Problem{{hi + 1, "an annotated function must be the only one in its line"}}
}

// annotateBy is AnnotateWith for the comment from index lo to hi.
func (f File) annotateBy(
	names *valuetype.Names, fn *core.Function, lo, hi int,
) (problems []Problem) {
	fn.Doc, fn.Annotations = prose(f[lo:hi]), make([]core.Annotation, len(fn.Parameters))
	for i := lo; i < hi; i++ {
		if err := annotate(names, fn, strings.TrimSpace(f[i])); err != nil {
			problems = append(problems, Problem{i + 1, err.Error()})
		}
	}
	f.findDefaults(fn)
	return problems
}

// Explain returns the warning for a problem of Annotate, or "" if it needs none: a type that only
// names.Parse knows is no mistake, but an argument of it is checked only if isChecked says so.
func (f File) Explain(
	names *valuetype.Names, fn core.Function, p Problem, isChecked func(typeText string) bool,
) string {
	line := strings.TrimSpace(f[p.Line-1])
	fn.Result, fn.Annotations = core.Annotation{}, make([]core.Annotation, len(fn.Parameters))
	if !isComment(line) || annotate(names, &fn, line) != nil {
		return "the annotation is ignored: " + p.Message
	}
	found := parameter().FindStringSubmatch(line)
	if found == nil || isChecked(fn.Annotation(slices.Index(fn.Parameters, found[1])).Type) {
		return ""
	}
	return fmt.Sprintf("nodes do not check %s, whose type is only for tidelock types and editors "+
		"unless a map with checked = true uses it; write the type out, or check the value in the "+
		"function", found[1])
}

// annotate adds the annotation in a line, if there is one.
func annotate(names *valuetype.Names, fn *core.Function, line string) (err error) {
	if found := result().FindStringSubmatch(line); found != nil && fn.Result.Type == "" {
		fn.Result, err = annotation(names, found[1], false)
		return err
	}
	found := parameter().FindStringSubmatch(line)
	if found == nil {
		return nil
	}
	i := slices.Index(fn.Parameters, found[1])
	if i < 0 {
		return fmt.Errorf("%s has no parameter named %s", fn.Name, found[1])
	}
	fn.Annotations[i], err = annotation(names, found[3], found[2] != "")
	return err
}

// annotation parses a type and the text after it.
func annotation(names *valuetype.Names, text string, isOptional bool) (core.Annotation, error) {
	var a core.Annotation
	t, doc, err := names.Parse(text)
	if found := stated().FindStringSubmatch(doc); found != nil {
		doc, a.Default = strings.TrimSuffix(doc, found[0]), toJSON(found[1])
	}
	a.Doc = clip(strings.TrimLeft(doc, "# \t"))
	if err != nil {
		return a, err
	}
	if isOptional {
		t = t.OrNil()
	}
	a.Type = t.String()
	return a, nil
}

// findDefaults looks for "name = name or constant" in the outermost block of a function, which it
// recognizes by its indentation.
func (f File) findDefaults(fn *core.Function) {
	outer, body := indentation(f[fn.Line-1]), 0
	for _, line := range f[fn.Line:] {
		text := strings.TrimSpace(line)
		if text == "" {
			continue
		}
		if indentation(line) <= outer {
			return
		}
		if body = cmp.Or(body, indentation(line)); indentation(line) != body {
			continue
		}
		if found := assigned().FindStringSubmatch(text); found != nil && found[1] == found[2] {
			if i := slices.Index(fn.Parameters, found[1]); i >= 0 {
				fn.Annotations[i].Default = cmp.Or(fn.Annotations[i].Default, toJSON(found[3]))
			}
		}
	}
}

// toJSON converts a constant of Lua. It returns an empty string if JSON writes it differently.
func toJSON(constant string) string {
	if constant[0] == '\'' {
		constant = `"` + strings.Trim(constant, "'") + `"`
	}
	if !json.Valid([]byte(constant)) {
		return ""
	}
	return constant
}

// prose returns the text of comment lines, without annotations.
func prose(lines []string) string {
	var kept []string
	for _, line := range lines {
		text := strings.TrimSpace(strings.TrimLeft(line, "- \t"))
		if !strings.HasPrefix(text, "@") && !strings.HasPrefix(text, "tidelock: ignore") &&
			!directive().MatchString(line) && !unchecked().MatchString(line) {
			kept = append(kept, text)
		}
	}
	return clip(strings.Join(kept, "\n"))
}

func clip(text string) string { return fmt.Sprintf("%.*s", maxDoc, strings.TrimSpace(text)) }

// isComment reports whether a line is a comment, and not an end of a long one.
func isComment(line string) bool {
	text, ok := strings.CutPrefix(strings.TrimSpace(line), "--")
	return ok && !strings.HasPrefix(text, "[") && !strings.HasPrefix(text, "]")
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }
