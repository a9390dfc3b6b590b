// Package sandbox runs scripts of version 5 of the language, on gopher-lua. The same calls on the
// same state give the same results, errors, lines and exceeded limits on every node.
//
// The package is frozen. Release 0.1 ran this version, and logs and snapshots from it are in use: a
// replica that applies them must get the same results as one that runs an earlier program. New
// features belong in package lua, which runs later versions.
//
// A Program is a checked and compiled source: its size and nesting are limited, constructs that
// gopher-lua compiles wrongly are rewritten (Normalize), and names that scripts must not use are
// errors with a hint. A VM runs it, with libraries whose results depend only on their arguments,
// and ends every call after a fixed number of steps. After the VM has loaded a Program, everything
// that is reachable from it is read-only, so that a call can keep state only through functions of
// the host. Package scripting defines these functions.
package sandbox

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// Version names the language as a whole: VM, compiler, libraries, limits. Replicas of different
// Versions may disagree.
const Version = 5

// The bounds of a source, checked before it is compiled.
const (
	MaxSource   = bundle.MaxSource // bytes
	MaxNesting  = 100              // brackets, blocks and operators within each other
	MaxLiterals = 8 << 10          // different names, numbers and strings
	maxCode     = 1 << 16          // instructions in one function: jumps stay within their field
)

// Program is a script that has been judged and compiled. It may be loaded by many VMs at once.
type Program struct {
	file     string
	proto    *lua.FunctionProto
	modules  map[string]*Program     // main script only: all required modules, by name
	requires map[string]int          // the line of the first require, by name
	callees  map[*ast.IdentExpr]bool // the identifier require in each call of it
}

// Compile judges and compiles a script, or what bundle.Bundle made. The file is for messages;
// globals are names that the host will Define besides the libraries of the sandbox. The error is a
// *bundle.ScriptError, or bundle.Refusals if there are more than one. A Program that comes with an
// error may be loaded to find more of them, and for nothing else.
func Compile(file string, text []byte, globals ...string) (*Program, error) {
	p := &Program{file: file, modules: map[string]*Program{}}
	if len(text) > MaxSource {
		return nil, p.refuse(0, "the script has %d bytes, at most %d are allowed", len(text), MaxSource)
	}
	files, err := bundle.UnbundleWith(text, bundle.IsModule)
	if err != nil {
		return nil, p.refuse(0, "%v", err)
	}
	var problems []*bundle.ScriptError
	for i, f := range files {
		unit := p
		if i > 0 {
			unit = &Program{file: f.Module + ".lua"}
			p.modules[f.Module] = unit
		}
		problems = append(problems, bundle.Problems(unit.build(f.Text))...)
	}
	problems = append(problems, p.checkModules()...)
	problems = append(problems, p.check(globals)...)
	if slices.ContainsFunc(p.units(), func(u *Program) bool { return u.proto == nil }) {
		p = nil
	}
	return p, bundle.Join(problems)
}

// units are the script and its modules, in an order that is always the same.
func (p *Program) units() []*Program {
	all := []*Program{p}
	for _, name := range slices.Sorted(maps.Keys(p.modules)) {
		all = append(all, p.modules[name])
	}
	return all
}

// build judges and compiles one file.
func (p *Program) build(text []byte) error {
	if err := scan(p.file, text); err != nil {
		return err
	}
	chunk, err := p.parse(text)
	if err != nil {
		return err
	}
	proto, err := p.compile(chunk)
	if err != nil {
		return err
	}
	var problems []*bundle.ScriptError
	eachFunction(proto, func(f *lua.FunctionProto) {
		trim(f)
		if len(f.Code) > maxCode {
			problems = append(problems, p.refuse(f.LineDefined, "the function is too large; split it"))
		}
	})
	if len(problems) == 0 {
		p.proto = proto
	}
	return bundle.Join(problems)
}

// trim gives back what the compiler has made room for, which is ten times what most functions need.
func trim(f *lua.FunctionProto) {
	f.Code, f.DbgSourcePositions = slices.Clone(f.Code), slices.Clone(f.DbgSourcePositions)
	f.Constants, f.DbgCalls = slices.Clone(f.Constants), slices.Clone(f.DbgCalls)
	f.DbgLocals, f.DbgUpvalues = slices.Clone(f.DbgLocals), slices.Clone(f.DbgUpvalues)
	f.FunctionPrototypes = slices.Clone(f.FunctionPrototypes)
}

// Rename makes messages at run time speak of another file: the same on every node, wherever it
// keeps the script. It must not run beside any VM.
func (p *Program) Rename(file string) {
	eachFunction(p.proto, func(f *lua.FunctionProto) { f.SourceName = file })
}

// Refuse makes the *bundle.ScriptError that says what is wrong with the value of the script.
func (p *Program) Refuse(format string, args ...any) error {
	line, last := 0, 0
	eachInstruction(p.proto, func(pc int, inst uint32) {
		if opcode(inst) == lua.OP_RETURN {
			line, last = last, p.proto.DbgSourcePositions[pc]
		}
	})
	return p.refuse(cmp.Or(line, last), format, args...) // the last one stands for the end
}

func eachFunction(f *lua.FunctionProto, do func(*lua.FunctionProto)) {
	do(f)
	for _, inner := range f.FunctionPrototypes {
		eachFunction(inner, do)
	}
}

func (p *Program) refuse(line int, format string, args ...any) *bundle.ScriptError {
	return errorAt(p.file, max(0, line), fmt.Sprintf(format, args...))
}

func errorAt(file string, line int, message string) *bundle.ScriptError {
	return &bundle.ScriptError{File: file, Line: line, Message: message}
}

func (p *Program) parse(text []byte) (chunk []ast.Stmt, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = p.refuse(0, "the parser gave up on this script")
		}
	}()
	chunk, err = parse.Parse(bytes.NewReader(text), p.file)
	var bad *parse.Error
	switch {
	case errors.As(err, &bad) && bad.Pos.Line == parse.EOF:
		lines := 1 + bytes.Count(bytes.TrimRight(text, "\n"), []byte("\n"))
		return nil, p.refuse(lines, "%s at the end of the script", bad.Message)
	case errors.As(err, &bad):
		return nil, p.refuse(bad.Pos.Line, "%s near '%s'", bad.Message, bad.Token)
	case err != nil:
		return nil, p.refuse(0, "%v", err)
	}
	return chunk, judgeTree(p, chunk)
}

func (p *Program) compile(chunk []ast.Stmt) (proto *lua.FunctionProto, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = p.refuse(0, "the compiler gave up on this script")
		}
	}()
	proto, err = lua.Compile(Normalize(chunk), p.file)
	var bad *lua.CompileError
	switch {
	case errors.As(err, &bad):
		return nil, p.refuse(bad.Line, "%s", strings.TrimSpace(bad.Message))
	case err != nil:
		return nil, p.refuse(0, "%v", err)
	}
	return proto, nil
}
