package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// checkBounds looks for a bound or prefix of remove that may be nil, and that the script has not
// looked at: a result of tonumber, or an argument that a client can leave out.
func (w *flow) checkBounds(c *call) {
	judge := func(option string, e ast.Expr) (mayBeNil bool) {
		var source any = e
		if v := c.in.variableOf(e); v != nil && len(v.uses) == 1 {
			source = c.in.valueOf(e)
		}
		switch claim := (claim{c.in.tree, e, option}); {
		case c.in.callOf(source, "tonumber") != nil:
			w.reject(claim, "nil-bound", "tonumber returns nil for text that is no "+
				"number, and remove then deletes as if it had no %s; write tonumber(text) or "+
				`fail("bad_arguments")`, option)
		case w.isOptionalArgument(c.in.tree, e):
			w.reject(claim, "optional-bound", "%s is nil if a client leaves it out, and remove then "+
				`deletes as if it had no %s; write %[1]s or fail("bad_arguments")`, describe(e), option)
		default:
			return false
		}
		return true
	}
	options := c.in.valueOf(c.arg(1))
	judge("from", fieldOf(options, "from"))
	judge("to", fieldOf(options, "to"))
	if prefix, ok := c.in.valueOf(fieldOf(options, "prefix")).(*ast.TableExpr); ok {
		// Only nils at the end shorten a prefix, and remove refuses an empty one.
		for i := len(prefix.Fields) - 1; i > 0; i-- {
			if !judge("such value in prefix", prefix.Fields[i].Value) {
				break
			}
		}
	}
	judge("prefix", fieldOf(options, "prefix"))
}

// isOptionalArgument reports whether an expression is a parameter of a command, or a field of such
// a parameter, that neither the nodes nor the command require.
func (c *checker) isOptionalArgument(t *tree, e ast.Expr) bool {
	field := ""
	if get, ok := t.original(e).(*ast.AttrGetExpr); ok && textOf(get.Key) != "" {
		e, field = get.Object, textOf(get.Key)
	}
	v := t.variableOf(t.original(e))
	if v == nil || v.isAssigned || t.mayBeStrict(v.owner) {
		return false
	}
	mayTest := func(use *ast.IdentExpr) bool { return t.mayTest(use, field) }
	return !slices.ContainsFunc(v.uses, mayTest) && c.acceptsNil(v, field)
}

// isCopy reports whether a variable always has the value of the expression in its declaration.
func (v *variable) isCopy() bool {
	return v != nil && v.value != nil && v.result == 0 && !v.isAssigned && !v.isLoop
}

// original follows copies. Unlike valueOf, it does not look into tables, whose fields the script
// may test.
func (t *tree) original(e ast.Expr) ast.Expr {
	for i := 0; i < maxAliases && t.variableOf(e).isCopy(); i++ {
		e = t.variableOf(e).value
	}
	return e
}

// mayBeStrict reports whether a function may be passed to strict, which requires all arguments.
func (t *tree) mayBeStrict(f *ast.FunctionExpr) bool {
	return slices.ContainsFunc(t.nodes, func(node any) bool {
		call := t.callOf(node, "strict")
		return call != nil && (!is[*ast.FunctionExpr](argument(call, 0)) || argument(call, 0) == f)
	})
}

// mayTest reports whether a use of a variable may notice that it is nil or, if field is not empty,
// that this field is nil. Only a table constructor, a return statement and a copy that is used
// like this are sure not to notice.
func (t *tree) mayTest(use ast.Expr, field string) bool {
	if get, ok := t.parent(use).(*ast.AttrGetExpr); ok && field != "" && textOf(get.Key) != "" {
		return textOf(get.Key) == field && t.mayTest(get, "")
	}
	if is[*ast.LocalAssignStmt](t.parent(use)) {
		for _, v := range t.named {
			if v.isCopy() && v.value == use {
				return slices.ContainsFunc(v.uses, func(u *ast.IdentExpr) bool { return t.mayTest(u, field) })
			}
		}
	}
	return !is[*ast.TableExpr](t.parent(use)) && !is[*ast.ReturnStmt](t.parent(use))
}

// acceptsNil reports whether a variable is a parameter of a command that the nodes call also if
// the argument, or a field of the argument, is missing.
func (c *checker) acceptsNil(v *variable, field string) bool {
	for _, d := range c.Description.Functions {
		if d.IsQuery {
			continue
		}
		f, ok := c.find(script.Command, d.Name)
		i := slices.Index(f.params[f.expr], v)
		if !ok || i < 0 {
			continue
		}
		text := d.Declared[v.name]
		if text == "" && i < len(d.Annotations) {
			text = d.Annotations[i].Type
		}
		if !c.Description.ChecksTypes || text == "" || text == "any" {
			return true
		}
		declared := c.types.all.Names.OrAny(text)
		if field != "" {
			declared = declared.Field(field)
		}
		return declared != nil && declared.IsOptional()
	}
	return false
}
