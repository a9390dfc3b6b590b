package scripting

import (
	"bytes"
	"reflect"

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
			if line, ok := publicRandom(node); ok && language >= seedLanguage &&
				!bytes.Contains(lines[min(line, len(lines))-1], []byte(publicMark)) {
				warn(line, "math.random is public: a client can compute its results; draw secrets from "+
					"state.random(), or end the line with "+publicMark)
			}
		})
	}
	return all
}

func isName(e ast.Expr, name string) bool {
	ident, ok := e.(*ast.IdentExpr)
	return ok && ident.Value == name
}

// publicRandom returns the line of a node that is math.random.
func publicRandom(node any) (line int, ok bool) {
	get, ok := node.(*ast.AttrGetExpr)
	if !ok || !isName(get.Object, "math") {
		return 0, false
	}
	key, ok := get.Key.(*ast.StringExpr)
	return max(get.Object.Line(), 1), ok && key.Value == "random"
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
