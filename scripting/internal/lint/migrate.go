package lint

import (
	"fmt"
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

const repeatedRollback = "repeated-rollback"

// repeatedWork warns of the functions migrate and rollback of later that keep the steps of those
// of earlier. file is the main file of later.
func repeatedWork(earlier, later Subject, file string) []*bundle.ScriptError {
	if later.Version <= earlier.Version {
		return nil
	}
	old, c := newChecker(earlier, file), newChecker(later, file)
	if f, ok := c.repeats(old, script.Migrate); ok {
		c.warn("repeated-migrate", f.tree, f.expr, "migrate is that of version %d, or has its steps, "+
			"which run again at this push; remove those steps, or run them only if its argument, "+
			"the running version, is below %[1]d", earlier.Version)
	}
	if f, ok := c.repeats(old, script.Rollback); ok {
		c.warn(repeatedRollback, f.tree, f.expr, "rollback has the steps of that of version %d, so "+
			"going back to version %[1]d would undo its work too; remove those steps, or run them only if "+
			"its argument, the version to go back to, is below %[1]d", earlier.Version)
	}
	return c.warnings
}

// repeats returns the migrate or rollback of a script, if that function runs all the steps of the
// function in old, whatever its argument is.
func (c *checker) repeats(old *checker, kind script.Kind) (_ function, ok bool) {
	if !old.Has(kind) || !c.Has(kind) {
		return function{}, false
	}
	f, hasOne := c.find(kind, "")
	was, hadOne := old.find(kind, "")
	if !hasOne || !hadOne || f.expr.ParList.HasVargs {
		return function{}, false
	}
	c.callees, old.callees = 0, 0
	later, earlier := work{f, c, f.params[f.expr], nil}, work{was, old, was.params[was.expr], nil}
	steps := earlier.steps(was.expr.Stmts)
	return f, len(steps) > 0 && later.includes(earlier, steps)
}

// work is migrate or rollback, or a function of the script that one of them calls.
type work struct {
	function
	script    *checker
	arguments []*variable // the parameters that may hold the version
	caller    *work       // nil for migrate and rollback
}

// called returns the function of the script that a node of f calls, if the text tells. The caller
// sets the field arguments if the call passes the version.
func (f work) called(node any) (_ work, ok bool) {
	callee, ok := f.script.calleeOf(f.tree, node)
	return work{callee, f.script, nil, &f}, ok
}

// isRecursive reports whether f is among its own callers, with the same arguments.
func (f work) isRecursive() bool {
	for c := f.caller; c != nil; c = c.caller {
		if c.expr == f.expr && slices.Equal(c.arguments, f.arguments) {
			return true
		}
	}
	return false
}

// callsStub reports whether a node or one of its parts calls a stub, which is a function of the
// script without steps.
func (f work) callsStub(root any) bool {
	return slices.ContainsFunc(f.below(root), func(node any) bool {
		callee, isKnown := f.called(node)
		return isKnown && !callee.isRecursive() && len(callee.steps(callee.expr.Stmts)) == 0
	})
}

// includes reports whether f runs some steps of old in their order, whatever the version is.
func (f work) includes(old work, missing []any) bool {
	for _, step := range f.steps(f.unguarded()) {
		if len(missing) > 0 && f.isSame(step, old, missing[0]) {
			missing = missing[1:]
		}
	}
	return len(missing) == 0
}

// isSame compares a step with a step of old. Each function of the script that the step calls must
// still have the steps that it had in old.
func (f work) isSame(step any, old work, oldStep any) bool {
	if !slices.Equal(f.shape(step), old.shape(oldStep)) {
		return false
	}
	for i, node := range f.below(step) {
		later, isKnown := f.called(node)
		earlier, wasKnown := old.called(old.below(oldStep)[i])
		if isKnown && wasKnown && !earlier.isRecursive() &&
			!later.includes(earlier, earlier.steps(earlier.expr.Stmts)) {
			return false
		}
	}
	return true
}

// unguarded returns the statements of a function's body that do not depend on its argument. They
// end at a test of the argument that returns or sets a variable, and at any other use.
func (f work) unguarded() (all []ast.Stmt) {
	for _, s := range f.expr.Stmts {
		affectsRest := func(node any) bool {
			if assignment, ok := node.(*ast.AssignStmt); ok {
				return slices.ContainsFunc(assignment.Lhs, func(e ast.Expr) bool { return f.outlives(e, s) })
			}
			return is[*ast.ReturnStmt](node) || is[*ast.GotoStmt](node)
		}
		switch {
		case !f.usesArgument(s):
			all = append(all, s)
		case !is[*ast.IfStmt](s) || slices.ContainsFunc(f.below(s), affectsRest):
			return all
		}
	}
	return all
}

// usesArgument reports whether a node uses the version, other than by passing it to a function of
// the script that ignores it.
func (f work) usesArgument(root any) bool {
	return slices.ContainsFunc(f.below(root), func(node any) bool {
		if !slices.Contains(f.arguments, f.variableOf(node)) {
			return false
		}
		callee, isKnown := f.called(f.parent(node))
		if !isKnown {
			return true
		}
		at := slices.Index(f.parent(node).(*ast.FuncCallExpr).Args, node.(ast.Expr))
		parameters := callee.params[callee.expr]
		if at < 0 || at >= len(parameters) {
			return at < 0
		}
		callee.arguments = parameters[at : at+1]
		return !callee.isRecursive() && callee.usesArgument(callee.expr)
	})
}

// outlives reports whether the target of an assignment may be used after a statement.
func (t *tree) outlives(target ast.Expr, s ast.Stmt) bool {
	for is[*ast.AttrGetExpr](target) {
		target = target.(*ast.AttrGetExpr).Object
	}
	v := t.variableOf(target)
	return v == nil || slices.ContainsFunc(v.uses, func(use *ast.IdentExpr) bool {
		return t.spans[use].lo >= t.spans[s].hi
	})
}

// steps returns the parts of some statements, at any depth, between which another step could be
// inserted: assignments, calls, and the expressions of conditions and loops. It leaves out the
// parts that use the argument, enclose a function, or call a stub.
func (f work) steps(statements []ast.Stmt) (all []any) {
	for _, s := range statements {
		for _, node := range f.below(s) {
			isHead := is[ast.Expr](node) && !is[ast.Expr](f.parent(node)) && !isSimple(f.parent(node))
			isStep := isHead || isSimple(node)
			if isStep && !slices.ContainsFunc(f.below(node), is[*ast.FunctionExpr]) &&
				!f.usesArgument(node) && !f.callsStub(node) {
				all = append(all, node)
			}
		}
	}
	return all
}

// isSimple reports whether a node is an assignment or a call as a statement.
func isSimple(node any) bool {
	return is[*ast.AssignStmt](node) || is[*ast.LocalAssignStmt](node) || is[*ast.FuncCallStmt](node)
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
