// Package libraries has the built-in libraries of scripts: crypto, decimal, encoding, time and
// utf8. docs/reference/libraries.md describes their functions, and core.Library their rules.
//
// A version is frozen, whichever release of Go compiles it. So the package takes from the standard
// library only what a standard fixes, such as hashes, UTF-8 and integer arithmetic. It has its own
// parsers, calendar and copy of the zone rules, and no message has text from an error of Go.
// Version 2 of time also takes the zone rules of its machine; see Zones.
package libraries

import (
	"github.com/tidelock-raft/tidelock/core"
)

// ID identifies a version of a library.
type ID struct {
	Name    string
	Version int
}

// builtins is sorted by name and version.
var builtins = []struct {
	id      ID
	library func() core.Library
}{
	{ID{"crypto", 1}, crypto1},
	{ID{"decimal", 1}, decimal1},
	{ID{"decimal", 2}, decimal2},
	{ID{"encoding", 1}, encoding1},
	{ID{"encoding", 2}, encoding2},
	{ID{"time", 1}, time1},
	{ID{"time", 2}, time2},
	{ID{"utf8", 1}, utf81},
}

// List returns the built-in libraries, sorted by name and version.
func List() []ID {
	ids := make([]ID, len(builtins))
	for i, b := range builtins {
		ids[i] = b.id
	}
	return ids
}

// Builtin returns a version of a built-in library, if there is one.
func Builtin(name string, version int) (core.Library, bool) {
	for _, b := range builtins {
		if b.id == (ID{name, version}) {
			return b.library(), true
		}
	}
	return core.Library{}, false
}

// Form returns the function form of version 1 of the library encoding.
func Form() core.LibraryFunction { return function(formPrice, encodingForm) }

// function returns a library function that reads its arguments through an *arguments.
func function(price func([]byte) int64, call caller) core.LibraryFunction {
	return core.LibraryFunction{
		Price: price,
		Call:  func(dst, args []byte) ([]byte, error) { return call(dst, newArguments(args)) },
	}
}

// caller is the type of the functions of all libraries.
type caller func(dst []byte, a *arguments) ([]byte, error)

// flat returns a price that is the same for all arguments.
func flat(steps int64) func([]byte) int64 {
	return func([]byte) int64 { return steps }
}

// linear returns a price of steps, and one more for every bytesPerStep of the encoded arguments.
func linear(steps, bytesPerStep int64) func([]byte) int64 {
	return func(args []byte) int64 { return steps + int64(len(args))/bytesPerStep }
}

func example(function string, arguments ...any) core.LibraryExample {
	return core.LibraryExample{Function: function, Arguments: arguments}
}

// table is a Lua table in an example.
type table = map[string]any
