package language

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/prices.golden anew")

// audited are the versions of the language whose prices are pinned and measured, the newest last.
var audited = []uint32{6, 7, 8, 9}

// prelude has what the entries of testdata/prices.txt may use.
const prelude = `
local kv, one = state.map("kv"), state.value("one")
local ordered = state.map("ordered", {order = "value"})
local fielded = state.map("fielded", {order = "z"})
local full = state.map("full", {order = "value", expires = true, changes = true, scan = true})
local owners = state.map("owners")
local owned = state.map("owned", {of = owners})
local long, blank = ("a"):rep(250000), (" "):rep(250000)
local function copy(s) return s:reverse():reverse() end
local function list(n, v) local t = {} for k = 1, n do t[k] = v or k end return t end
local function set(n) local t = {} for k = 1, n do t["k" .. k * 7919 % 10007] = 1 end return t end
local function holes(n)
  local t = {}
  for k = 1, n do t["k" .. k] = 1 end
  for k = 1, n do t["k" .. k] = nil end
  return t
end
local function chain(event)
  local t = set(9)
  for _ = 1, 98 do t = setmetatable(set(9), {[event] = t}) end
  return t
end
local function with(n, f, v)
  local t = list(n, v)
  local function repeated(...) for _ = 1, 7 do f(...) end return (f(...)) end
  return function() return repeated(unpack(t)) end
end
local function array(s) return "[" .. (s .. ","):rep(999) .. s .. "]" end
local function fill(m) for k = 1, 20000 do m:set(k, k) end return m end
`

// prelude7 has what the entries that need version 7 may use besides. convert(f) begins a conversion
// of the map.
const prelude7 = `
local indexed = state.map("indexed", {indexes = {abz = {"a", "b", "z"}, z = {"z", unique = true}}})
local outside = service("outside")
`

// prelude8 is the same for version 8.
const prelude8 = `
local random = state.random()
local crypto, decimal = library("crypto", 1), library("decimal", 1)
local encoding, time, utf8 = library("encoding", 1), library("time", 1), library("utf8", 1)
local listed = state.map("listed", {indexes = {l = {"a", "l", "z", each = "l", unique = true}}})
`

// prelude9 is the same for version 9.
const prelude9 = `
local decimal2, encoding2 = library("decimal", 2), library("encoding", 2)
local time = library("time", 2)
`

// priced is an entry of testdata/prices.txt.
type priced struct{ name, before, statement string }

// since returns the version of the language that the entry needs, and its name without that.
func (p priced) since() (version uint32, name string) {
	if _, err := fmt.Sscanf(p.name, "%d: ", &version); err == nil {
		_, name, _ = strings.Cut(p.name, ": ")
		return version, name
	}
	return 6, p.name
}

// runsIn reports whether the entry runs in a version of the language.
func (p priced) runsIn(version uint32) bool {
	since, _ := p.since()
	return version >= since
}

func readPriced(tb testing.TB) (all []priced) {
	text, err := os.ReadFile("testdata/prices.txt")
	if err != nil {
		tb.Fatal(err)
	}
	var names []string
	for i := range 200 {
		names = append(names, fmt.Sprintf("%c%c", 'A'+i/26, 'a'+i%26))
	}
	macros := strings.NewReplacer("NAMES", strings.Join(names, ","),
		"LONG", strings.Repeat("a", 50000), "NOTS", strings.Repeat("not ", 300))
	for line := range strings.Lines(string(text)) {
		if line == "\n" || strings.HasPrefix(line, "# ") || line[0] == '#' && line[1] != ',' {
			continue
		}
		parts := strings.Split(macros.Replace(line), "|")
		if len(parts) != 3 {
			tb.Fatalf("got %d parts, want 3: %s", len(parts), line)
		}
		all = append(all, priced{strings.TrimSpace(parts[0]), parts[1], parts[2]})
	}
	return all
}

// listener is a script.Printer that wants every line, as one of tidelock dev does.
type listener struct{}

func (listener) Accepts(bool) bool   { return true }
func (listener) Print(script.Output) {}

// trial runs the statement of an entry within a command.
type trial struct {
	tb      testing.TB
	version uint32
	program *lua.Program
	s       *interpreter
	loop    lua.Value // function(n, kept); nil if the statement runs while the script loads
	texts   int       // results of fresh
}

func newTrial(tb testing.TB, p priced, version uint32) *trial {
	tb.Helper()
	since, name := p.since()
	source := strings.Join([]string{prelude, prelude7, prelude8, prelude9}[:min(since, 9)-5], "")
	source += "return function() " + p.before + ` return function(n, kept) local x
		if kept then for i = 1, n do do ` + p.statement + ` end kept[i] = x end
		else for i = 1, n do ` + p.statement + " end end end end"
	atLoad := strings.HasPrefix(name, "load ")
	if atLoad {
		source = p.statement
	}
	program, err := lua.Compile(lua.File{Name: "price.lua", Text: []byte(source)})
	if err != nil {
		tb.Fatal(p.name, err)
	}
	t := &trial{tb: tb, version: version, program: program}
	if !atLoad {
		t.prepare()
	}
	return t
}

// prepare loads the script, and runs the statements before the measured one.
func (t *trial) prepare() {
	before := t.load()
	s := t.s
	if number := s.Number("indexed"); number >= 0 {
		s.Collections[number].Converts = true
	}
	s.FindCompanions()
	s.Routes.Webhooks = []string{"hook"}
	s.Commands = map[string]script.Signature{"run": {}}
	s.Internal = map[string]script.Signature{"back": {Variadic: true}}
	s.Entry, s.Space, s.Effects = new(core.Entry), s.NewSpace(), effects.New()
	s.Entry.Index, s.Entry.Time = 1, 1e18
	s.Claims = `{"a":[` + strings.Repeat("{},", 678) + `{}]}` // the most tables that fit
	script.Reseed(s.Space, nil)
	s.View = s.Space.Live()
	s.Effects.Begin(1)
	s.Seed(1, true)
	s.Printer, s.function = listener{}, "run"
	s.vm.Limit(lua.Limits{Steps: 1 << 50, Bytes: 1 << 50})
	t.loop = t.must(s.vm.Call(before))
	s.Space.Commit()
	s.Effects.Commit()
}

func (t *trial) load() lua.Value {
	if t.s = newInterpreter(lua.RulesOf(t.version)); t.s.Rules.Additions8 {
		t.s.defineLibrary(nil)
	}
	t.s.vm.Define("fresh", lua.FromNative(func(f *lua.Frame, _ []lua.Value) []lua.Value {
		t.texts++ // a text that compile has not seen
		return f.Give(lua.String(fmt.Sprintf("--%08d\n", t.texts)))
	}))
	t.s.vm.Define("convert", lua.FromNative(func(_ *lua.Frame, args []lua.Value) []lua.Value {
		t.s.converters = slices.Repeat(args[:1], len(t.s.Collections))
		at, _ := t.s.Companion(t.s.Number("indexed"), script.Converting)
		t.s.Space.Set(at, t.s.Single, script.Conversion{}.Encode())
		return nil
	}))
	t.defineRoutes()
	return t.must(t.s.vm.Load(t.program))
}

// defineRoutes defines respond and deliver, which do what the machine does around a route.
func (t *trial) defineRoutes() {
	t.s.vm.Define("respond", lua.FromNative(func(f *lua.Frame, args []lua.Value) []lua.Value {
		if failure := t.s.respond("GET /", args[0]).Failure; failure != nil {
			f.Raisef("%v", failure)
		}
		return nil
	}))
	hook, _ := reserved.NewRouteSpec("POST /", "hook", nil)
	t.s.vm.Define("deliver", lua.FromNative(func(*lua.Frame, []lua.Value) []lua.Value {
		if t.texts++; t.texts%1000 == 0 {
			t.s.Entry.Time += int64(7 * 24 * time.Hour)
		}
		t.s.Deliver(script.Routed{RouteSpec: hook, Delivery: fmt.Sprint(t.texts)})
		return nil
	}))
}

func (t *trial) must(v lua.Value, err error) lua.Value {
	if err != nil {
		t.tb.Fatalf("language %d: %.200s", t.version, err)
	}
	return v
}

// run runs the statement n times, and stores each x in kept unless that is nil.
func (t *trial) run(n int, kept lua.Value) lua.Limits {
	if t.loop.IsNil() {
		t.load()
	} else {
		t.s.written = 0
		t.must(t.s.vm.Call(t.loop, lua.Number(float64(n)), kept))
	}
	return t.s.Used()
}

// undo ends the command as a failure does.
func (t *trial) undo() {
	if !t.loop.IsNil() {
		t.s.Release()
		t.s.Rollback(0)
		t.s.Space.Commit()
	}
}

// TestPricesNeverChange pins the steps and bytes of each entry. They decide which commands fail, so
// those of a released version must stay. -rewrite records them.
func TestPricesNeverChange(t *testing.T) {
	const golden = "testdata/prices.golden"
	var got []string
	for _, p := range readPriced(t) {
		line := p.name
		t.Run(p.name, func(t *testing.T) {
			versions := audited
			if since, _ := p.since(); since > slices.Max(audited) {
				versions = []uint32{since}
			}
			for _, version := range versions {
				if !p.runsIn(version) {
					continue
				}
				used := newTrial(t, p, version).run(2, lua.Value{})
				line += fmt.Sprintf(" | %d: %d steps, %d bytes", version, used.Steps, used.Bytes)
			}
		})
		got = append(got, line+"\n")
	}
	if *rewrite {
		if err := os.WriteFile(golden, []byte(strings.Join(got, "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range slices.Collect(strings.Lines(string(want))) {
		if i >= len(got) || got[i] != line && strings.Contains(got[i], "|") { // -run leaves some out
			t.Errorf("got  %swant %s", got[min(i, len(got)-1)], line)
		}
	}
	if n := strings.Count(string(want), "\n"); n != len(got) {
		t.Errorf("got %d entries, want %d", len(got), n)
	}
}

// TestEveryFunctionIsPriced requires an entry that uses each function that a script can reach.
func TestEveryFunctionIsPriced(t *testing.T) { wantEveryFunctionPriced(t) }

func wantEveryFunctionPriced(t testing.TB) {
	entries, functions := readPriced(t), append(reachable(t), libraryFunctions()...)
	if len(functions) < 100 {
		t.Fatalf("got %d functions, want at least 100", len(functions))
	}
	for _, name := range functions {
		if !slices.ContainsFunc(entries, func(p priced) bool { return p.tries(name) }) {
			t.Errorf("testdata/prices.txt has no entry that calls %s", name)
		}
	}
	for _, id := range libraries.List() {
		load := fmt.Sprintf("library(%q, %d)", id.Name, id.Version)
		if !strings.Contains(prelude8+prelude9, load) {
			t.Errorf("no entry can call the functions of %s, which the prelude lacks", load)
		}
	}
}

// tries reports whether the entry is named after a function and uses it. The function of a library
// must be in the measured statement; others may be passed to a helper before it.
func (p priced) tries(function string) bool {
	_, bare := p.since()
	if of, _, _ := strings.Cut(strings.TrimPrefix(bare, "load "), ","); of != function {
		return false
	}
	word, text := function[strings.LastIndexAny(function, ".:")+1:], p.before+" "+p.statement
	if slices.Contains(libraryFunctions(), function) {
		word, text = function, p.statement
	}
	return regexp.MustCompile(`\b` + regexp.QuoteMeta(word) + `\b`).MatchString(text)
}

func TestEntryMustCallItsFunction(t *testing.T) {
	for p, want := range map[priced]bool{
		{"8: encoding.url, long", "", "x = encoding.url(long)"}:            true,
		{"8: encoding.url", "", "x = encoding.base64url(long)"}:            false,
		{"8: encoding.url", "local s = encoding.url(long)", "x = s:len()"}: false,
		{"8: encoding.hex", "", "x = encoding.hex(encoding.url(long))"}:    false,
	} {
		if got := p.tries("encoding.url"); got != want {
			t.Errorf("%v: got %t, want %t", p, got, want)
		}
	}
}

// reachable returns the names of the global functions, those of libraries, and the methods.
func reachable(t testing.TB) (names []string) {
	s := newInterpreter(lua.RulesOf(audited[len(audited)-1]))
	s.defineLibrary(nil)
	source := "return { random = state.random(), "
	for _, name := range reflect.ValueOf(s.vm).Elem().FieldByName("libraries").MapKeys() {
		source += name.String() + " = " + name.String() + ", "
	}
	program, err := lua.Compile(lua.File{Name: "globals.lua", Text: []byte(source + "}")})
	if err != nil {
		t.Fatal(err)
	}
	globals, err := s.vm.Load(program)
	if err != nil {
		t.Fatal(err)
	}
	var add func(prefix string, functions *lua.Table)
	add = func(prefix string, functions *lua.Table) {
		for k, v := range functions.All {
			switch name := prefix + k.Text(); v.Kind() {
			case lua.KindNative:
				names = append(names, name)
			case lua.KindTable:
				add(name+".", v.Table())
			case lua.KindObject:
				add(name+":", v.Object().Methods)
			}
		}
	}
	add("", globals.Table())
	add("map:", s.maps.Methods)
	add("service:", s.services.Methods)
	add("value:", s.values.Methods)
	return names
}

// libraryFunctions returns how a script names each function of the built-in libraries.
func libraryFunctions() (names []string) {
	for _, id := range libraries.List() {
		library, _ := libraries.Builtin(id.Name, id.Version)
		for _, name := range slices.Sorted(maps.Keys(library.Functions)) {
			names = append(names, id.Name+"."+name)
		}
	}
	return names
}

// emptiedEntries returns an entry for every function, which passes it a table that had many keys
// and has none, in each of its first places. Most calls fail.
func emptiedEntries(tb testing.TB) (all []priced) {
	objects := map[string]string{
		"map": "full", "value": "one", "service": "outside", "random": "random",
	}
	for _, name := range append(reachable(tb), libraryFunctions()...) {
		f := name
		if class, method, ok := strings.Cut(name, ":"); ok {
			f = fmt.Sprintf("%s.%s, %[1]s", objects[class], method)
		}
		calls := fmt.Sprintf(
			`pcall(%s, t, t, t) pcall(%[1]s, "a", t, t) pcall(%[1]s, 1, {t}, {a = t})`, f)
		all = append(all, priced{"8: " + name + ", emptied tables", "local t = holes(50000)", calls})
	}
	return all
}
