package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

const trueNull = "true-null"

// checkNulls looks for conditions that may be json.null, which is true.
func (c *typeChecker) checkNulls() {
	var wrapped []*frame
	for _, f := range c.frames {
		if f.isCalledByNode && c.vm.NullDepth(f.value) > 0 {
			wrapped = append(wrapped, f)
		}
	}
	if wrapped == nil && !c.hasText("keep_nulls") {
		return
	}
	seesNulls, isHandled := c.reached(wrapped, false), c.handledNulls()
	arguments := map[*shape]int{} // the depth from which an argument has nulls
	for _, f := range wrapped {
		for i, v := range f.params[f.expr] {
			s := c.annotated[annotation{site{f, v}, c.typeOfParameter(f, i)}]
			if s != nil && !slices.Contains(c.upgrades, f) {
				arguments[s] = c.vm.NullDepth(f.value)
			}
		}
	}
	for _, f := range c.frames {
		for _, node := range f.nodes {
			e, ok := node.(ast.Expr)
			if !ok || !f.isCondition(e) {
				continue
			}
			for _, v := range c.valueOf(f, e) {
				if v.kind != tableKind || v.shape.parent == nil || isHandled[v.shape] {
					continue
				}
				if claim := (claim{f.tree, e, trueNull}); c.isKeptNull(v.shape) {
					c.reject(claim, trueNull, "%s may be null in a copy from json.keep_nulls, and json.null "+
						"is true; test the original, or compare with json.null", describe(e))
				} else if seesNulls[f] && c.isSeenNull(v.shape, arguments) {
					c.reject(claim, trueNull, "%s may be null, which is true under json.with_nulls; remove "+
						"that, and call json.keep_nulls on the value whose nulls you need", describe(e))
				}
			}
		}
	}
}

// isCondition reports whether the truth of a variable or a field decides something.
func (t *tree) isCondition(e ast.Expr) bool {
	if !is[*ast.IdentExpr](e) && !is[*ast.AttrGetExpr](e) {
		return false
	}
	for {
		switch p := t.parent(e).(type) {
		case *ast.IfStmt, *ast.WhileStmt, *ast.RepeatStmt, *ast.UnaryNotOpExpr:
			return true
		case *ast.FuncCallExpr:
			return t.callOf(p, "assert") != nil && argument(p, 0) == e
		case *ast.LogicalOpExpr:
			if p.Lhs == e {
				return true
			}
			e = p
		default:
			return false
		}
	}
}

// handledNulls returns the places that the script compares with null, or whose type it asks for.
func (c *typeChecker) handledNulls() map[*shape]bool {
	null, _ := lookUp(c.vm.Global("json").Table(), "null")
	isNull, places := func(v fact) bool { return v.value == null }, map[*shape]bool{}
	for _, f := range c.frames {
		for _, node := range f.nodes {
			var values facts
			if e, ok := node.(*ast.RelationalOpExpr); ok {
				if values = slices.Concat(c.valueOf(f, e.Lhs), c.valueOf(f, e.Rhs)); !slices.ContainsFunc(
					values, isNull) {
					continue
				}
			} else if call := f.callOf(node, "type"); call != nil {
				values = c.valueOf(f, argument(call, 0))
			}
			for _, v := range values {
				places[v.shape] = true
			}
		}
	}
	return places
}

// rootOf returns the table that a place is in, and the number of tables around the place.
func rootOf(s *shape) (root *shape, depth int) {
	for ; s.parent != nil; s = s.parent {
		depth++
	}
	return s, depth
}

// isReplaced reports whether the script assigns to a field, perhaps to get rid of null.
func isReplaced(s *shape) bool {
	isOfField := func(x write) bool { return x.name == s.key }
	return s.parent.hasComputed || slices.ContainsFunc(s.parent.writes, isOfField)
}

// isKeptNull reports whether a field is in a result of json.keep_nulls, and may be null.
func (c *typeChecker) isKeptNull(s *shape) bool {
	if root, _ := rootOf(s); !root.keepsNulls || isReplaced(s) {
		return false
	}
	o := c.originsAt(s)
	return o.isUnknown || slices.ContainsFunc(o.list, c.mayBeNull)
}

// isSeenNull reports whether a field may be null for a function of json.with_nulls.
func (c *typeChecker) isSeenNull(s *shape, arguments map[*shape]int) bool {
	return !isReplaced(s) && slices.ContainsFunc(c.originsAt(s).list, func(o origin) bool {
		root, depth := rootOf(o.shape)
		least, isArgument := arguments[root]
		isItem := !isNamed(o.key) && o.key != element && o.key != anyKey // null without with_nulls too
		return !isItem && (o.isRow || isArgument && depth >= least) && c.mayBeNull(o)
	})
}

// mayBeNull reports whether the type of a field admits null. That of a row must also get values
// that the script does not make itself.
func (c *typeChecker) mayBeNull(o origin) bool {
	return o.is != nil && o.is.isOptional && o.parent != nil && (!o.isRow || o.resolve().isOpen)
}
