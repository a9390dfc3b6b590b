package lua

import (
	"maps"
	"math"
	"slices"
)

// libraries has the library tables that every script can use.
var libraries = map[string]map[string]Native{
	"string": stringLibrary, "table": tableLibrary, "math": mathLibrary, "bit": bitLibrary,
}

// openLibraries defines the global functions and the libraries of this package.
func (vm *VM) openLibraries() {
	for name, f := range baseLibrary {
		vm.Define(name, FromNative(f))
	}
	for name, functions := range libraries {
		vm.Define(name, FromTable(vm.Library(functions)))
	}
	library := vm.libraries["math"].Table()
	vm.Fill(library, String("pi"), Number(math.Pi))
	vm.Fill(library, String("huge"), Number(math.Inf(1)))
	vm.strings = vm.libraries["string"].Table()
	vm.next, vm.ipairs = vm.libraries["next"], FromNative(nextIndex)
	vm.reset()
}

// Library returns a table of functions. It adds them in the order of their names, so that pairs
// returns them in the same order everywhere. It charges nothing.
func (vm *VM) Library(functions map[string]Native) *Table {
	steps, memory := vm.steps, vm.memory
	vm.steps, vm.memory = math.MaxInt64, math.MaxInt64
	t := vm.first.NewTable(0, len(functions))
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		t.set(&vm.first, String(name), FromNative(functions[name]))
	}
	vm.steps, vm.memory = steps, memory
	return t
}

// Define defines a global variable. It must be called before Load.
func (vm *VM) Define(name string, v Value) { vm.libraries[name] = v }

// stringMeta returns the result of getmetatable("").
func (vm *VM) stringMeta() *Table {
	t := vm.first.NewTable(0, 1)
	t.set(&vm.first, String("__index"), FromTable(vm.strings))
	t.frozen = !vm.loading
	return t
}
