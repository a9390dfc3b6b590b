// Package luatest (not meant for users) runs tests of Lua machines that are written in Lua:
// NAME_test.lua, beside the machine NAME.lua, returns a table of tests, and optionally a
// workload, services and the file of an earlier version.
//
//	return {
//	  tests = {
//	    ["a value comes back"] = function(t)
//	      t.call("put", "x", "1")
//	      t.equal(t.query("get", "x"), "1")
//	      t.fails("conflict", "cas", "x", "0", "2")
//	    end,
//	  },
//	  workload = function(random) return { "put", random { "a", "b" }, random(9) } end,
//	}
//
// Each test has a new machine and a new interpreter, so tests are independent. The invariant of the
// machine is checked after every command. A workload makes random commands: Random searches for a
// sequence of them that breaks the invariant, that crashes, or after which a machine restored from
// a snapshot differs from one that was not. docs/reference/lua.md is the manual for authors.
//
// The machine runs in the version of the language that is passed to NewIn. The test file always
// runs in the newest, so that its tables reach the machine unchanged.
package luatest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Suffix is the suffix of the names of test files.
const Suffix = "_test.lua"

// MaxTests is the maximum number of tests in a file.
const MaxTests = 10_000

// maxName is the maximum length of the name of a test, in bytes.
const maxName = 256

// The limits of one test, or one call of a workload, without the work of the machine.
const (
	maxSteps = 10_000_000
	maxBytes = 128 << 20
)

// File is a test file with the machine that it tests, both checked. It is safe for concurrent use.
type File struct {
	Path    string           // the path of the test file, for messages
	Machine scripting.Source // the tested script
	Tests   []Test           // in the order of the file
	From    string           // the path of the earlier version that the file names, for After
	Reach   *Reach           // the functions of the machine that Run and Random have run

	// Profile, if set, profiles the machine during Run and Random, which must then not be called
	// concurrently.
	Profile *lua.Profile

	// OnFailedTimer, if set, is called at the end of Run with each timer that has failed without a
	// crash, unless the test has read t.events("@timer") since.
	OnFailedTimer func(scripting.FailedTimer)

	// OnWarning, if set, is called during Run for each answer of a test that no node would give to the
	// script. The text begins with the file and the line.
	OnWarning func(text string)

	// OnSuspicion, if set, gets the warnings about the running script in place of the function print
	// of Run, unless that is nil. place is "file:line".
	OnSuspicion func(place, text string)

	language     uint32 // the machine's language version
	name         string // of the machine
	version      int    // likewise
	earlier      *File  // the version that machines begin with; nil: Machine. See After.
	earlierTests *File  // that version, with the tests that Migrate runs
	program      *lua.Program
	workload     bool
	workloadLine int
	queries      []string // the machine's queries, except those that are also commands
	declared     []string // the services of the machine
	routes       *reserved.RouteTable
	services     []string         // the declared services that the file answers for, sorted
	final        map[string][]int // see Final
}

// Test is one test of a File.
type Test struct {
	Name string
	Line int // where its function begins
}

// Beside returns the path of the tests of a script: bank_test.lua for bank.lua. It returns the path
// of a test file unchanged.
func Beside(script string) string {
	if strings.HasSuffix(script, Suffix) {
		return script
	}
	return strings.TrimSuffix(script, ".lua") + Suffix
}

// Load reads a test file, the machine beside it, and the modules of both. Errors are those of the
// file system or of New.
func Load(path string) (*File, error) { return LoadIn(path, scripting.NewestLanguage) }

// LoadIn is Load for a machine that runs in a version of the language.
func LoadIn(path string, language uint32) (*File, error) {
	test, err := read(path)
	if err != nil {
		return nil, fmt.Errorf("load tests: %w", err)
	}
	machine, err := read(strings.TrimSuffix(path, Suffix) + ".lua")
	if err != nil {
		return nil, fmt.Errorf("load the machine of %s: %w", path, err)
	}
	return NewIn(machine, test, language)
}

// read is ReadSource with messages that name the path.
func read(path string) (scripting.Source, error) {
	src, err := scripting.ReadSource(path)
	src.Name = filepath.ToSlash(path)
	return src, err
}

// New checks a machine and its tests. Every error is a *scripting.ScriptError, or several joined.
// The machine runs in scripting.NewestLanguage.
func New(machine, test scripting.Source) (*File, error) {
	return NewIn(machine, test, scripting.NewestLanguage)
}

// NewIn is New for a machine that runs in a version of the language; zero means the newest. The
// error for an unknown version wraps scripting.ErrLanguage.
func NewIn(machine, test scripting.Source, language uint32) (*File, error) {
	f := &File{Path: test.Name, Machine: machine, language: language}
	m, err := f.newMachine()
	if err != nil {
		return nil, err
	}
	defer m.Close()
	if f.program, err = scripting.CompileLua(test); err != nil {
		return nil, err
	}
	outbox, _ := m.Outbox()
	f.declared, f.routes = outbox.Services, routesOf(m)
	s, err := f.open()
	if err != nil {
		return nil, err
	}
	f.services, f.final = slices.Sorted(maps.Keys(s.services)), s.final
	f.Tests, f.workload = s.listed, !s.workload.IsNil()
	_, f.workloadLine = lua.Declared(s.workload)
	f.From, f.Reach = s.from, NewReach(m)
	f.name, f.version, f.queries = m.Name(), m.Version(), onlyQueries(m)
	return f, nil
}

// onlyQueries returns the queries of a machine, except those that are also commands.
func onlyQueries(m *scripting.Machine) []string {
	commands := m.Commands()
	return slices.DeleteFunc(m.Queries(), func(name string) bool {
		return slices.Contains(commands, name)
	})
}

// newMachine returns a machine that has applied nothing.
func (f *File) newMachine() (*scripting.Machine, error) {
	if f.earlier != nil {
		return f.earlier.newMachine()
	}
	language := cmp.Or(f.language, scripting.NewestLanguage)
	return scripting.New(f.Machine, scripting.Config{Readers: 1, Language: language, Seed: testSeed()})
}

// testSeed is the same in all tests, so that the calls which a failed workload prints draw the same
// values when they are pasted into a test.
func testSeed() scripting.Seed { return scripting.Seed{1} }

// suite is a loaded test file.
type suite struct {
	file     *File
	vm       *lua.VM
	values   *scripting.Values
	listed   []Test
	tests    map[string]lua.Value
	workload lua.Value
	from     string
	services map[string]lua.Value
	final    map[string][]int
	print    func(line string) // receives what the file prints; nil: output is dropped
	problems []error
}

// laterGlobals are the globals that test files lack up to release 0.3, and so may define.
var laterGlobals = []string{"compile", "library", "request", "sha1", "strict"}

// open loads the file into a new interpreter.
func (f *File) open() (*suite, error) {
	vm := lua.RulesOf(scripting.NewestLanguage).New(lua.DefaultLimits())
	s := &suite{file: f, vm: vm, tests: map[string]lua.Value{}, services: map[string]lua.Value{}}
	s.values, s.final = scripting.Attach(s.vm), map[string][]int{}
	s.vm.Define("print", lua.FromNative(s.printed))
	s.vm.Define("request", lua.FromNative(s.newRequest))
	for _, name := range laterGlobals {
		if f.program.Assigns(name) { // as in strict = strict or {}
			s.vm.Define(name, lua.Value{})
		}
	}
	result, err := s.vm.Load(f.program)
	if err != nil {
		file, line, message := f.program.Place(err)
		return nil, &scripting.ScriptError{File: file, Line: line, Message: message}
	}
	s.vm.Limit(lua.Limits{Steps: maxSteps, Bytes: maxBytes})
	if result.Table() == nil {
		s.refuse("the file returns a %s; it must return a table like "+
			"{tests = {[\"name\"] = function(t) ... end}, workload = function(random) ... end}",
			result.TypeName())
		return nil, errors.Join(s.problems...)
	}
	for k, v := range result.Table().All {
		s.field(k, v)
	}
	for _, w := range lua.Assignments(result) {
		if w.InModule { // a library may have functions that no test calls
			continue
		}
		s.problems = append(s.problems, &scripting.ScriptError{
			File: w.File, Line: w.Line, Message: w.Error(),
		})
	}
	if len(s.problems) == 0 && len(s.listed)+len(s.services) == 0 && s.workload.IsNil() {
		s.refuse("the returned table has neither tests nor a workload")
	}
	return s, errors.Join(s.problems...)
}

// refuse records an error in the table that the file returned.
func (s *suite) refuse(format string, args ...any) {
	file, line := s.file.program.End()
	s.problems = append(s.problems, &scripting.ScriptError{
		File: file, Line: line, Message: fmt.Sprintf(format, args...),
	})
}

// field reads a field of the table that the file returned.
func (s *suite) field(k, v lua.Value) {
	name := ""
	if k.IsString() {
		name = k.Text()
	}
	switch name {
	case "workload":
		if v.Kind() != lua.KindClosure {
			s.refuse("workload is a %s; it must be a function of the file", v.TypeName())
		}
		s.workload = v
	case "from":
		s.readFrom(v)
	case "services":
		s.readServices(v)
	case "final":
		s.readFinal(v)
	case "tests":
		if v.Table() == nil {
			s.refuse("tests is a %s; it must be a table of functions", v.TypeName())
			return
		}
		for k, v := range v.Table().All {
			s.test(k, v)
		}
	default:
		s.refuse("the returned table has a field %s; the known fields are tests, workload, "+
			"services, final and from", s.shown(k))
	}
}

// test reads one of the tests.
func (s *suite) test(k, v lua.Value) {
	name := ""
	if k.IsString() {
		name = k.Text()
	}
	_, line := lua.Declared(v)
	switch {
	case name == "" || len(name) > maxName || strings.ContainsAny(name, "\r\n"):
		s.refuse("the name of a test must be one line of at most %d bytes, got %s", maxName, s.shown(k))
	case v.Kind() != lua.KindClosure:
		s.refuse("the test '%s' is a %s; it must be a function of the file", name, v.TypeName())
	case len(s.listed) == MaxTests:
		s.refuse("the file has more than %d tests", MaxTests)
	case len(s.listed) < MaxTests:
		s.tests[name] = v
		s.listed = append(s.listed, Test{name, line})
	}
}

// printed is the global function print.
func (s *suite) printed(f *lua.Frame, args []lua.Value) []lua.Value {
	parts := make([]string, len(args))
	size := 0
	for i, v := range args {
		parts[i] = s.shown(v)
		if v.IsString() {
			parts[i] = v.Text()
		}
		size += len(parts[i]) + 1
	}
	f.Charge(size/8, size)
	if s.print != nil {
		s.print(strings.Join(parts, "\t"))
	}
	return nil
}
