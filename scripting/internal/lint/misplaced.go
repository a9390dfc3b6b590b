package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

var rowTypeComment = quote.Pattern(`--+\s*@type\s.*tidelock\.(Map|Value)\s*<`)

// checkRowTypes looks for the type of a collection in a comment that does not bind it: the next
// statement declares collections, and none of them has a type.
func (c *checker) checkRowTypes(t *tree) {
	if !comments.MayHaveRowTypes(t.text) {
		return
	}
	isRead := map[int]bool{} // the lines that have a type, or a warning of their own
	for _, r := range c.types.all.RowTypes(t.text) {
		isRead[r.Line] = isRead[r.Line] || r.IsDirect
	}
	untyped := c.untypedByLine(t)
	for i, line := range t.comments {
		if isRead[i+1] || !rowTypeComment().MatchString(line) {
			continue
		}
		code := i + slices.IndexFunc(t.comments[i:], func(line string) bool {
			return strings.TrimSpace(line) != "" && !strings.HasPrefix(strings.TrimSpace(line), "--")
		})
		if name := untyped[code+1]; name != "" {
			c.warnings = append(c.warnings, bundle.Warn("ignored-annotation", t.file, i+1, "the rows of '"+
				name+"' get no type from this comment; write ---@type directly above the assignment that "+
				"declares the collection, with one type for each of its values"))
		}
	}
}

// untypedByLine returns a collection for each line with an assignment or a local whose collections
// all have no type.
func (c *checker) untypedByLine(t *tree) map[int]string {
	names, hasType := map[int]string{}, map[int]bool{}
	for _, node := range t.nodes {
		call := t.callOf(node, "state.map", "state.value")
		if call == nil {
			continue
		}
		name := textOf(argument(call, 0))
		hasName := func(o script.Collection) bool { return o.Name == name }
		number := slices.IndexFunc(c.Collections, hasName)
		if number < 0 || c.Collections[number].IsChecked && c.RowType(number) == nil { // an error
			continue
		}
		for _, line := range t.linesOfDeclaration(call) {
			names[line], hasType[line] = name, hasType[line] || c.RowType(number) != nil
		}
	}
	for line := range names {
		if hasType[line] {
			delete(names, line)
		}
	}
	return names
}

// linesOfDeclaration returns the lines of a call, of its statement, and of the local that gets its
// result.
func (t *tree) linesOfDeclaration(call *ast.FuncCallExpr) []int {
	lines := []int{call.Line()}
	switch s := t.parent(call).(type) {
	case *ast.LocalAssignStmt:
		lines = append(lines, s.Line())
	case *ast.AssignStmt:
		if i := slices.Index(s.Rhs, ast.Expr(call)); i >= 0 && i < len(s.Lhs) &&
			t.variableOf(s.Lhs[i]) != nil {
			lines = append(lines, t.variableOf(s.Lhs[i]).line)
		}
		lines = append(lines, s.Line())
	}
	return lines
}
