package lint

import (
	"fmt"
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// repeatedMigration returns a warning if next has the function migrate of the running script, and
// that does not read the version. It returns nil otherwise. file is the main file of next.
func repeatedMigration(running, next Subject, file string) *bundle.ScriptError {
	if !running.Has(script.Migrate) || !next.Has(script.Migrate) {
		return nil
	}
	c := newChecker(next, file)
	f, ok := c.find(script.Migrate, "")
	old, hadOne := newChecker(running, file).find(script.Migrate, "")
	if !ok || !hadOne || f.expr.ParList.HasVargs ||
		slices.ContainsFunc(f.params[f.expr], func(v *variable) bool { return len(v.uses) > 0 }) ||
		!slices.Equal(f.shape(f.expr), old.shape(old.expr)) {
		return nil
	}
	c.warn("repeated-migrate", f.tree, f.expr, "migrate is that of version %d, and runs again at "+
		"this push; remove it, or begin it with a test of its argument, the running version",
		running.Version)
	return c.warnings[0]
}

// shape describes a node and its parts, without their lines.
func (t *tree) shape(root any) (words []string) {
	for _, node := range t.below(root) {
		var detail any
		switch n := node.(type) {
		case *ast.IdentExpr:
			detail = n.Value
		case *ast.StringExpr:
			detail = n.Value
		case *ast.NumberExpr:
			detail = n.Value
		case *ast.FuncCallExpr:
			detail = n.Method
		case *ast.LogicalOpExpr:
			detail = n.Operator
		case *ast.RelationalOpExpr:
			detail = n.Operator
		case *ast.ArithmeticOpExpr:
			detail = n.Operator
		}
		words = append(words, fmt.Sprintf("%T %d %v", node, len(t.below(node)), detail))
	}
	return words
}
