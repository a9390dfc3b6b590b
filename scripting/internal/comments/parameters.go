package comments

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Rest is the name by which an annotation refers to the further arguments of a variadic function.
const Rest = "..."

var parameterList = quote.Pattern(`\bfunction\b[\s\w.:]*\(([^)]*)`)

// Typed has what the comment above a function declares under lua.Rules.EnforcedTypes.
type Typed struct {
	Types     map[string]*valuetype.Type // by the name of the parameter, or Rest
	Problems  []Problem                  // each leaves a parameter without its type
	OfResults []Problem
}

// AnnotateTyped is AnnotateWith for lua.Rules.EnforcedTypes. A comment above a line with several
// functions belongs to the first.
func (f File) AnnotateTyped(names *valuetype.Names, fn *core.Function) (typed Typed) {
	lo, hi, ok := f.commentAbove(fn.Line)
	if !ok {
		return typed
	}
	whole := *fn
	if fn.IsVariadic {
		whole.Parameters = append(slices.Clip(fn.Parameters), Rest)
	}
	if lists := parameterLists(f[hi]); len(lists) > 1 {
		own := strings.Join(whole.Parameters, ",")
		if lists[0] != own {
			return typed
		}
		if slices.Contains(lists[1:], own) { // nothing tells which of them fn is
			return Typed{Problems: f.sharedLine(lo, hi)}
		}
	}
	for _, p := range f.annotateBy(names, &whole, lo, hi) {
		if result().MatchString(strings.TrimSpace(f[p.Line-1])) {
			typed.OfResults = append(typed.OfResults, p)
		} else {
			typed.Problems = append(typed.Problems, p)
		}
	}
	fn.Doc, fn.Result = whole.Doc, whole.Result
	fn.Annotations = whole.Annotations[:len(fn.Parameters)]
	typed.Types = parameterTypes(names, f[lo:hi])
	return typed
}

// parameterLists returns the parameters of each function that begins in a line, without spaces.
func parameterLists(line string) (lists []string) {
	for _, found := range parameterList().FindAllStringSubmatch(line, -1) {
		lists = append(lists, strings.Join(strings.Fields(found[1]), ""))
	}
	return lists
}

// parameterTypes returns the types in a comment. The text in a core.Annotation describes some
// tables only roughly; see valuetype.Shape.Mixed.
func parameterTypes(names *valuetype.Names, comment []string) map[string]*valuetype.Type {
	types := map[string]*valuetype.Type{}
	for _, line := range comment {
		found := parameter().FindStringSubmatch(strings.TrimSpace(line))
		if found == nil {
			continue
		}
		t := names.OrAny(found[3])
		if found[2] != "" {
			t = t.OrNil()
		}
		types[found[1]] = t
	}
	return types
}
