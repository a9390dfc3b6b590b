// Package lint finds probable mistakes in the syntax trees of a script that has loaded, and in a
// push or rollback. It changes no result. A rule stays silent unless it is sure what a name refers
// to, because a warning that is often wrong is worse than none. The rules of type flow follow
// values through calls and modules; the others read one file at a time. bundle.Severities lists
// the warnings.
package lint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Subject is a script that has loaded, which limits the depth of its syntax trees.
type Subject struct {
	*script.Script
	Text        []byte // the bundle
	Description core.Description
	Answer      []byte // encoded: an answer of a service that has every field; may be nil
}

// checker runs the rules on a script.
type checker struct {
	Subject
	trees    []*tree // the main file first
	warnings []*bundle.ScriptError

	types      *declarations
	signatures map[*ast.FunctionExpr]signature
	parameters map[*variable]string // see declaredType
	tests      map[part][]ast.Expr  // see isOptionalArgument
}

// Warnings returns the warnings about a script whose main file has a name, in no order. Comments
// have not silenced any yet.
func Warnings(s Subject, file string) []*bundle.ScriptError {
	c := newChecker(s, file)
	w := c.follow()
	isReadOnly := c.readOnly(w)
	for _, t := range c.trees {
		for _, node := range t.nodes {
			c.checkSyntax(t, node)
		}
		c.checkRows(t, isReadOnly)
		c.checkRowTypes(t)
	}
	c.checkTypes()
	c.checkAnnotations()
	c.checkFunctions()
	c.checkRoutes()
	c.checkSchedules()
	if w != nil {
		w.checkGlobals()
		w.checkFields()
		w.checkCalls()
		w.checkRowValues()
		w.checkCaught(nil)
		w.checkDeclared()
		w.report()
	}
	return c.warnings
}

func newChecker(s Subject, file string) *checker {
	files, _ := bundle.Unbundle(s.Text)
	c := &checker{
		Subject: s, types: newDeclarations(files), signatures: map[*ast.FunctionExpr]signature{},
		tests: map[part][]ast.Expr{},
	}
	for i, f := range files {
		if i > 0 {
			file = f.Module + ".lua"
		}
		c.trees = append(c.trees, newTree(file, f.Text))
	}
	return c
}

func (c *checker) warn(name string, t *tree, at any, format string, args ...any) {
	line := max(1, at.(ast.PositionHolder).Line())
	c.warnings = append(c.warnings, bundle.Warn(name, t.file, line, fmt.Sprintf(format, args...)))
}

// doubtIf makes the last warning advice if a condition holds; see bundle.Doubt.
func (c *checker) doubtIf(mayBeRight bool) {
	if mayBeRight {
		bundle.Doubt(c.warnings[len(c.warnings)-1])
	}
}

// treeOf returns the tree of a module, or else that of the main file.
func (c *checker) treeOf(file string) *tree {
	if i := slices.IndexFunc(c.trees[1:], func(t *tree) bool { return t.file == file }); i >= 0 {
		return c.trees[1+i]
	}
	return c.trees[0]
}

// function is a function that the table of a script names.
type function struct {
	*tree
	name string
	expr *ast.FunctionExpr
}

// find returns a function of the script, unless another in its line has the same parameters.
func (c *checker) find(kind script.Kind, name string) (f function, ok bool) {
	file, line, parameters := c.Declared(kind, name)
	return c.findAt(name, file, line, parameters)
}

func (c *checker) findAt(name, file string, line int, parameters []string) (f function, ok bool) {
	f, n := function{tree: c.treeOf(file), name: name}, 0
	for _, e := range f.functions[line] {
		if slices.Equal(e.ParList.Names, parameters) {
			f.expr, n = e, n+1
		}
	}
	return f, n == 1
}

// findAll returns the functions with the keys of a map as their names, each function once.
func findAll[V any](c *checker, kind script.Kind, names map[string]V) (all []function) {
	seen := map[*ast.FunctionExpr]bool{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if f, ok := c.find(kind, name); ok && !seen[f.expr] {
			all, seen[f.expr] = append(all, f), true
		}
	}
	return all
}

// own returns the nodes of a function, without those of the functions within it.
func (f function) own() []any { return f.ownNodes(f.expr) }
