package lua

import (
	"crypto/sha256"
	endian "encoding/binary"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// outline has what a Hasher needs of the text of a function and of those within it.
type outline struct {
	sum      [sha256.Size]byte // of the syntax tree
	mentions []mention         // may have duplicates
}

// mention is a name in the text of a function. For a variable, the path goes on with the constant
// keys that follow it, as in config.rates.euro.
type mention struct {
	kind mentionKind
	path []string
}

type mentionKind int

const (
	ofVariable mentionKind = iota
	ofMethod
	ofModule // in a call of require
)

// sorted returns the different mentions in ascending order.
func (o *outline) sorted() []mention {
	compare := func(a, b mention) int {
		if a.kind != b.kind {
			return int(a.kind - b.kind)
		}
		return slices.Compare(a.path, b.path)
	}
	all := slices.SortedFunc(slices.Values(o.mentions), compare)
	return slices.CompactFunc(all, func(a, b mention) bool { return compare(a, b) == 0 })
}

// outline returns the outline of p. Few programs need any, so the first call parses the file again.
func (p *proto) outline() *outline {
	f := p.file
	f.once.Do(func() {
		syntax, _ := Parse(File{Text: f.text}) // it has been compiled
		w := outliner{gotoName: syntax.Goto, outlines: map[*ast.ParList]*outline{}}
		w.function(nil, &ast.FunctionExpr{ParList: syntax.Functions[0], Stmts: syntax.Chunk})
		for _, parameters := range syntax.Functions {
			f.outlines = append(f.outlines, w.outlines[parameters])
		}
	})
	return f.outlines[p.number]
}

// outliner encodes syntax trees. A node is the name of its type in package ast, and its fields.
type outliner struct {
	gotoName string
	mentions []mention
	outlines map[*ast.ParList]*outline
}

func (w *outliner) function(dst []byte, f *ast.FunctionExpr) []byte {
	from := len(w.mentions)
	sum := sha256.Sum256(w.append(nil, reflect.ValueOf(*f)))
	w.outlines[f.ParList] = &outline{sum, w.mentions[from:]}
	return append(appendText(dst, "function"), sum[:]...)
}

func (w *outliner) append(dst []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Interface:
		return w.append(dst, v.Elem())
	case reflect.Pointer:
		if !v.IsNil() {
			return w.node(dst, v)
		}
	case reflect.Struct:
		dst = appendText(dst, v.Type().Name())
		for i := range v.NumField() {
			if !v.Type().Field(i).Anonymous { // those have the lines
				dst = w.append(dst, v.Field(i))
			}
		}
		return dst
	case reflect.Slice:
		dst = endian.AppendUvarint(dst, uint64(v.Len()))
		for i := range v.Len() {
			dst = w.append(dst, v.Index(i))
		}
		return dst
	case reflect.String:
		return appendText(dst, w.original(v.String()))
	case reflect.Bool:
		if v.Bool() {
			return append(dst, 1)
		}
	}
	return append(dst, 0)
}

func (w *outliner) node(dst []byte, v reflect.Value) []byte {
	switch e := v.Interface().(type) {
	case *ast.FunctionExpr:
		return w.function(dst, e)
	case *ast.NumberExpr: // 1000 is 1e3
		x, _ := ParseNumber(e.Value)
		return endian.BigEndian.AppendUint64(appendText(dst, "number"), math.Float64bits(x))
	case *ast.IdentExpr, *ast.AttrGetExpr:
		if path := w.path(e.(ast.Expr)); path != nil {
			w.mentions = append(w.mentions, mention{ofVariable, path})
			return w.append(appendText(dst, "path"), reflect.ValueOf(path))
		}
	case *ast.FuncCallExpr:
		if e.Receiver != nil {
			w.mentions = append(w.mentions, mention{ofMethod, []string{w.original(e.Method)}})
		} else if strings.Join(w.path(e.Func), ".") == "require" && len(e.Args) > 0 {
			if name, ok := e.Args[0].(*ast.StringExpr); ok {
				w.mentions = append(w.mentions, mention{ofModule, []string{name.Value}})
			}
		}
	}
	return w.append(dst, v.Elem())
}

// path returns the names of a variable and its constant keys, or nil for any other expression.
func (w *outliner) path(e ast.Expr) []string {
	switch e := e.(type) {
	case *ast.IdentExpr:
		return []string{w.original(e.Value)}
	case *ast.AttrGetExpr:
		if key, ok := e.Key.(*ast.StringExpr); ok {
			if path := w.path(e.Object); path != nil {
				return append(path, w.original(key.Value))
			}
		}
	}
	return nil
}

func (w *outliner) original(name string) string {
	return (&compiler{gotoName: w.gotoName}).original(name)
}

func appendText(dst []byte, s string) []byte {
	return append(endian.AppendUvarint(dst, uint64(len(s))), s...)
}
