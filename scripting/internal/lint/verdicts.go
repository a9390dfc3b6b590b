package lint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// claim is a use of a name at a node.
type claim struct {
	*tree
	node any
	name string
}

// claimOf returns the claim of a known text: at its literal, or else where the script uses it.
func claimOf(text fact, t *tree, use any) claim {
	if text.node != nil {
		t, use = text.in.tree, text.node
	}
	return claim{t, use, text.value.Text()}
}

// verdicts has a warning for each claim that was wrong whenever it was judged, and nil for others.
type verdicts map[claim]*bundle.ScriptError

func (v verdicts) accept(c claim) { v[c] = nil }

func (v verdicts) reject(c claim, warning, format string, args ...any) {
	if _, isJudged := v[c]; !isJudged {
		v[c] = bundle.Warn(warning, c.file, c.lineOf(c.node), fmt.Sprintf(format, args...))
	}
}

// doubt makes the warning about a claim advice, if there is one; see bundle.Doubt.
func (v verdicts) doubt(c claim) {
	if v[c] != nil {
		bundle.Doubt(v[c])
	}
}

// choose accepts a claim that is one of some names. Otherwise the message gets the nearest.
func (v verdicts) choose(c claim, names []string, warning, format string, args ...any) {
	if slices.Contains(names, c.name) {
		v.accept(c)
	} else {
		v.reject(c, warning, "%s%s", fmt.Sprintf(format, args...), advice(c.name, names))
	}
}

// report adds the warnings to those of the checker, in the order of their lines.
func (w *flow) report() {
	for _, warning := range w.verdicts {
		if warning != nil {
			w.warnings = append(w.warnings, warning)
		}
	}
	slices.SortFunc(w.warnings, func(a, b *bundle.ScriptError) int {
		return cmp.Or(strings.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line),
			strings.Compare(a.Message, b.Message))
	})
	isSame := func(a, b *bundle.ScriptError) bool { return *a == *b }
	w.warnings = slices.CompactFunc(w.warnings, isSame)
}

// lineOf returns the line of a node. The parser gives some none, such as the names of fields in a
// constructor.
func (t *tree) lineOf(node any) int {
	for i := t.spans[node].lo; i < len(t.nodes); i++ {
		if line := t.nodes[i].(ast.PositionHolder).Line(); line > 0 {
			return line
		}
	}
	return len(t.lines)
}
