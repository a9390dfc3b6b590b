//go:build !quick

package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// RoleOf says what a name that a file has once is used for, or returns an empty string for a
// variable. It reads only the text around the name, and none of the tables of the checker.
func RoleOf(text []byte, name string) string {
	t := newTree("", text)
	for _, node := range t.nodes {
		if call, ok := node.(*ast.FuncCallExpr); ok && call.Method == name {
			return "method"
		}
		if textOf(node) != name {
			continue
		}
		if get, ok := t.parent(node).(*ast.AttrGetExpr); ok && get.Key == node {
			return t.roleOfField(get)
		}
		if table, ok := t.parent(node).(*ast.TableExpr); ok && fieldOf(table, name) != nil {
			return t.roleOfKey(table)
		}
		return t.roleOfString(node)
	}
	return ""
}

func (t *tree) roleOfField(get *ast.AttrGetExpr) string {
	a, isRead := t.accessOf(get)
	switch root, _, _ := strings.Cut(describe(get), "."); {
	case is[*ast.FuncDefStmt](t.parent(get)):
		return "chosen: function"
	case root == "ctx":
		return "function of ctx"
	case root == "request" || root == "answer":
		return "field of a request or answer"
	case a.isCalled || t.global(get.Object) != "":
		return "function of a library or module"
	case isRead:
		return "data: field that is read"
	}
	return "chosen: field that is written"
}

// keyOf returns the name under which a constructor has a node, or an empty string.
func (t *tree) keyOf(node any) string {
	if table, ok := t.parent(node).(*ast.TableExpr); ok {
		for _, f := range table.Fields {
			if f.Value == node {
				return textOf(f.Key)
			}
		}
	}
	return ""
}

// calledWith returns the function that has a node as an argument, and the number of that.
func (t *tree) calledWith(node any) (function string, i int) {
	call, ok := t.parent(node).(*ast.FuncCallExpr)
	switch {
	case !ok:
		return "", 0
	case call.Method != "":
		return ":" + call.Method, slices.Index(call.Args, node.(ast.Expr))
	}
	return describe(call.Func), slices.Index(call.Args, node.(ast.Expr))
}

func (t *tree) roleOfKey(table *ast.TableExpr) string {
	function, _ := t.calledWith(table)
	_, isReturned := t.parent(table).(*ast.ReturnStmt)
	switch key, outer := t.keyOf(table), t.keyOf(t.parent(table)); {
	case isReturned && t.spans[table].within == nil, key == "limits":
		return "field of the script"
	case slices.Contains([]string{"commands", "queries", "internal"}, key):
		return "chosen: function"
	case key == "indexes":
		return "chosen: index"
	case key == "schedules":
		return "timer command or callback"
	case outer == "indexes", outer == "schedules", fieldOf(table, "by") != nil,
		fieldOf(table, "reverse") != nil, fieldOf(table, "run") != nil, fieldOf(table, "webhook") != nil,
		function == "state.map", function == "time.add",
		strings.HasPrefix(function, ":") && function != ":set" && function != ":call":
		return "option"
	case isReturned && len(t.params[t.spans[table].within]) > 0 &&
		t.params[t.spans[table].within][0].name == "request":
		return "field of a response"
	}
	return "chosen: field that is written"
}

func (t *tree) roleOfString(node any) string {
	function, i := t.calledWith(node)
	outerFunction, _ := t.calledWith(t.parent(node))
	switch key := t.keyOf(node); {
	case key == "by", function == "page" && i == 0:
		return "index"
	case key == "order", key == "each", t.keyOf(t.parent(t.parent(node))) == "indexes":
		return "field of an index"
	case function == "timer.at" && i == 1, (function == ":call" || function == ":request") && i == 1:
		return "timer command or callback"
	case key == "open", key == "method", key == "zone", strings.Contains(textOf(node), "/"):
		return "value of an option, or zone"
	case function == "library", function == "require":
		return "library or module"
	case outerFunction == "wait":
		return "topic of a wait"
	case is[*ast.RelationalOpExpr](t.parent(node)):
		if t.callOf(t.parent(node).(*ast.RelationalOpExpr).Lhs, "type") != nil {
			return "name of a type"
		}
		return "data: string that is compared"
	}
	return "chosen: code, topic, name or value"
}
