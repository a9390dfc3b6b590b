package lint

import "github.com/yuin/gopher-lua/ast"

// maxCallees limits the calls that a checker looks up, because each may read a whole file. It also
// ends a recursion through them.
const maxCallees = 200

// calleeOf returns the function of the script that a node calls, if the text tells.
func (c *checker) calleeOf(t *tree, node any) (callee function, ok bool) {
	if s, ok := node.(*ast.FuncCallStmt); ok {
		node = s.Expr
	}
	call, ok := node.(*ast.FuncCallExpr)
	if !ok || call.Func == nil || c.callees == maxCallees {
		return callee, false
	}
	c.callees++
	value := t.valueOf(call.Func)
	if get, ok := value.(*ast.AttrGetExpr); ok {
		if module := t.callOf(t.valueOf(get.Object), "require"); module != nil {
			t = c.treeOf(textOf(argument(module, 0)) + ".lua")
		} else if t.variableOf(get.Object) == nil {
			return callee, false
		}
		value = t.valueOf(t.onlyDefinition(textOf(get.Key)))
	}
	callee.tree = t
	callee.expr, ok = value.(*ast.FunctionExpr)
	return callee, ok && !callee.expr.ParList.HasVargs
}

// onlyDefinition returns the value that a file gives to a field of any table. It returns nil unless
// there is exactly one.
func (t *tree) onlyDefinition(field string) (only ast.Expr) {
	for _, node := range t.nodes {
		var target, value ast.Expr
		switch n := node.(type) {
		case *ast.FuncDefStmt:
			target, value = n.Name.Func, n.Func
		case *ast.AssignStmt:
			target, value = n.Lhs[0], n.Rhs[0]
		}
		if get, ok := target.(*ast.AttrGetExpr); !ok || textOf(get.Key) != field {
			value = fieldOf(node, field)
		}
		if value != nil && (only != nil || field == "") {
			return nil
		} else if value != nil {
			only = value
		}
	}
	return only
}
