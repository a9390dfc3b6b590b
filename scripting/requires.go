package scripting

import (
	"bytes"
	"reflect"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// lateRequires returns a warning for each require within a function. The script must have compiled,
// which limits the depth of its syntax trees.
func lateRequires(src Source) (all []*ScriptError) {
	files, _ := bundle.Unbundle(src.Text)
	for i, f := range files {
		name := f.Module + ".lua"
		if i == 0 {
			name = src.Name
		}
		chunk, _ := parse.Parse(bytes.NewReader(f.Text), name)
		findRequires(reflect.ValueOf(chunk), false, func(line int) {
			all = append(all, &ScriptError{File: name, Line: line, Message: "require within a " +
				"function; call it at the top of the file, and keep what it returns in a local"})
		})
	}
	return all
}

// findRequires calls found with the line of each call of require in the functions of a syntax tree.
func findRequires(v reflect.Value, inFunction bool, found func(line int)) {
	switch v.Kind() {
	case reflect.Interface:
		findRequires(v.Elem(), inFunction, found)
	case reflect.Pointer:
		switch node := v.Interface().(type) {
		case *ast.FunctionExpr:
			inFunction = true
		case *ast.FuncCallExpr:
			if name, ok := node.Func.(*ast.IdentExpr); ok && inFunction && name.Value == "require" {
				found(name.Line())
			}
		}
		findRequires(v.Elem(), inFunction, found)
	case reflect.Struct:
		for i := range v.NumField() {
			findRequires(v.Field(i), inFunction, found)
		}
	case reflect.Slice:
		for i := range v.Len() {
			findRequires(v.Index(i), inFunction, found)
		}
	}
}
