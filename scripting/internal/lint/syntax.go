package lint

import (
	"github.com/yuin/gopher-lua/ast"
)

// checkSyntax applies the rules that need only a node and its surroundings.
func (c *checker) checkSyntax(t *tree, node any) {
	inFunction := t.spans[node].within != nil
	if call := t.callOf(node, "require"); call != nil && inFunction {
		c.warn("late-declaration", t, call.Func, "require within a function; call it at the top of the "+
			"file, and keep what it returns in a local")
	}
	if table, ok := node.(*ast.TableExpr); ok {
		c.checkKeys(t, table)
	}
	if call := t.callOf(node, "wait"); call != nil && isProtected(t, call) {
		c.warn("wait-returns", t, call.Func, "wait returns at once within pcall, so nobody waits; call "+
			"it outside")
	}
	if !c.Rules.Additions8 {
		return
	}
	if name := declares(t, node); name != "" && inFunction {
		c.warn("late-declaration", t, node.(*ast.FuncCallExpr).Func, "%s within a function; it works "+
			"only while the script loads, so keep what it returns in a local", name)
	}
	if test, ok := node.(*ast.RelationalOpExpr); ok && test.Operator != "==" &&
		test.Operator != "~=" && (isDecimal(t, test.Lhs) || isDecimal(t, test.Rhs)) {
		c.warn("decimal-compared", t, test, `the result of decimal is a string, and "9" > "10"; use `+
			"decimal.cmp(a, b) %s 0", test.Operator)
	}
	if call := t.libraryCall(node, "time", "next"); call != nil {
		c.checkCron(t, t.valueOf(argument(call, 0)))
	}
}

// checkKeys looks for the string keys of a table constructor that it has had before. Such a key may
// be right if all its fields have the same expression.
func (c *checker) checkKeys(t *tree, table *ast.TableExpr) {
	var repeated []*ast.StringExpr
	first, differs := map[string]ast.Expr{}, map[string]bool{}
	for _, field := range table.Fields {
		key, ok := field.Key.(*ast.StringExpr)
		switch {
		case !ok:
		case first[key.Value] == nil:
			first[key.Value] = field.Value
		default:
			repeated = append(repeated, key)
			differs[key.Value] = differs[key.Value] || !t.isSame(field.Value, first[key.Value])
		}
	}
	for _, key := range repeated {
		c.warn("repeated-key", t, key, "the table has the key %q already; the last one counts", key.Value)
		c.doubtIf(!differs[key.Value])
	}
}

// declares returns the function of a call like library("time", 1) or state.random(), or else "".
func declares(t *tree, node any) string {
	if call := t.callOf(node, "state.random"); call != nil && len(call.Args) == 0 {
		return "state.random"
	}
	if call := t.callOf(node, "library"); call != nil && len(call.Args) == 2 &&
		is[*ast.StringExpr](call.Args[0]) && is[*ast.NumberExpr](call.Args[1]) {
		return "library"
	}
	return ""
}

// isProtected reports whether a node is in a function that is written as the argument of pcall.
func isProtected(t *tree, node any) bool {
	f := t.spans[node].within
	if f == nil {
		return false
	}
	call := t.callOf(t.parent(f), "pcall", "xpcall")
	return call != nil && argument(call, 0) == f
}

func isDecimal(t *tree, e ast.Expr) bool {
	return t.libraryCall(t.valueOf(e), "decimal", "add", "sub", "mul", "div", "round") != nil
}
