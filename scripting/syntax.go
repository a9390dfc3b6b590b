package scripting

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// publicMark is the comment by which an author accepts that a random number is public.
const publicMark = "-- public"

// syntaxWarnings returns the warnings that follow from the syntax trees of a script. It must have
// compiled, which limits their depth.
func syntaxWarnings(src Source, language uint32) (all []*ScriptError) {
	files, _ := bundle.Unbundle(src.Text)
	// The text of a built-in machine is frozen, so it cannot get a publicMark.
	hash := sha256.Sum256(src.Text)
	isBuiltIn := slices.ContainsFunc(builtIns(), func(b builtIn) bool {
		return bytes.Equal(b.newest().Text, src.Text) || slices.Contains(b.earlierHashes(), hash)
	})
	for i, f := range files {
		name, lines := f.Module+".lua", bytes.Split(f.Text, []byte("\n"))
		if i == 0 {
			name = src.Name
		}
		warn := func(line int, message string) {
			all = append(all, &ScriptError{File: name, Line: line, Message: message})
		}
		chunk, _ := parse.Parse(bytes.NewReader(f.Text), name)
		walkSyntax(reflect.ValueOf(chunk), false, func(node any, inFunction bool) {
			if call, ok := node.(*ast.FuncCallExpr); ok && inFunction && isName(call.Func, "require") {
				warn(call.Func.Line(), "require within a function; call it at the top of the file, and "+
					"keep what it returns in a local")
			}
			for _, key := range repeatedKeys(node) {
				warn(key.Line(), fmt.Sprintf("the table has the key %q already; the last one counts",
					key.Value))
			}
			if language < seedLanguage {
				return
			}
			if call, ok := node.(*ast.FuncCallExpr); ok && inFunction && declares(call) != "" {
				warn(call.Func.Line(), declares(call)+" within a function; it works only while the script "+
					"loads, so keep what it returns in a local")
			}
			if table, line := randomOf(node); (table == "math" || table == "ctx" && !isBuiltIn) &&
				!bytes.Contains(lines[min(line, len(lines))-1], []byte(publicMark)) {
				warn(line, table+".random is public: a client can compute its results; draw secrets from "+
					"state.random(), or end the line with "+publicMark)
			}
		})
	}
	return all
}

// repeatedKeys returns the string keys of a table constructor that it has had before.
func repeatedKeys(node any) (keys []*ast.StringExpr) {
	table, ok := node.(*ast.TableExpr)
	if !ok {
		return nil
	}
	seen := map[string]bool{}
	for _, field := range table.Fields {
		if key, ok := field.Key.(*ast.StringExpr); ok {
			if seen[key.Value] {
				keys = append(keys, key)
			}
			seen[key.Value] = true
		}
	}
	return keys
}

func isName(e ast.Expr, name string) bool {
	ident, ok := e.(*ast.IdentExpr)
	return ok && ident.Value == name
}

// declares returns the function of a call like library("time", 1) or state.random(), or else "".
func declares(call *ast.FuncCallExpr) string {
	if name, _ := randomOf(call.Func); name == "state" && len(call.Args) == 0 {
		return "state.random"
	}
	if isName(call.Func, "library") && len(call.Args) == 2 {
		_, hasName := call.Args[0].(*ast.StringExpr)
		if _, hasVersion := call.Args[1].(*ast.NumberExpr); hasName && hasVersion {
			return "library"
		}
	}
	return ""
}

// randomOf returns NAME and the line of a node that is NAME.random, and else an empty name.
func randomOf(node any) (name string, line int) {
	get, ok := node.(*ast.AttrGetExpr)
	if !ok {
		return "", 0
	}
	table, isIdent := get.Object.(*ast.IdentExpr)
	if key, ok := get.Key.(*ast.StringExpr); !ok || !isIdent || key.Value != "random" {
		return "", 0
	}
	return table.Value, max(table.Line(), 1)
}

// walkSyntax calls visit for each node of a syntax tree.
func walkSyntax(v reflect.Value, inFunction bool, visit func(node any, inFunction bool)) {
	switch v.Kind() {
	case reflect.Interface:
		walkSyntax(v.Elem(), inFunction, visit)
	case reflect.Pointer:
		if v.IsNil() {
			return
		}
		visit(v.Interface(), inFunction)
		_, isFunction := v.Interface().(*ast.FunctionExpr)
		walkSyntax(v.Elem(), inFunction || isFunction, visit)
	case reflect.Struct:
		for i := range v.NumField() {
			walkSyntax(v.Field(i), inFunction, visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walkSyntax(v.Index(i), inFunction, visit)
		}
	}
}
