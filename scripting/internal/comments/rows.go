package comments

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

var (
	typeLine       = quote.Pattern(`^---\s*@type\s+(.*)`)
	trailingType   = quote.Pattern(`\s---\s*@type\s+(.*)`)
	collectionType = quote.Pattern(`^\s*tidelock\.(Map|Value)\s*<`)
	anyRows        = quote.Pattern(`^\s*($|(any|tidelock\.(Map|Value))\b)`)
	anyRowType     = quote.Pattern(`tidelock\.(Map|Value)\s*<`)
)

// MayHaveRowTypes reports whether RowTypes can find anything in a source.
func MayHaveRowTypes(text []byte) bool { return anyRowType().Match(text) }

// RowType is tidelock.Map<T> or tidelock.Value<T> in the ---@type of a call's result, as in:
//
//	---@type tidelock.Map<Order>, tidelock.Value<integer>
//	local orders, last = state.map("orders"), state.value("last", 0)
type RowType struct {
	Name     string // the call's first argument, if that is a string literal
	IsDirect bool   // the function is written as state.map or state.value
	CallLine int

	// The assignment has so many Calls of such functions in that line, and this one is at Position.
	Position, Calls int

	Line    int  // of the comment
	IsValue bool // it is tidelock.Value
	Type    *valuetype.Type
	Err     error // if it is not nil, there is no Type
}

// RowTypes returns the row types in a file that has loaded, in the order of its statements.
func (ds *Declarations) RowTypes(text []byte) []RowType {
	if !MayHaveRowTypes(text) {
		return nil
	}
	return ds.rowTypes(text, false)
}

// AllRowTypes is RowTypes with an error for each call of state.map or state.value whose type is of
// another form, such as table<string, Order>.
func (ds *Declarations) AllRowTypes(text []byte) []RowType {
	if !bytes.Contains(text, []byte("@type")) {
		return nil
	}
	return ds.rowTypes(text, true)
}

func (ds *Declarations) rowTypes(text []byte, withOthers bool) (found []RowType) {
	syntax, _ := lua.Parse(lua.File{Text: text}) // after an error it has no statements
	lines := Split(text)
	eachAssignment(reflect.ValueOf(syntax.Chunk), func(line int, values []ast.Expr) {
		if !slices.ContainsFunc(values, isPlainCall) {
			return
		}
		list, at := lines.typeComment(line)
		for i, item := range splitTypes(list) {
			if i < len(values) && isPlainCall(values[i]) && (collectionType().MatchString(item) ||
				withOthers && declaresCollection(values[i]) && !anyRows().MatchString(item)) {
				found = append(found, ds.rowType(values, i, item, at))
			}
		}
	})
	return found
}

func isPlainCall(e ast.Expr) bool {
	call, ok := e.(*ast.FuncCallExpr)
	return ok && call.Func != nil
}

// isDirect reports whether an expression calls a function of the table state.
func isDirect(e ast.Expr) bool {
	if call, ok := e.(*ast.FuncCallExpr); ok {
		if field, ok := call.Func.(*ast.AttrGetExpr); ok {
			library, ok := field.Object.(*ast.IdentExpr)
			return ok && library.Value == "state"
		}
	}
	return false
}

// declaresCollection reports whether an expression calls state.map or state.value.
func declaresCollection(e ast.Expr) bool {
	if !isDirect(e) {
		return false
	}
	name, ok := e.(*ast.FuncCallExpr).Func.(*ast.AttrGetExpr).Key.(*ast.StringExpr)
	return ok && (name.Value == "map" || name.Value == "value")
}

// rowType reads the type of value i of an assignment.
func (ds *Declarations) rowType(values []ast.Expr, i int, text string, line int) RowType {
	call, head := values[i].(*ast.FuncCallExpr), collectionType().FindStringSubmatch(text)
	r := RowType{IsDirect: isDirect(call), CallLine: call.Line(), Line: line}
	for j, e := range values {
		if j == i {
			r.Position = r.Calls
		}
		if j == i || isDirect(e) && e.Line() == r.CallLine {
			r.Calls++
		}
	}
	if len(call.Args) > 0 {
		if name, ok := call.Args[0].(*ast.StringExpr); ok {
			r.Name = name.Value
		}
	}
	if head == nil {
		r.Err = errors.New("write the type as tidelock.Map<ROW> or tidelock.Value<T>")
		return r
	}
	r.IsValue = head[1] == "Value"
	t, rest, err := ds.Names.Parse(text[len(head[0]):])
	switch {
	case err != nil:
		r.Err = err
	case !strings.HasPrefix(rest, ">"):
		r.Err = fmt.Errorf("tidelock.%s takes one type, as in tidelock.%[1]s<Order>", head[1])
	default:
		r.Type = t
	}
	return r
}

// typeComment returns what follows ---@type at the end of a line, or else in the comment above it.
func (f File) typeComment(line int) (text string, at int) {
	if line < 1 || line > len(f) {
		return "", 0
	}
	if found := trailingType().FindStringSubmatch(f[line-1]); found != nil {
		return found[1], line
	}
	for at = line - 1; at > 0 && isComment(f[at-1]); at-- {
		if found := typeLine().FindStringSubmatch(strings.TrimSpace(f[at-1])); found != nil {
			return found[1], at
		}
	}
	return "", 0
}

// splitTypes splits a text at the commas outside of brackets and strings.
func splitTypes(text string) (list []string) {
	start, depth, quote := 0, 0, rune(0)
	for i, c := range text {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case strings.ContainsRune("<{[(", c):
			depth++
		case strings.ContainsRune(">}])", c):
			depth--
		case c == ',' && depth == 0:
			list, start = append(list, text[start:i]), i+1
		}
	}
	return append(list, text[start:])
}

// eachAssignment visits the values of each assignment, and of each named field of a table
// constructor, with the line that it begins in. Only the first of a line can have a comment, so it
// visits no other.
func eachAssignment(tree reflect.Value, visit func(line int, values []ast.Expr)) {
	seen := map[int]bool{}
	eachNode(tree, func(node any) {
		line, values := 0, []ast.Expr(nil)
		switch n := node.(type) {
		case *ast.LocalAssignStmt:
			line, values = n.Line(), n.Exprs
		case *ast.AssignStmt:
			line, values = n.Line(), n.Rhs
		case *ast.Field:
			line, values = n.Value.Line(), []ast.Expr{n.Value}
		}
		if values != nil && !seen[line] {
			seen[line] = true
			visit(line, values)
		}
	})
}

// eachNode visits the nodes of a syntax tree, each before its parts. Loading has limited the depth.
func eachNode(v reflect.Value, visit func(node any)) {
	switch v.Kind() {
	case reflect.Interface:
		eachNode(v.Elem(), visit)
	case reflect.Pointer:
		if !v.IsNil() {
			visit(v.Interface())
			eachNode(v.Elem(), visit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			eachNode(v.Field(i), visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachNode(v.Index(i), visit)
		}
	}
}

// NamesIn returns the classes and aliases that types use, also through each other.
func NamesIn(types ...*valuetype.Type) []*valuetype.Type { return new(Walk).Names(types...) }

// Walk finds the classes and aliases that types use. It visits each part of a type only once, so
// many types that share large classes take no more time than one. The zero value is ready.
type Walk struct {
	IsShallow bool // it does not look into the classes and aliases that it finds

	seen map[*valuetype.Type]bool
}

// Names returns the classes and aliases in types that no earlier call has returned.
func (w *Walk) Names(types ...*valuetype.Type) (named []*valuetype.Type) {
	if w.seen == nil {
		w.seen = map[*valuetype.Type]bool{nil: true}
	}
	for open := slices.Clone(types); len(open) > 0; open = open[1:] {
		if w.seen[open[0]] {
			continue
		}
		w.seen[open[0]] = true
		s := open[0].Shape()
		if s.Name != "" {
			named = append(named, open[0])
			if w.IsShallow {
				continue
			}
		}
		open = append(append(append(open, s.Alternatives...), s.Tuple...), s.Key, s.Element, s.Definition)
		for _, f := range append(s.Fields, s.Mixed...) {
			open = append(open, f.Key, f.Type)
		}
	}
	return named
}
