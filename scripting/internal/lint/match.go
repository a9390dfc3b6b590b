package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// maxAliases bounds the variables through which a value is traced.
const maxAliases = 8

func is[T any](node any) bool {
	_, ok := node.(T)
	return ok
}

// textOf returns the value of a string literal, or an empty string.
func textOf(node any) string {
	if s, ok := node.(*ast.StringExpr); ok {
		return s.Value
	}
	return ""
}

// argument returns an argument of a call, or nil.
func argument(call *ast.FuncCallExpr, i int) ast.Expr {
	if i < len(call.Args) {
		return call.Args[i]
	}
	return nil
}

// fieldOf returns a field of a table constructor, or nil.
func fieldOf(node any, name string) ast.Expr {
	if table, ok := node.(*ast.TableExpr); ok {
		for _, f := range table.Fields {
			if textOf(f.Key) == name {
				return f.Value
			}
		}
	}
	return nil
}

// below returns a node and all its parts.
func (t *tree) below(node any) []any { return t.nodes[t.spans[node].lo:t.spans[node].hi] }

func (t *tree) parent(node any) any { return t.spans[node].parent }

// variableOf returns the local variable that a node names, or nil.
func (t *tree) variableOf(node any) *variable {
	name, _ := node.(*ast.IdentExpr)
	return t.named[name]
}

// valueOf returns the expression for which a variable that is never assigned stands, and any other
// node itself.
func (t *tree) valueOf(node any) any {
	for range maxAliases {
		if get, ok := node.(*ast.AttrGetExpr); ok { // as db.users after local db = { users = … }
			if v := t.variableOf(get.Object); v != nil && !v.isAssigned && textOf(get.Key) != "" &&
				fieldOf(v.value, textOf(get.Key)) != nil && t.spans[v.value].within == nil {
				node = fieldOf(v.value, textOf(get.Key))
			}
		}
		v := t.variableOf(node)
		if !v.isCopy() {
			break
		}
		node = v.value
	}
	return node
}

// global returns the name of a global variable, or of its field as in ctx.index. For other nodes it
// returns an empty string.
func (t *tree) global(node any) string {
	field := ""
	if get, ok := node.(*ast.AttrGetExpr); ok {
		node, field = get.Object, "."+textOf(get.Key)
	}
	if name, ok := node.(*ast.IdentExpr); ok && t.named[name] == nil {
		return name.Value + field
	}
	return ""
}

// callOf returns a node that calls one of some global functions, or nil.
func (t *tree) callOf(node any, names ...string) *ast.FuncCallExpr {
	if call, ok := node.(*ast.FuncCallExpr); ok && slices.Contains(names, t.global(call.Func)) {
		return call
	}
	return nil
}

// methodOf returns a node that calls one of some methods of what state.map, state.value or
// state.random has returned, or of a map within rows. For other nodes it returns nil.
func (t *tree) methodOf(node any, methods ...string) *ast.FuncCallExpr {
	call, ok := node.(*ast.FuncCallExpr)
	if !ok || !slices.Contains(methods, call.Method) {
		return nil
	}
	object := t.valueOf(call.Receiver)
	if inner, ok := object.(*ast.FuncCallExpr); ok && inner.Method == "of" {
		object = t.valueOf(inner.Receiver)
	}
	if t.callOf(object, "state.map", "state.value", "state.random") == nil {
		return nil
	}
	return call
}

// libraryCall returns a node that calls one of some functions of a library, or nil.
func (t *tree) libraryCall(node any, library string, functions ...string) *ast.FuncCallExpr {
	call, ok := node.(*ast.FuncCallExpr)
	if !ok {
		return nil
	}
	get, ok := t.valueOf(call.Func).(*ast.AttrGetExpr)
	if !ok || !slices.Contains(functions, textOf(get.Key)) {
		return nil
	}
	if load := t.callOf(t.valueOf(get.Object), "library"); load == nil ||
		textOf(argument(load, 0)) != library {
		return nil
	}
	return call
}

// isTested reports whether the program only tests the value of a node: for truth, or for equality.
func (t *tree) isTested(node any) bool {
	switch p := t.parent(node).(type) {
	case *ast.IfStmt, *ast.WhileStmt, *ast.RepeatStmt, *ast.UnaryNotOpExpr, *ast.RelationalOpExpr:
		return true
	case *ast.LogicalOpExpr:
		return p.Operator == "and" && p.Lhs == node || t.isTested(p)
	}
	return false
}
