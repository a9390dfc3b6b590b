package language

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// newestRules has every switch on.
var newestRules = lua.RulesOf(1 << 30)

// builtIns returns the functions in the tables of an interpreter, by the names that scripts use.
func builtIns(t *testing.T, rules lua.Rules) map[string]lua.Value {
	p, err := Compile("m.lua", []byte(`map, value = state.map("m"), state.value("v")
		if service then scope, services = state.scopes(1), service("s") end
		if state.random then random = state.random() end
		return { name = "m", version = 1, commands = { f = function() end } }`), rules)
	if err != nil {
		t.Fatal(err)
	}
	s, err := p.Load()
	if err != nil {
		t.Fatal(err)
	}
	all, in := map[string]lua.Value{}, Inspect(s)
	for _, name := range in.Globals() {
		v, prefix := in.Global(name), name+"."
		table := v.Table()
		if o := v.Object(); o != nil {
			table, prefix = o.Methods, strings.TrimSuffix(name, "s")+":"
		}
		all[name] = v
		if table != nil {
			for k, f := range table.All {
				all[prefix+k.Text()] = f
			}
		}
	}
	maps.DeleteFunc(all, func(_ string, v lua.Value) bool { return v.Kind() != lua.KindNative })
	return all
}

func TestEveryFunctionHasItsParameters(t *testing.T) {
	for _, rules := range []lua.Rules{lua.RulesOf(6), lua.RulesOf(7), lua.RulesOf(8), newestRules} {
		for name, f := range builtIns(t, rules) {
			if f.DeclaredName() != name {
				t.Errorf("%s is declared as %q; add it to the table parameters", name, f.DeclaredName())
			}
		}
	}
	all := builtIns(t, newestRules)
	for name := range parameters {
		if all[name].IsNil() {
			t.Errorf("the table parameters has %s, which does not exist", name)
		}
	}
}

// A parameter or an option that is added to a function is added to the definitions for editors.
func TestSignaturesAgreeWithTheDefinitions(t *testing.T) {
	text, err := os.ReadFile("../../definitions/tidelock.lua")
	if err != nil {
		t.Fatal(err)
	}
	classes := strings.NewReplacer("m:", "map:", "v:", "value:", "s:", "service:")
	compared := 0
	for _, f := range regexp.MustCompile(`(?m)^function ([\w.:]+)\((.*)\)`).FindAllSubmatch(text, -1) {
		name := classes.Replace(string(f[1]))
		if g := signatureOf(name, &newestRules); g != nil {
			compared++
			if g.Most != mostOf(name, string(f[2])) {
				t.Errorf("%s has the parameters %v, and is defined with (%s)", name, g.Parameters, f[2])
			}
		}
	}
	if compared < 80 {
		t.Errorf("compared only %d functions", compared)
	}
	for function, class := range map[string]string{
		"state.map": "MapOptions", "remove": "Rows", "request": "ServiceRequest",
		"cjson.encode": "CJSON",
	} {
		_, block, _ := strings.Cut(string(text), "---@class tidelock."+class+"\n")
		block, _, _ = strings.Cut(block, "\n\n")
		var want []string
		for _, field := range regexp.MustCompile(`@field (\w+)`).FindAllStringSubmatch(block, -1) {
			want = append(want, field[1])
		}
		slices.Sort(want)
		got := slices.Sorted(slices.Values(optionsOf(function, &newestRules)))
		if !slices.Equal(got, want) {
			t.Errorf("%s has the options %v, and is defined with %v", function, got, want)
		}
	}
	for _, id := range libraries.List() {
		l, _ := libraries.Builtin(id.Name, id.Version)
		for function := range l.Functions {
			name := id.Name + "." + function
			list := regexp.MustCompile(`function ` + name + `\((.*)\)`).FindSubmatch(text)[1]
			if got, want := libraries.UsageOf(l, function).Most, mostOf(name, string(list)); got != want {
				t.Errorf("%s v%d takes %d arguments, and is defined with %d", name, id.Version, got, want)
			}
		}
	}
}
