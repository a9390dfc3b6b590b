package lint

import (
	"slices"
	"strconv"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file names the calls that fail with lua.Rules.WrittenNils.

// checkNils looks for nil where it once deleted a row or widened a range.
func (w *flow) checkNils(c *call) {
	whole := claim{c.in.tree, c.expr, "nil" + strconv.Itoa(len(c.args))} // as in checkCount
	switch name := c.name(); {
	case name == "map:set" && len(c.args) == 2 && !isMulti(c.arg(1)):
		w.reject(whole, "written-nil", "set fails without a value; %s", c.howToDelete())
	case name == "map:set":
		w.checkStored(c, whole, c.arg(2))
	case name == "value:set" && len(c.args) == 1 && !isMulti(c.args[0]):
		w.reject(whole, "written-nil", "set fails without a value; %s", c.howToDelete())
	case name == "value:set":
		w.checkStored(c, whole, c.arg(1))
	case name == "map:remove" && isUnbounded(c):
		w.reject(whole, "unbounded-remove", "remove fails without a bound; to delete every row, write "+
			"remove { all = true }")
	default:
		w.accept(whole)
	}
	if items, ok := c.in.soleValue(c.arg(1)).(*ast.TableExpr); ok && c.name() == "map:set_all" {
		for _, item := range items.Fields {
			if !is[*ast.NilExpr](item.Value) { // it makes no item
				w.checkStored(c, claim{c.in.tree, item.Value, "nil"}, item.Value)
			}
		}
	}
	if c.builtin != nil && len(c.builtin.Options) > 0 {
		w.checkBounds(c)
	}
}

// howToDelete returns the advice for a call that stores nil.
func (c *call) howToDelete() string {
	if c.name() == "value:set" {
		return "to delete the value, call delete()"
	}
	return "to delete the row, call delete(key)"
}

// checkStored judges the value of a row or a state.value.
func (w *flow) checkStored(c *call, at claim, value ast.Expr) {
	method, advice := c.builtin.ShortName(), c.howToDelete()
	if name := c.in.global(c.in.soleValue(value)); name == "json.null" || name == "cjson.null" {
		w.reject(at, "written-nil", "%s fails if the value is %s; %s", method, name, advice)
	} else if !w.checkNil(at, value, method+" fails if the value is nil", advice) {
		w.accept(at)
	}
}

// checkBounds judges the options of a removal, and the values in the prefix of any call.
func (w *flow) checkBounds(c *call) {
	options, ok := c.in.soleValue(c.arg(c.builtin.OptionsAt)).(*ast.TableExpr)
	if !ok {
		return
	}
	fails := c.builtin.ShortName() + " fails if "
	for _, f := range options.Fields {
		if name := textOf(f.Key); c.isRemoval() && slices.Contains(lua.RangeOptions[:], name) {
			w.checkNil(claim{c.in.tree, f.Value, "nil"}, f.Value, fails+name+" is nil",
				"set the option only if there is a value")
		}
	}
	if prefix, ok := c.in.soleValue(fieldOf(options, "prefix")).(*ast.TableExpr); ok {
		for _, f := range prefix.Fields {
			w.checkNil(claim{c.in.tree, f.Value, "nil"}, f.Value, fails+"the prefix has nil",
				"add a value to the prefix only if there is one")
		}
	}
}

func (c *call) isRemoval() bool {
	return c.name() == "map:remove" || c.name() == "map:remove_value"
}

// checkNil rejects an expression that is meant to be nil at times, and reports whether it has.
func (w *flow) checkNil(at claim, e ast.Expr, problem, advice string) bool {
	value := at.soleValue(e)
	if either, ok := value.(*ast.LogicalOpExpr); ok && either.Operator == "or" {
		value = either.Rhs
	}
	switch {
	case is[*ast.NilExpr](value):
		w.reject(at, "written-nil", "%s; %s", problem, advice)
	case w.isOptionalArgument(at.tree, e):
		w.reject(at, "optional-nil", "%s is optional, and %s; %s", describe(e), problem, advice)
	default:
		return false
	}
	return true
}

// isUnbounded reports whether the options of a call of remove surely say nothing of which rows.
func isUnbounded(c *call) bool {
	options, ok := c.in.soleValue(c.arg(1)).(*ast.TableExpr)
	mayNarrow := func(f *ast.Field) bool {
		return !slices.Contains([]string{"by", "open", "reverse"}, textOf(f.Key))
	}
	return len(c.args) == 1 && c.expr.Receiver != nil ||
		ok && !slices.ContainsFunc(options.Fields, mayNarrow)
}

// soleValue follows the copies that have no other use, which could test or change the value.
func (t *tree) soleValue(e ast.Expr) ast.Expr {
	for range maxAliases {
		if v := t.variableOf(e); v.isCopy() && len(v.uses) == 1 {
			e = v.value
		}
	}
	return e
}

// isOptionalArgument reports whether an expression is a parameter of a command or a query, or a
// field of one, that is declared optional and that the function does not test.
func (c *checker) isOptionalArgument(t *tree, use ast.Expr) bool {
	e, field := use, ""
	if get, ok := t.original(e).(*ast.AttrGetExpr); ok && textOf(get.Key) != "" {
		e, field = get.Object, textOf(get.Key)
	}
	v := t.variableOf(t.original(e))
	if v == nil || v.isAssigned || !c.isOptional(v, field) {
		return false
	}
	tests, ok := c.tests[part{v, field}]
	if !ok {
		for _, other := range v.uses {
			tests = t.appendTests(tests, other, field)
		}
		c.tests[part{v, field}] = tests
	}
	return !slices.ContainsFunc(tests, func(test ast.Expr) bool { return test != use })
}

// part is a variable or, if field is not empty, a field of it.
type part struct {
	*variable
	field string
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

// appendTests appends the expressions by which a use of a variable may notice that it is nil or, if
// field is not empty, that this field is nil. Only a table constructor, a return statement and a
// copy that is used like this are sure not to notice.
func (t *tree) appendTests(tests []ast.Expr, use ast.Expr, field string) []ast.Expr {
	get, isIndexed := t.parent(use).(*ast.AttrGetExpr)
	switch v := t.copies[use]; {
	case isIndexed && field != "" && textOf(get.Key) != "":
		if textOf(get.Key) == field {
			return t.appendTests(tests, get, "")
		}
	case v.isCopy():
		for _, u := range v.uses {
			tests = t.appendTests(tests, u, field)
		}
	case !is[*ast.TableExpr](t.parent(use)) && !is[*ast.ReturnStmt](t.parent(use)):
		return append(tests, use)
	}
	return tests
}

// isOptional reports whether a variable is a parameter of a command or a query whose type, or that
// of a field, is optional.
func (c *checker) isOptional(v *variable, field string) bool {
	text := c.declaredType(v)
	if text == "" {
		return false
	}
	declared := c.types.all.Names.OrAny(text)
	if field != "" {
		declared = declared.Field(field)
	}
	return declared != nil && declared.IsOptional() && declared.String() != "any"
}

// declaredType returns the type of a parameter of a command or a query, or an empty string.
func (c *checker) declaredType(v *variable) string {
	if c.parameters != nil {
		return c.parameters[v]
	}
	c.parameters = map[*variable]string{}
	for _, d := range c.Description.Functions {
		kind := script.Command
		if d.IsQuery {
			kind = script.Query
		}
		f, ok := c.find(kind, d.Name)
		for i, p := range f.params[f.expr] {
			text := d.Declared[p.name]
			if text == "" && i < len(d.Annotations) {
				text = d.Annotations[i].Type
			}
			if ok && c.parameters[p] == "" {
				c.parameters[p] = text
			}
		}
	}
	return c.parameters[v]
}
