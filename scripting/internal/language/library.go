package language

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of a call of a library.
const (
	maxLibraryBytes = 8 << 20 // of the encoded arguments, and of the encoded results
	maxResults      = 8000    // as for unpack
)

// libraryName is the global function that loads a library.
const libraryName = "library"

// linker has the libraries of an interpreter.
type linker struct {
	find   script.FindLibrary // nil: there are only the built-in ones
	tables []lua.Value        // by their numbers in Script.Libraries
	err    error              // why a library could not be found; pcall does not hide it

	timeWarnings [2]*bundle.ScriptError // for each version of the library time; may be nil
}

// defineLibrary defines the global function library.
func (s *interpreter) defineLibrary(find script.FindLibrary) {
	s.linker.find = find
	s.vm.Define(libraryName, lua.FromNative(s.loadLibrary))
	s.declareFunction(libraryName, s.vm.Global(libraryName))
}

// loadLibrary is the global function: library(name, version).
func (s *interpreter) loadLibrary(f *lua.Frame, args []lua.Value) []lua.Value {
	name, number := lua.Arg(args, 0), lua.Arg(args, 1)
	f.Charge(40+len(s.Libraries), 256)
	switch n := number.Float(); {
	case !s.vm.Loading() && s.evaluated == nil:
		f.Raisef("library may be used only while the script loads, outside all functions")
	case !name.IsString() || !script.IsName(name.Text()):
		f.Raisef("library: the name must be letters, digits, _ or -, at most %d", state.MaxName)
	case !number.IsNumber() || !(n >= 1 && n < 1<<31) || n != float64(int(n)):
		f.Raisef("library: the version must be an integer from 1 on, as in library(\"%s\", 1)",
			name.Text())
	}
	id := core.LibraryStatus{Name: strings.Clone(name.Text()), Version: int(number.Float())}
	if i := slices.Index(s.Libraries, id); i >= 0 {
		return f.Give(s.linker.tables[i])
	}
	if len(s.Libraries) == reserved.MaxLibraries {
		f.Raisef("more than %d libraries", reserved.MaxLibraries)
	}
	l, err := s.linker.open(id, s.Rules)
	if err != nil {
		if s.linker.err == nil {
			s.linker.err = errors.New(f.Where() + " " + err.Error())
		}
		f.Raisef("%s", err)
	}
	if _, ok := libraries.Builtin(id.Name, id.Version); ok && id.Name == timeName {
		l = s.linker.linkTime(s, f, id.Version)
	}
	f.Charge(20*len(l.Functions), 256*len(l.Functions))
	t := lua.FromTable(lua.Map(len(l.Functions)))
	for _, name := range slices.Sorted(maps.Keys(l.Functions)) {
		c := &libraryCall{s: s, function: l.Functions[name], name: id.Name + "." + name, library: t}
		s.vm.Fill(t.Table(), lua.String(name), lua.FromNative(c.call))
	}
	s.Libraries, s.linker.tables = append(s.Libraries, id), append(s.linker.tables, t)
	return f.Give(t)
}

// isBuiltIn reports whether a version of the language has the built-in libraries of a version. A
// further one needs a switch here, as nodes without it refuse the script.
func isBuiltIn(version int, rules lua.Rules) bool { return version == 1 || rules.OrdinaryText }

// open returns a library.
func (k *linker) open(id core.LibraryStatus, rules lua.Rules) (core.Library, error) {
	if l, ok := libraries.Builtin(id.Name, id.Version); ok && isBuiltIn(id.Version, rules) {
		return l, nil
	}
	if k.find == nil {
		return core.Library{}, fmt.Errorf("there is no library %s v%d", id.Name, id.Version)
	}
	return k.find(id.Name, id.Version)
}

// libraryCall calls one function of a library.
type libraryCall struct {
	s        *interpreter
	function core.LibraryFunction
	name     string    // library.function
	library  lua.Value // the table that has the function
	isInner  bool      // another function calls it, with other arguments than its own
}

func (c *libraryCall) call(f *lua.Frame, args []lua.Value) []lua.Value {
	buf := c.encode(f, args)
	encoded := buf[:len(buf):len(buf)]
	steps, err := script.PriceOf(c.function, encoded)
	f.Charge(steps, 0)
	if err != nil {
		f.Raisef("%s: %s", c.name, err)
	}
	results, failure, cause := script.CallLibrary(c.function, buf[len(buf):], encoded)
	switch {
	case failure != nil && (failure.Code == script.Error || c.isMistake(f, encoded, cause)):
		f.Raisef("%s: %s", c.name, failure.Message)
	case failure != nil:
		f.Charge(len(failure.Message)/16, 2*len(failure.Message))
		blamer{c.s}.refuseInput(f, c.name, failure.Message, !c.isInner)
	case len(results) > maxLibraryBytes:
		f.Raisef("%s: the results have %s", c.name, script.SizeError(maxLibraryBytes))
	}
	return c.decode(f, results)
}

// isMistake reports whether a core.MalformedError is an error of the script.
func (c *libraryCall) isMistake(f *lua.Frame, args []byte, err error) bool {
	return c.s.Rules.Blame && !c.isInner && libraries.Refusal{
		Name: c.name, Function: c.function, Arguments: args, Err: err,
		IsConstant: func(i int) bool { return f.IsConstant(i) },
	}.IsMistake()
}

// encode returns the array of the arguments in the scratch space, with room for small results.
func (c *libraryCall) encode(f *lua.Frame, args []lua.Value) []byte {
	s := c.s
	f.Charge(callLibrarySteps+len(args), 0)
	for len(args) > 0 && (args[len(args)-1].IsNil() || args[len(args)-1] == s.null) {
		args = args[:len(args)-1]
	}
	if len(args) > 0 && args[0] == c.library {
		f.Raisef("call %s with a dot, not with a colon", c.name)
	}
	s.isPlain, s.skipsNulls, s.largeSize = true, true, maxLibraryBytes
	defer func() { s.isPlain, s.skipsNulls, s.largeSize = false, false, 0 }() // after a limit too
	buf := value.AppendArray(s.Buf[:0], len(args))
	for i, v := range args {
		var err error
		if buf, err = s.encodeAt(f, buf, v, 1); err != nil {
			s.raise(f, fmt.Sprintf("%s: argument %d: ", c.name, i+1), err)
		}
	}
	if len(buf) > maxLibraryBytes { // a table that was never filled is not measured exactly
		f.Raisef("%s: the arguments have %s", c.name, script.SizeError(maxLibraryBytes))
	}
	f.Charge(0, max(0, len(buf)-freeArguments)) // not by the capacity, which differs between nodes
	if buf = slices.Grow(buf, resultRoom); len(buf) <= script.MaxKeptBuffer {
		s.Buf = buf
	}
	return buf
}

const (
	callLibrarySteps = 4       // the price of a call, besides its arguments, results and Price
	resultRoom       = 256     // bytes
	freeArguments    = 4 << 10 // the bytes of encoded arguments that do not count as memory
)

// decode returns the results of a call. It copies them, as strings share their memory.
func (c *libraryCall) decode(f *lua.Frame, results []byte) []lua.Value {
	f.Charge(len(results)/64, 16+len(results))
	var few [4]lua.Value
	list := few[:0]
	for r := value.NewReader(bytes.Clone(results)); r.More(); {
		f.Charge(1, 2*script.ArrayCost*min(len(list), 1))
		if len(list) == maxResults {
			f.Raisef("%s: more than %d results", c.name, maxResults)
		}
		v, err := c.s.decode(&r, 0)
		if err != nil {
			c.s.raise(f, fmt.Sprintf("%s: result %d: ", c.name, len(list)+1), err)
		}
		list = append(list, v)
	}
	return f.Give(list...)
}
