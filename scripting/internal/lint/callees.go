package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// maxCallees limits the calls that one comparison follows, because each may read a whole file.
const maxCallees = 400

// calleeOf returns the function of the script that a node calls, if the text tells.
func (c *checker) calleeOf(t *tree, node any) (callee function, ok bool) {
	call, ok := node.(*ast.FuncCallExpr)
	if !ok || c.callees == maxCallees {
		return callee, false
	}
	value, object, field := t.valueOf(call.Func), call.Receiver, call.Method
	if get, ok := value.(*ast.AttrGetExpr); ok {
		object, field = get.Object, textOf(get.Key)
	}
	table, isTable := t.valueOf(object).(*ast.TableExpr)
	objectModule, calledModule := c.required(t, object), c.required(t, value)
	switch {
	case objectModule != nil:
		t, value = objectModule, objectModule.onlyDefinition(nil, field)
	case isTable:
		value = t.onlyDefinition(table, field)
	case calledModule != nil:
		t, value = calledModule, calledModule.returned()
	case !is[*ast.FunctionExpr](value):
		return callee, false
	}
	c.callees++
	callee.tree = t
	callee.expr, ok = t.valueOf(value).(*ast.FunctionExpr)
	isMethod := t.selves[callee.expr] != nil
	return callee, ok && !callee.expr.ParList.HasVargs && isMethod == (call.Receiver != nil)
}

// required returns the tree of the module for which a node stands, or nil.
func (c *checker) required(t *tree, node any) *tree {
	if call := t.callOf(t.valueOf(node), "require"); call != nil {
		for _, path := range lua.ModulesOf(textOf(argument(call, 0))) {
			if module := c.treeOf(path + ".lua"); module != c.trees[0] {
				return module
			}
		}
	}
	return nil
}

// returned returns the value that the last statement of a file returns, or nil.
func (t *tree) returned() ast.Expr {
	for _, node := range slices.Backward(t.nodes) {
		if s, ok := node.(*ast.ReturnStmt); ok && t.parent(s) == nil && len(s.Exprs) > 0 {
			return s.Exprs[0]
		}
	}
	return nil
}

// onlyDefinition returns the value that a file gives to a field of table. If table is nil, every
// table counts. The result is nil unless there is exactly one such value.
func (t *tree) onlyDefinition(table *ast.TableExpr, field string) (only ast.Expr) {
	for _, node := range t.nodes {
		var target, value ast.Expr
		object, name := node, field
		switch n := node.(type) {
		case *ast.FuncDefStmt:
			target, object, name, value = n.Name.Func, n.Name.Receiver, n.Name.Method, n.Func
		case *ast.AssignStmt:
			target, name, value = n.Lhs[0], "", n.Rhs[0]
		default:
			value = fieldOf(node, field)
		}
		if get, ok := target.(*ast.AttrGetExpr); ok {
			object, name = get.Object, textOf(get.Key)
		}
		setsField := value != nil && name == field
		isOfTable := table == nil || t.valueOf(object) == table
		if !setsField || !isOfTable {
			continue
		}
		if only != nil || field == "" {
			return nil
		}
		only = value
	}
	return only
}
