package lint

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// tree is the syntax tree of a file, with its local variables resolved.
type tree struct {
	file      string
	text      []byte
	lines     [][]byte
	comments  comments.File
	nodes     []any // statements and expressions, each before its parts
	spans     map[any]span
	variables []*variable
	named     map[*ast.IdentExpr]*variable // no entry: a global
	copies    map[ast.Expr]*variable       // by the value in their local statement
	params    map[*ast.FunctionExpr][]*variable
	selves    map[*ast.FunctionExpr]*variable // of methods
	functions map[int][]*ast.FunctionExpr     // by their first line
	numbered  []*ast.FunctionExpr             // by lua.Origin.Number
	texts     map[string]bool                 // all string literals, with the names of fields
	gotoName  string                          // see lua.Syntax

	scope []*variable // while the tree is built
}

// span is the place of a node: it and its parts are nodes[lo:hi].
type span struct {
	lo, hi int
	parent any               // nil: the file
	within *ast.FunctionExpr // the innermost function around it; nil: the file
}

// variable is a local variable.
type variable struct {
	name       string
	line       int      // of its local statement
	value      ast.Expr // the expression whose result it begins with; nil: none
	result     int      // which result of value, from 0
	isLoop     bool     // value is the iterator of a loop
	isAssigned bool     // it may have another value later
	uses       []*ast.IdentExpr
	owner      *ast.FunctionExpr // the function that declares it; nil: the file
	sources    []source          // all that it is given, unless it is a parameter or belongs to a loop
}

// source is a result of an expression that is given to a variable.
type source struct {
	expr   ast.Expr
	result int
	before *variable // gets the result before it, as ok does in ok, v = pcall(f); may be nil
}

// sourceOf returns what the target i of an assignment gets.
func sourceOf(values []ast.Expr, i int, before *variable) source {
	last := min(i, len(values)-1)
	if last == i {
		before = nil
	}
	return source{values[last], i - last, before}
}

// newTree parses a file. If that fails, the tree has no nodes.
func newTree(file string, text []byte) *tree {
	syntax, _ := lua.Parse(lua.File{Name: file, Text: text})
	t := &tree{
		file: file, lines: bytes.Split(text, []byte("\n")), spans: map[any]span{},
		named: map[*ast.IdentExpr]*variable{}, params: map[*ast.FunctionExpr][]*variable{},
		functions: map[int][]*ast.FunctionExpr{}, selves: map[*ast.FunctionExpr]*variable{},
		texts: map[string]bool{}, gotoName: syntax.Goto, text: text, comments: comments.Split(text),
		copies: map[ast.Expr]*variable{},
	}
	t.block(nil, syntax.Chunk)
	byParameters := map[*ast.ParList]*ast.FunctionExpr{}
	for _, node := range t.nodes {
		if f, ok := node.(*ast.FunctionExpr); ok {
			byParameters[f.ParList] = f
		}
	}
	for _, list := range syntax.Functions {
		t.numbered = append(t.numbered, byParameters[list])
	}
	return t
}

// block adds statements, and then an expression that is in their scope.
func (t *tree) block(parent any, statements []ast.Stmt, last ...ast.Expr) {
	n := len(t.scope)
	for _, s := range statements {
		t.add(parent, s)
	}
	t.addAll(parent, last...)
	t.scope = t.scope[:n]
}

func (t *tree) addAll(parent any, list ...ast.Expr) {
	for _, e := range list {
		if e != nil {
			t.add(parent, e)
		}
	}
}

func (t *tree) add(parent, node any) {
	s := span{lo: len(t.nodes), parent: parent, within: t.spans[parent].within}
	if f, ok := parent.(*ast.FunctionExpr); ok {
		s.within = f
	}
	t.nodes, t.spans[node] = append(t.nodes, node), s
	if e, ok := node.(ast.Expr); ok {
		t.addOperands(e)
	} else {
		t.addParts(node)
	}
	s.hi = len(t.nodes)
	t.spans[node] = s
}

func (t *tree) addParts(statement any) {
	n := len(t.scope)
	switch s := statement.(type) {
	case *ast.LocalAssignStmt:
		t.addLocals(s)
		return
	case *ast.AssignStmt:
		t.addAll(s, slices.Concat(s.Rhs, s.Lhs)...)
		t.assign(s.Lhs, s.Rhs)
	case *ast.FuncCallStmt:
		t.add(s, s.Expr)
	case *ast.DoBlockStmt:
		t.block(s, s.Stmts)
	case *ast.WhileStmt:
		t.add(s, s.Condition)
		t.block(s, s.Stmts)
	case *ast.RepeatStmt:
		t.block(s, s.Stmts, s.Condition)
	case *ast.IfStmt:
		t.add(s, s.Condition)
		t.block(s, s.Then)
		t.block(s, s.Else)
	case *ast.NumberForStmt:
		t.addAll(s, s.Init, s.Limit, s.Step)
		t.declare(s, &variable{name: s.Name})
		t.block(s, s.Stmts)
	case *ast.GenericForStmt:
		t.addAll(s, s.Exprs...)
		for i, name := range s.Names {
			t.declare(s, &variable{name: name, value: s.Exprs[0], result: i, isLoop: true})
		}
		t.block(s, s.Stmts)
	case *ast.FuncDefStmt:
		t.restore(&s.Name.Method)
		t.addAll(s, s.Name.Func, s.Name.Receiver, s.Func)
		t.assign([]ast.Expr{s.Name.Func}, []ast.Expr{s.Func})
	case *ast.ReturnStmt:
		t.addAll(s, s.Exprs...)
	}
	t.scope = t.scope[:n]
}

func (t *tree) assign(targets, values []ast.Expr) {
	var before *variable
	for i, e := range targets {
		v := t.variableOf(e)
		if v != nil {
			v.isAssigned, v.sources = true, append(v.sources, sourceOf(values, i, before))
		}
		before = v
	}
}

func (t *tree) addLocals(s *ast.LocalAssignStmt) {
	isRecursive := len(s.Names) == 1 && len(s.Exprs) == 1 && is[*ast.FunctionExpr](s.Exprs[0])
	if !isRecursive {
		t.addAll(s, s.Exprs...)
	}
	var before *variable
	for i, name := range s.Names {
		v := &variable{name: name, line: s.Line()}
		if len(s.Exprs) > 0 {
			v.sources = []source{sourceOf(s.Exprs, i, before)}
			v.value, v.result = v.sources[0].expr, v.sources[0].result
		}
		if i < len(s.Exprs) {
			t.copies[v.value] = v
		}
		before = t.declare(s, v)
	}
	if isRecursive {
		t.addAll(s, s.Exprs...)
	}
}

func (t *tree) addOperands(expr ast.Expr) {
	switch e := expr.(type) {
	case *ast.IdentExpr:
		for _, v := range slices.Backward(t.scope) {
			if v.name == e.Value {
				t.named[e], v.uses = v, append(v.uses, e)
				return
			}
		}
	case *ast.StringExpr:
		t.restore(&e.Value)
		t.texts[e.Value] = true
	case *ast.AttrGetExpr:
		t.addAll(e, e.Object, e.Key)
	case *ast.TableExpr:
		for _, f := range e.Fields {
			t.addAll(e, f.Key, f.Value)
		}
	case *ast.FuncCallExpr:
		t.restore(&e.Method)
		t.addAll(e, e.Func, e.Receiver)
		t.addAll(e, e.Args...)
	case *ast.LogicalOpExpr:
		t.addAll(e, e.Lhs, e.Rhs)
	case *ast.RelationalOpExpr:
		t.addAll(e, e.Lhs, e.Rhs)
	case *ast.StringConcatOpExpr:
		t.addAll(e, e.Lhs, e.Rhs)
	case *ast.ArithmeticOpExpr:
		t.addAll(e, e.Lhs, e.Rhs)
	case *ast.UnaryMinusOpExpr:
		t.add(e, e.Expr)
	case *ast.UnaryNotOpExpr:
		t.add(e, e.Expr)
	case *ast.UnaryLenOpExpr:
		t.add(e, e.Expr)
	case *ast.FunctionExpr:
		t.addFunction(e)
	}
}

func (t *tree) addFunction(e *ast.FunctionExpr) {
	n := len(t.scope)
	t.functions[e.Line()] = append(t.functions[e.Line()], e)
	if s, ok := t.parent(e).(*ast.FuncDefStmt); ok && s.Name.Receiver != nil {
		t.selves[e] = t.declare(e, &variable{name: "self"})
	}
	for _, name := range e.ParList.Names {
		t.params[e] = append(t.params[e], t.declare(e, &variable{name: name}))
	}
	t.block(e, e.Stmts)
	t.scope = t.scope[:n]
}

// declare adds a variable of a statement or a function.
func (t *tree) declare(node any, v *variable) *variable {
	if v.owner, _ = node.(*ast.FunctionExpr); v.owner == nil {
		v.owner = t.spans[node].within
	}
	t.scope, t.variables = append(t.scope, v), append(t.variables, v)
	return v
}

// restore gives a field that is named goto its name back.
func (t *tree) restore(name *string) {
	if *name == t.gotoName && *name != "" {
		*name = "goto"
	}
}

// ownNodes returns the nodes of a function, or of the file for nil, without those of the functions
// within it.
func (t *tree) ownNodes(f *ast.FunctionExpr) (nodes []any) {
	lo, hi := 0, len(t.nodes)
	if f != nil {
		lo, hi = t.spans[f].lo+1, t.spans[f].hi
	}
	for i := lo; i < hi; i++ {
		nodes = append(nodes, t.nodes[i])
		if inner, ok := t.nodes[i].(*ast.FunctionExpr); ok {
			i = t.spans[inner].hi - 1
		}
	}
	return nodes
}

// shape describes a node and its parts, without their lines.
func (t *tree) shape(root any) (words []string) {
	for _, node := range t.below(root) {
		var detail any
		switch n := node.(type) {
		case *ast.IdentExpr:
			detail = n.Value
		case *ast.StringExpr:
			detail = n.Value
		case *ast.NumberExpr:
			detail = n.Value
		case *ast.FuncCallExpr:
			detail = n.Method
		case *ast.LogicalOpExpr:
			detail = n.Operator
		case *ast.RelationalOpExpr:
			detail = n.Operator
		case *ast.ArithmeticOpExpr:
			detail = n.Operator
		}
		words = append(words, fmt.Sprintf("%T %d %v", node, len(t.below(node)), detail))
	}
	return words
}
