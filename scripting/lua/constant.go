package lua

import "github.com/yuin/gopher-lua/ast"

// maxConstants is the number of arguments of a call for which IsConstant can return true.
const maxConstants = 8

// IsConstant reports whether argument i of the running host function, counted from 0, is the same
// in all calls of the script: a literal, a variable of the top level, which loading has frozen, a
// field of these, or a table of these. It depends only on the text of the call, and returns false
// for a call through pcall or a metamethod. It must be called before the host function calls Lua.
func (f *Frame) IsConstant(i int) bool {
	return f.callee != nil && i >= 0 && f.callee.constants>>i&1 != 0
}

// constantsOf returns the set of the arguments of a call that IsConstant describes.
func (c *compiler) constantsOf(e *ast.FuncCallExpr) (set uint8) {
	if c.globals.isChunk { // its text may come from a client
		return 0
	}
	first := 0
	if e.Receiver != nil {
		first = 1
	}
	for i, a := range e.Args[:min(len(e.Args), maxConstants-first)] {
		if c.isConstant(a) {
			set |= 1 << (first + i)
		}
	}
	return set
}

func (c *compiler) isConstant(e ast.Expr) bool {
	switch e := e.(type) {
	case nil, *ast.StringExpr, *ast.NumberExpr, *ast.TrueExpr, *ast.FalseExpr, *ast.NilExpr:
		return true
	case *ast.UnaryMinusOpExpr:
		return c.isConstant(e.Expr)
	case *ast.IdentExpr:
		v := c.scope[c.original(e.Value)]
		return v == nil || v.level == 0
	case *ast.AttrGetExpr:
		return c.isConstant(e.Key) && c.isConstant(e.Object)
	case *ast.TableExpr:
		for _, field := range e.Fields {
			if !c.isConstant(field.Key) || !c.isConstant(field.Value) {
				return false
			}
		}
		return true
	}
	return false
}
