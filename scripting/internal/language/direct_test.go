//go:build !quick

package language_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

var directPrograms = flag.Int("direct-programs", 10, "programs for each version of the language")

// TestDirectPathsEqualGeneralOnes runs random calls with the direct paths and without them. The
// oldest version of the language has another interpreter, which has none.
func TestDirectPathsEqualGeneralOnes(t *testing.T) {
	const oldest, newest = scripting.OldestLanguage + 1, scripting.NewestLanguage
	for version := uint32(oldest); version <= newest; version++ {
		t.Run(fmt.Sprint("language ", version), func(t *testing.T) {
			seen := map[string]int{}
			for seed := range uint64(*directPrograms) {
				comparePaths(t, lua.RulesOf(version), seed, seen)
			}
			t.Log(seen)
			for _, outcome := range outcomes {
				if seen[outcome.String()] == 0 {
					t.Errorf("no call ended with %q", outcome)
				}
			}
		})
	}
}

// outcomes are the ways in which some calls must end: well, and at each limit.
var outcomes = []*regexp.Regexp{
	regexp.MustCompile(`^<nil>`), regexp.MustCompile(`more than \d+ steps`),
	regexp.MustCompile(`of memory`), regexp.MustCompile(`more than \d+ bytes,`),
	regexp.MustCompile(`nest deeper`), regexp.MustCompile(`a key of \d+ bytes`),
	regexp.MustCompile(`a key comes twice`),
}

// The size of a comparison.
const (
	functions = 40
	calls     = 1000
)

func comparePaths(t *testing.T, rules lua.Rules, seed uint64, seen map[string]int) {
	d := dice{rand.New(rand.NewPCG(seed, 51))}
	text := d.program(rules)
	// A name in a variable has the price of a constant, and keeps a constructor general.
	direct := newRunner(t, fieldName.ReplaceAllString(text, "$1 ="), rules)
	general := newRunner(t, fieldName.ReplaceAllString(text, "[name_$1] ="), rules)
	language.AvoidDirectPaths(general.Script)
	if seed%2 == 1 {
		direct.Watch(func() bool { return false })
	}
	for i := range calls {
		call, kind, limits := d.call(i), script.Kind(d.IntN(4)/3), lua.DefaultLimits()
		if d.IntN(3) == 0 {
			general.run(kind, call, limits, false)
			if used := general.Used(); d.IntN(2) == 0 {
				limits.Steps = d.atMost(used.Steps)
			} else {
				limits.Bytes = d.atMost(used.Bytes)
			}
		}
		got, want := direct.run(kind, call, limits, true), general.run(kind, call, limits, true)
		if got != want {
			t.Fatalf("seed %d, call %d, %.200q:\ndirect:  %.600s\ngeneral: %.600s\n%s", seed, i, call, got,
				want, text)
		}
		for _, outcome := range outcomes {
			if outcome.MatchString(got[:min(len(got), 200)]) {
				seen[outcome.String()]++
			}
		}
	}
}

// runner runs the calls of a script as a machine does.
type runner struct {
	*script.Script
	space   *state.Space
	effects *effects.Store
	entry   core.Entry
	losses  []script.Loss
}

func newRunner(t *testing.T, text string, rules lua.Rules) *runner {
	p, err := language.Compile("direct.lua", []byte(text), rules)
	if err != nil {
		t.Fatal(err, text)
	}
	s, err := p.Load()
	if err != nil {
		t.Fatal(err, text)
	}
	r := &runner{Script: s, space: s.NewSpace(), effects: effects.New()}
	r.effects.UseLargeLimits(rules.LargeValues)
	s.OnLoss = func(l script.Loss) { r.losses = append(r.losses, l) }
	if at, ok := s.Companion(s.Number("old"), script.Converting); ok {
		r.space.Set(at, s.Single, script.Conversion{Lacks: len(s.Migrations)}.Encode())
	}
	for i := range 2000 { // the rows of a small map are not fetched ahead
		key := state.StringKey(nil, strings.Repeat("k", i%10*100/3)+strings.Repeat("y", i/10))
		r.space.Set(s.Number("large"), key, value.AppendNumber(nil, float64(i)))
	}
	r.space.Commit()
	call, _ := scripting.EncodeCall("fetch", "", "y")
	for range 200 { // until a sample shows that the arguments are keys
		r.run(script.Query, call, lua.DefaultLimits(), false)
	}
	return r
}

// run returns all that can be observed of a call. It undoes the call unless keep is set.
func (r *runner) run(kind script.Kind, call []byte, limits lua.Limits, keep bool) string {
	language.Limit(r.Script, limits)
	if keep {
		r.entry.Index++
	}
	r.effects.Begin(r.entry.Index)
	r.Entry, r.Space, r.View, r.Effects, r.losses = nil, nil, r.space.Live(), nil, nil
	if kind == script.Command {
		r.Entry, r.Space, r.Effects = &r.entry, r.space, r.effects
	} else {
		r.Guess(call)
		r.Fetcher.Fetch(r.View)
		r.Fetcher.Select(0)
		defer r.Fetcher.Clear()
	}
	c, err := r.Open(call)
	result := r.Answer(kind, &c, err)
	if result.Failure != nil || !keep || r.Used().Bytes > 1<<20 { // large rows would slow the test
		r.space.Rollback(0)
		r.effects.Rollback(0)
	}
	r.space.Commit()
	r.effects.Commit()
	r.Release()
	return fmt.Sprintf("%v, %v, %x %x, %v, %s", result.Failure, r.Used(), r.space.Digest(),
		r.effects.Digest(), r.losses, result.Value)
}

// fieldName matches the name of a field in a constructor of a generated program.
var fieldName = regexp.MustCompile(`\$(\w+) =`)

// declarations precede the functions of a program. Each function has the arguments k, a key, and a
// and b, any values. m is a map.
const declarations = `
name_a, name_b, name_c, name_d, name_e, name_f, name_g = "a", "b", "c", "d", "e", "f", "g"
name_h, name_i, name_limit, name_reverse, name_by = "h", "i", "limit", "reverse", "by"
local plain, one = state.map("plain"), state.value("one")
local full = state.map("full", {order = "a", expires = true, changes = true, scan = true})
local owned = state.map("owned", {of = plain})
local old, large = state.map("old"), state.map("large")
local constant = {$a = 1, $b = "two"}
local function nest(v, n) for _ = 1, n do v = {v} end return v end
local function table_of(v) return type(v) == "table" and v or {v} end
local function walk(v, seen)
  for k, x in pairs(table_of(v)) do
    seen[#seen + 1] = k
    if type(x) == "table" and #seen < 200 then walk(x, seen) end
  end
  return seen
end
local fake = {get = function(_, k) return k end, set = function(_, _, v) return v end}
`

var (
	collections = []string{"plain", "plain", "plain", "full", "full", "indexed", "old", "within"}

	sources = []string{
		"m:get(k)", "m:get(k)", "(m:get(k))", "m:range()", "m:range(k, nil, 5)", "m:keys()",
		"m:range{$limit = #tostring(k) * 3, $reverse = true}", "m:range{}", "m:range{$limit = 0}",
		"m:range{$by = 'a'}", "m:page{$limit = 4}", "one:get()", "select(2, m:first())", "m:scan(0, 3)",
		"{$a = k, $b = 1.5, $c = true}", "{$b = a, $a = b}", "{$a = nil, $b = k, $a = 2}",
		"{$h = 1, $g = 2, $f = k, $e = 4, $d = false, $c = 6, $b = 7, $a = 8}",
		"{$i = 0, $h = 1, $g = 2, $f = k, $e = 4, $d = 5, $c = 6, $b = 7, $a = 8}",
		"{$a = m:get(k),\n$b = k .. '',\n$c = #table_of(b)}", "{a, b, a}", "constant",
		"{[2] = k, [5] = 1}", "{1, nil, 3, $a = k}", "{$a = json.null, $b = {json.null}}",
		"m:get(b)", "fake:get(k)", "fake:set(k, a)", "m:get(k, 1)", "m.get(k)",
	}

	// statements have X for a source.
	statements = []string{
		"a = X", "a = X", "a = X", "b = X", "a, b = b, a", "b = a", "a = {$a = a, $b = b}",
		"m:set(k, a)", "m:set(k, b)", "m:set(k, X)", "m:set(k, nil)", "m:set(b, a)", "one:set(a)",
		"m:set(k, {$a = k, $b = 2}) b = {$c = 1, $d = a}", "m:set_all(table_of(a))",
		"for i = 1, 70 do m:set(i, i % 7 > 0 and {$a = i, $b = k} or i) end", "m:remove{$limit = 50}",
		"emit('t', a)", "emit('t', X)", "timer.at(1, 'f0', k, a)", "b = json.encode(a)",
		"b = msgpack.pack(a)", "b = walk(a, {})", "b = #table_of(a)", "b = table_of(a).a",
		"b = table_of(a)[1]", "b = table_of(table_of(a)[2])[2]", "b = next(table_of(a))",
		"b = {unpack(table_of(a))}", "b = {a == b, type(a), rawequal(a, b), getmetatable(a)}",
		"table_of(a).z = 1", "table_of(a).a = nil", "table_of(b)[1] = k", "table_of(a)[2] = nil",
		"table_of(table_of(table_of(a)[1])[2]).b = k", "table.remove(table_of(a), 1)",
		"for i = 1, 9 do table.insert(table_of(a), i) table_of(b)['k' .. i] = i end",
		"table.insert(table_of(table_of(a)[1]), k)", "b = ({[a or 1] = k})[a]",
		"b = {} for i, row in ipairs(table_of(a)) do b[i] = table_of(row)[2] end",
		"b = {} for key, row in m:pairs() do b[#b + 1] = row end",
		"b = setmetatable({}, {__index = a}).a", "setmetatable(table_of(a), {})",
		"b = getmetatable(setmetatable({}, table_of(a)))", "b = select(2, pcall(error, a))",
		"a = nest(a, 27 + #tostring(k) % 6)", "b = {pcall(m.set, m, k, {a, type})}",
		"b = {pcall(function() m:set(k, a) a = m:range() error('undo') end)}",
		"b = {pcall(function()\nm:set(\nk,\n{$a = type})\nend)}",
		"if k == 1 then a = {('x'):rep(MAX - 20 * #walk(a, {})), a} b = #msgpack.pack(a) end",
		"if k == 2 then m:set(k, {('x'):rep(MAX), ('x'):rep(MAX > 2^20 and 65400 or 0), X}) end",
	}

	results = []string{"a", "a", "b", "{a, b}", "X", "X", "{$a = X, $b = k}", "nil"}
)

// dice makes random programs and calls.
type dice struct{ *rand.Rand }

func (d dice) pick(from []string) string { return from[d.IntN(len(from))] }

// atMost returns a limit for a call that has used n; half of them are exceeded near its end.
func (d dice) atMost(n int64) int64 {
	if d.IntN(2) == 0 {
		return max(0, n-d.Int64N(4))
	}
	return d.Int64N(n + 1)
}

func (d dice) program(rules lua.Rules) string {
	indexes, convert, size := "", "", "2^20 - 30"
	if rules.Additions {
		indexes, size = `, {indexes = {a = {"a"}, ba = {"b", "a"}}}`, "2^22"
		convert = `convert = {old = function(row, key)
  if key == 3 then return plain:get(key) elseif key == 4 then table_of(row).z = 1 end
  return row
end},`
	}
	if rules.Migrations {
		convert = "migrations = {{name = 'm', rollback = false, " + convert + "}},"
	}
	var b strings.Builder
	b.WriteString(declarations)
	fmt.Fprintf(&b, "local indexed, MAX = state.map('indexed'%s), %s\n", indexes, size)
	b.WriteString("local all = {fill = function(k, a) plain:set(k, a) pcall(full.set, full, k, a) " +
		"old:set(k, a) pcall(indexed.set, indexed, k, a) owned:of(k):set(k, a) end}\n")
	b.WriteString("function all.fetch(k, a) return {large:get(k), large:get(a), 1} end\n")
	for i := range functions {
		m := strings.Replace(d.pick(collections), "within", "owned:of(k)", 1)
		fmt.Fprintf(&b, "function all.f%d(k, a, b) local m = %s\n", i, m)
		for range d.IntN(5) {
			fmt.Fprintf(&b, "  %s\n", strings.Replace(d.pick(statements), " X", " "+d.pick(sources), 1))
		}
		fmt.Fprintf(&b, "  return %s\nend\n", strings.Replace(d.pick(results), "X", d.pick(sources), 1))
	}
	fmt.Fprintf(&b, "return {name = 'direct', version = 1, %s commands = all, queries = all}", convert)
	return b.String()
}

// call returns call number i. The first ones fill the maps.
func (d dice) call(i int) []byte {
	name := fmt.Sprint("f", d.IntN(functions))
	if i < 20 || d.IntN(20) == 0 {
		name = "fill"
	} else if d.IntN(20) == 0 {
		name = "fetch"
	}
	keys := []any{1, 2, 3, 4, -70000, "", "k", "key", "other", strings.Repeat("k", 300)}
	key := keys[d.IntN(len(keys))]
	if d.IntN(100) == 0 {
		key = strings.Repeat("k", 5000)
	}
	args := []any{key, d.value(0), d.value(0)}
	if name == "fill" || name == "fetch" {
		args = args[:2]
	}
	call, err := scripting.EncodeCall(name, args...)
	if err != nil {
		panic(err)
	}
	if d.IntN(10) == 0 { // a map is then out of order, or has a key twice
		return []byte(strings.Replace(string(call), "\xa1b", "\xa1"+d.pick([]string{"a", "z"}), 1))
	}
	return call
}

// value returns a value within so many tables. Most are records that can stay encoded.
func (d dice) value(depth int) any {
	switch n := d.IntN(100); {
	case n < 70>>(3*depth):
		record := map[string]any{}
		for i := range []int{1, 2, 3, 5, 7, 8, 9, 15, 16, 17, 70}[d.IntN(11-3*min(depth, 2))] {
			name := string(rune('a' + i))
			if i > 1 && d.IntN(8) == 0 {
				name += strings.Repeat("n", []int{10, 40, 100, 300}[d.IntN(31)/10])
			}
			record[name] = d.value(depth + 1)
		}
		return record
	case n >= 94 && depth < 3:
		list := make([]any, d.IntN(10))
		for i := range list {
			list[i] = d.value(depth + 1)
		}
		return list
	case n == 93 && d.IntN(10) == 0:
		return []any{nil, strings.Repeat("long", 5000)}[d.IntN(2)]
	}
	scalars := []any{true, false, 0, -1, -200, 200, 300, 70000, 1 << 40, 0.5, "", "text", "a\x00b",
		strings.Repeat("s", 127), strings.Repeat("s", 128), strings.Repeat("s", 300)}
	return scalars[d.IntN(len(scalars))]
}
