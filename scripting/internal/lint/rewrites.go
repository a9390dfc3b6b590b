package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Rewrite is a function by which a version changes the data of earlier ones.
type Rewrite struct {
	Name string // migrate, or convert.MAP

	// isClosed says that statements determine what the function does. Besides its own variables, it
	// uses only collections, constants and functions of which that holds too.
	isClosed   bool
	statements []string // the shape of each, with those of the constants and functions that it uses
	texts      []string // its string literals and names of fields
	assigned   []string // the fields that it assigns

	collections []string // those that it uses, as far as the text tells

	tests      []func(from float64) bool // the comparisons of its first parameter with numbers
	isComputed bool                      // that parameter may have other uses
}

// Rewrites returns the functions of convert of a script, and then its migrate.
func Rewrites(s Subject) (all []Rewrite) {
	c, vm := newChecker(s, ""), language.Inspect(s.Script)
	add := func(name string, value func() lua.Value) { all = append(all, c.rewrite(vm, name, value)) }
	for _, m := range s.Collections {
		if m.Converts && s.Migrations == nil {
			add("convert."+m.Name, func() lua.Value {
				return vm.Result().Table().Field("convert").Table().Field(m.Name)
			})
		}
	}
	if s.Has(script.Migrate) {
		add("migrate", func() lua.Value { return vm.Function(script.Migrate, "") })
	}
	return all
}

// rollbackOf returns the function rollback of a script that has one.
func rollbackOf(s Subject) Rewrite {
	vm := language.Inspect(s.Script)
	value := func() lua.Value { return vm.Function(script.Rollback, "") }
	return newChecker(s, "").rewrite(vm, "rollback", value)
}

// rewrite reads a function, unless vm is nil.
func (c *checker) rewrite(vm *language.Inspection, name string, value func() lua.Value) Rewrite {
	r := Rewrite{Name: name, isComputed: true}
	if vm != nil {
		if o, ok := vm.OriginOf(value()); ok {
			t := c.treeOf(o.Module + ".lua")
			r.read(t, t.numbered[o.Number])
		}
	}
	return r
}

// Includes reports whether r has all the statements of other, as often and in the same order.
func (r Rewrite) Includes(other Rewrite) bool {
	missing := other.statements
	for _, s := range r.statements {
		if len(missing) > 0 && missing[0] == s {
			missing = missing[1:]
		}
	}
	return r.Name == other.Name && other.isClosed && len(missing) == 0
}

// Covers judges whether r does the work of skipped, the function of that name in a version that a
// machine leaves out. The machine runs the version from. before is the version with the migrate
// that precedes skipped, or from if that is higher. isKnown is false if the texts do not tell.
//
// Unless r includes skipped, a migrate must tell the versions before skipped from that version, and
// a convert must at least name a field that skipped assigns.
func (r Rewrite) Covers(skipped Rewrite, from, before, version int) (covers, isKnown bool) {
	separates := func(test func(float64) bool) bool {
		return test(float64(from)) == test(float64(before)) &&
			test(float64(before)) != test(float64(version))
	}
	isNamed := func(field string) bool { return slices.Contains(r.texts, field) }
	switch {
	case r.Name != skipped.Name:
		return false, true
	case r.Name == "migrate" && from >= version && len(r.tests) > 0: // they take skipped for done
		return false, true
	case r.Includes(skipped), r.Name == "migrate" && slices.ContainsFunc(r.tests, separates):
		return true, true
	case r.Name == "migrate" && !r.isComputed && (r.isClosed || len(r.tests) > 0):
		return false, true
	case r.Name != "migrate" && r.isClosed && len(skipped.assigned) > 0 &&
		!slices.ContainsFunc(skipped.assigned, isNamed):
		return false, true
	}
	return false, false
}

func (r *Rewrite) read(t *tree, f *ast.FunctionExpr) {
	r.isClosed, r.isComputed = true, f.ParList.HasVargs
	for _, s := range f.Stmts {
		if last, ok := s.(*ast.ReturnStmt); ok && len(last.Exprs) == 1 &&
			slices.Contains(t.params[f], t.variableOf(last.Exprs[0])) {
			continue // it returns the row
		}
		r.statements = append(r.statements, strings.Join(r.expand(t, s, f, map[*variable]bool{}), "\n"))
	}
	if len(t.params[f]) == 0 {
		return
	}
	from := t.params[f][0]
	for _, use := range from.uses {
		if test := t.testOf(use); test != nil && !from.isAssigned {
			r.tests = append(r.tests, test)
		} else {
			r.isComputed = true
		}
	}
}

// expand returns the shape of a node in scope, and then those of the values of the variables that
// it uses from outside scope.
func (r *Rewrite) expand(t *tree, root, scope any, seen map[*variable]bool) []string {
	words, inner := t.shape(root), t.spans[scope]
	for _, node := range t.below(root) {
		r.noteFields(node)
		v := t.variableOf(node)
		if v == nil || seen[v] ||
			v.owner != nil && inner.lo <= t.spans[v.owner].lo && t.spans[v.owner].lo < inner.hi {
			continue
		}
		seen[v] = true
		switch {
		case v.isAssigned || v.isLoop || v.result > 0:
			r.isClosed = false
		case is[*ast.FunctionExpr](v.value), is[*ast.NumberExpr](v.value), is[*ast.StringExpr](v.value):
			words = append(words, r.expand(t, v.value, v.value, seen)...)
		case !t.declaresCollection(v.value):
			r.isClosed = false
		default:
			if args := v.value.(*ast.FuncCallExpr).Args; len(args) > 0 {
				r.collections = append(r.collections, textOf(args[0]))
			}
		}
	}
	return words
}

func (r *Rewrite) noteFields(node any) {
	switch n := node.(type) {
	case *ast.StringExpr:
		r.texts = append(r.texts, n.Value)
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			if field, ok := target.(*ast.AttrGetExpr); ok && textOf(field.Key) != "" {
				r.assigned = append(r.assigned, textOf(field.Key))
			}
		}
	}
}

// declaresCollection reports whether a node is a call such as state.map("orders").
func (t *tree) declaresCollection(node any) bool {
	call, ok := node.(*ast.FuncCallExpr)
	if !ok {
		return false
	}
	field, ok := call.Func.(*ast.AttrGetExpr)
	if !ok {
		return false
	}
	library, ok := field.Object.(*ast.IdentExpr)
	return ok && library.Value == "state" && t.named[library] == nil
}

// testOf returns the comparison with a number of which a variable is one side, or nil.
func (t *tree) testOf(use *ast.IdentExpr) func(float64) bool {
	e, ok := t.parent(use).(*ast.RelationalOpExpr)
	if !ok {
		return nil
	}
	other, isLeft := e.Lhs, e.Lhs == use
	if isLeft {
		other = e.Rhs
	}
	literal, ok := t.valueOf(other).(*ast.NumberExpr)
	if !ok {
		return nil
	}
	n, err := strconv.ParseFloat(literal.Value, 64)
	switch {
	case err != nil:
		return nil
	case e.Operator == "==" || e.Operator == "~=": // only a difference between two results counts
		return func(x float64) bool { return x == n }
	case (e.Operator == "<" || e.Operator == ">=") == isLeft:
		return func(x float64) bool { return x < n }
	}
	return func(x float64) bool { return x <= n }
}
