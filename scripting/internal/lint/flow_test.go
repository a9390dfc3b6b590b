package lint_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/luagen"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// check returns the findings about a script with some declarations and one command.
func check(declarations, command string) []scripting.Finding {
	const text = "%s\nreturn { name = 'x', version = 1, commands = { f = function(a, ...)\n%s\nend } }"
	src := scripting.Source{Name: "x.lua", Text: fmt.Appendf(nil, text, declarations, command)}
	return scripting.Check(src)
}

// Every function in the tables of the interpreter is tried, so one that is added is tried too.
func TestEveryFunctionIsChecked(t *testing.T) {
	declarations := `map, value, services = state.map("m"), state.value("v"), service("s")
		random, scope = state.random(), state.scopes(1) `
	for _, id := range libraries.List() {
		declarations += fmt.Sprintf("%s%d = library(%[1]q, %[2]d) ", id.Name, id.Version)
	}
	p, err := language.Compile("x.lua", []byte(declarations+
		"return { name = 'x', version = 1, commands = { f = function() end } }"),
		lua.RulesOf(scripting.NewestLanguage))
	if err != nil {
		t.Fatal(err)
	}
	s, err := p.Load()
	if err != nil {
		t.Fatal(err)
	}
	vm, tried := language.Inspect(s), 0
	try := func(name string, g *language.Signature) {
		if g == nil {
			return
		}
		tried++
		calls := map[string]string{name + "q()": "undefined-name"}
		written := func(n int) string {
			return strings.Repeat("a, ", n-strings.Count(name, ":"))
		}
		if g.Library != nil && g.Library.Most < 100 {
			calls[name+"("+written(g.Library.Most)+"1)"] = "ignored-argument"
		} else if g.Most < 100 {
			calls[name+"("+written(g.Most)+"1)"] = "ignored-argument"
		}
		for _, option := range g.Options {
			calls[name+"("+written(g.OptionsAt)+"{ "+option+"q = 1 })"] = "unknown-option"
		}
		for call, want := range calls {
			if got := fmt.Sprint(check(declarations, call)); !strings.Contains(got, "["+want+"]") {
				t.Errorf("%s: got %s, want %s", call, got, want)
			}
		}
	}
	for _, name := range vm.Globals() {
		v, separator := vm.Global(name), "."
		table := v.Table()
		if v.Object() != nil {
			table, separator = v.Object().Methods, ":"
		}
		if table == nil {
			try(name, vm.Signature(v))
			continue
		}
		for k, f := range table.All {
			try(name+separator+k.Text(), vm.Signature(f))
		}
	}
	if tried < 150 {
		t.Errorf("tried only %d functions", tried)
	}
}

// The generated programs run without an error, and have no name that is wrong.
func TestCheckEndsForAnyScript(t *testing.T) {
	for seed := range uint64(300) {
		for _, f := range check("", luagen.Program(seed)) {
			if f.Name() != "repeated-key" {
				t.Errorf("seed %d: %v", seed, f)
			}
		}
	}
	var nested, chain, many strings.Builder
	for i := range 40 { // each level has twice the frames of the one around it
		fmt.Fprintf(&nested, "local function f%d(x) ", i)
	}
	for i := 39; i >= 0; i-- {
		fmt.Fprintf(&nested, "return x end f%d('a') f%[1]d('b') ", i)
	}
	for i := range 3000 {
		fmt.Fprintf(&chain, "function t.f%d(x) x.y = x.y.y return t.f%d { y = x, x } end\n", i, i+1)
	}
	many.WriteString("for i = 1, 20000 do t[i] = function(x) return i" +
		strings.Repeat(", x.y", 100) + " end end")
	for _, c := range [][2]string{
		{"", nested.String()}, {"local t = { f3000 = print } " + chain.String(), "t.f0(a)"},
		{"local t = {} " + many.String(), "t[a]()"},
	} {
		got := check(c[0], c[1]+" ctx.usr()")
		if len(got) != 1 || got[0].Name() != "undefined-name" {
			t.Errorf("%.60s: got %v", c[0]+c[1], got)
		}
	}
}
