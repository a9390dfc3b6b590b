package lua

import (
	"maps"
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// This file lets a checker relate the values of a loaded script to its source.

// Syntax is the syntax tree of a file.
type Syntax struct {
	Chunk     []ast.Stmt
	Functions []*ast.ParList // one for each function, beginning with the file; see Origin
	Goto      string         // the name that stands for goto in the tree; empty: none
}

// Parse returns the tree that Compile makes of a file. The error is a *SyntaxError.
func Parse(file File) (s Syntax, err error) {
	_, _, err = compileFile(file, &source{name: file.Name, syntax: &s},
		&names{numbers: map[string]int{}})
	return s, err
}

// Origin describes a function of the script.
type Origin struct {
	Module   string           // empty: the main file
	Number   int              // its place in Syntax.Functions
	Captured map[string]Value // the local variables that it uses from outside
}

// OriginOf returns the origin of a value that is a function from a file of the loaded script.
func (vm *VM) OriginOf(fn Value) (o Origin, ok bool) {
	if fn.n != tagClosure || !slices.Contains(vm.program.files, fn.closure().proto.file) {
		return o, false
	}
	c := fn.closure()
	o = Origin{c.proto.file.module, c.proto.number, map[string]Value{}}
	for i, v := range c.upvalues {
		if v.isCell() {
			v = v.cell().v
		}
		o.Captured[c.proto.captured[i]] = v
	}
	return o, true
}

// Result returns what the loaded script has returned.
func (vm *VM) Result() Value { return vm.result }

// Global returns a global variable.
func (vm *VM) Global(name string) Value {
	if vm.program != nil {
		if i, ok := vm.program.numbers[name]; ok {
			return vm.globals[i]
		}
	}
	return vm.libraries[name]
}

// Globals returns the sorted names of the global variables that have a value.
func (vm *VM) Globals() []string {
	all := slices.Collect(maps.Keys(vm.libraries))
	if vm.program != nil {
		all = append(all, vm.program.written...)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(s string) bool { return vm.Global(s).IsNil() })
}

// IsPredefined reports whether a global variable has the value that it had before Load.
func (vm *VM) IsPredefined(name string) bool {
	return !vm.libraries[name].IsNil() && vm.Global(name) == vm.libraries[name]
}

// Strings returns the table with the methods of strings.
func (vm *VM) Strings() *Table { return vm.strings }
