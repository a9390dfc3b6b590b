package lua

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// location is a point in the source, with the names of the operands there, for error messages.
type location struct {
	line        int
	left, right string // operands, such as local 'x' or field 'name'; empty: without a name
	path        *path  // the left operand's path; nil: it is not global
	name        string // the last part of left
	literal     int    // the number of arguments of a call, if the last is a table constructor
	written     int    // the number of arguments in the text of a call, with self; zero in a chunk
	endsInCall  bool   // the last of those is a call that may have several results
	constants   uint8  // bit i is set if argument i of a call is constant; see IsConstant
}

// path is a global variable or a field within one, such as string.pack. It is a list, because the
// texts of all parts of a.b.c… would take quadratic time and memory.
type path struct {
	outer *path // nil: name is the variable
	name  string
}

// field returns the path of a field, or nil if p is nil.
func (p *path) field(name string) *path {
	if p == nil {
		return nil
	}
	return &path{p, name}
}

// pathText returns a path with dots between its names, and charges for it.
func (f *Frame) pathText(p *path) string {
	var names []string
	for ; p != nil; p = p.outer {
		f.surcharge(1 + len(p.name)/slowBytes)
		names = append(names, p.name)
	}
	slices.Reverse(names)
	return strings.Join(names, ".")
}

// named describes a value by its name, if it has one, and its type.
func named(name string, v Value) string {
	if name == "" {
		return "a " + v.TypeName() + " value"
	}
	return name + " (a " + v.TypeName() + " value)"
}

// describe returns the name of an expression for messages. If the expression is a global variable
// or a field of one, it also returns the path.
func (c *compiler) describe(e ast.Expr) (name string, p *path) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		text := c.original(e.Value)
		v, up := c.lookup(c.f, text)
		switch {
		case v == nil:
			return "global '" + text + "'", &path{name: text}
		case up < 0:
			return "local '" + text + "'", nil
		}
		return "upvalue '" + text + "'", nil
	case *ast.AttrGetExpr:
		key, ok := e.Key.(*ast.StringExpr)
		if !ok {
			return "", nil
		}
		text := c.original(key.Value)
		p, known := c.paths[e]
		if !known {
			_, outer := c.describe(e.Object)
			p = outer.field(text)
			c.paths[e] = p
		}
		return "field '" + shorten(text) + "'", p
	}
	return "", nil
}

func (c *compiler) locationOf(line int, operands ...ast.Expr) *location {
	s := &location{line: line}
	if len(operands) > 0 {
		s.left, s.path = c.describe(operands[0])
		_, name, _ := strings.Cut(s.left, "'")
		s.name = strings.TrimSuffix(name, "'")
	}
	if len(operands) > 1 {
		s.right, _ = c.describe(operands[1])
	}
	return s
}

func (f *Frame) at(s *location) *Frame {
	f.line = s.line
	return f
}

func hint(text string) string {
	if text == "" {
		return ""
	}
	return "; " + text
}

// badCall raises the error for a call of a value that is not a function. If the value is a function
// of Lua that this package leaves out, the message says what to use instead.
func (f *Frame) badCall(fn Value, s *location) {
	path := f.pathText(s.path)
	if advice := f.vm.program.advice(path); fn.IsNil() && advice != "" {
		f.Raisef("%s is not available: %s", path, advice)
	}
	if library, _, ok := strings.Cut(path, "."); ok && fn.IsNil() &&
		f.vm.libraries[library].Table() != nil {
		f.Raisef("there is no function %s", path)
	}
	f.Raisef("attempt to call %s", named(s.left, fn))
}

// badIndex raises the error for access to a field of a value that has no fields.
func (f *Frame) badIndex(o, k Value, s *location) {
	if object := o.Object(); object != nil {
		key, _ := toText(k)
		f.Raisef("%s has no method '%s'%s", object.Name, shorten(key), hint(object.Hints.Index))
	}
	path := f.pathText(s.path)
	if advice := f.vm.program.advice(path); o.IsNil() && advice != "" {
		f.Raisef("%s is not available: %s", path, advice)
	}
	if key, ok := toText(k); ok && s.left == "" {
		f.Raisef("attempt to index a %s value (field '%s')", o.TypeName(), shorten(key))
	}
	f.Raisef("attempt to index %s", named(s.left, o))
}
