package luatest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// fragile has a way to crash for each kind of call.
const fragile = `-- tidelock: check types
local n = state.value("n", 0)
return { name = "fragile", version = 1, limits = { steps = 1000 },
  allow = function(user, command) return command ~= "guarded" or user == "ann" end,
  commands = {
    ---@param by integer
    add = function(by) n:set(n:get() + by) end,
    third = function() if n:get() >= 3 then return n.x.y end end,
    spin = function() while true do end end,
    refuse = function() fail("no", "never") end,
    picky = function() fail("bad_arguments", "not these") end,
    guarded = function(crash) if crash then error("as " .. ctx.user()) end end,
    later = function(ms, ...) timer.at(ctx.time() + ms, ...) end,
    boom = function() error("boom") end, exact = strict(function(a) end),
  },
  queries = { get = function() return n:get() end, broken = function() return #n:get() end },
  invariant = function() return n:get() >= 0 end,
}`

// TestRandomGivesNoFalseComfort runs workloads, each with parts of its error; none: it passes.
func TestRandomGivesNoFalseComfort(t *testing.T) {
	for calls, want := range map[string][]string{
		`{"add", 1}, {"refuse"}, {"get"}, {"guarded"}, {"add", "x"}`: nil,
		`{"later", 5, "refuse"}, {"later", 5, "picky"}`:              nil,
		`{"guarded", user = "ann"}`:                                  nil,

		`{"add", 1}, {"third"}`: {"third had a script error: error: " +
			"fragile.lua:8: ", " of 100 calls and 0 timers",
			"reduced to:\n" + strings.Repeat("    t.call(\"add\", 1)\n", 3) + `    t.call("third")`},
		`{"add", 1}, {"spin"}`: {"spin had a script error: limit: "},
		`{"add", 1}, {"broken"}`: {"broken had a script error: error: " +
			"fragile.lua:16: ", `t.query("broken")`},
		`{"add", 1}, {"ad", 1}`:   {"ad had a script error: unknown_command"},
		`{"add", 1}, {"spin", 1}`: {"spin had a script error: bad_arguments"},
		`{"add", -1}`:             {"the invariant returned false"},
		`{"guarded", true, user = "ann"}`: {"100 of 100 calls",
			"t.as_user(\"ann\")\n    t.call(\"guarded\", true)"},
		`{"later", 5, "boom"}`: {"the timer of boom had a script error: error: fragile.lua:14: boom",
			"0 of 100 calls and 100 timers"},
		`{"later", 864e5, "boom"}`: {"\"boom\")\n    t.advance(864"},
		`{"later", 5, "exact"}`:    {"the timer of exact had a script error: bad_arguments"},
		`{"guarded"}`:              {"_test.lua:1: no command", "100 forbidden", `user = "ann"`},
		`{"refuse"}, {"get"}`:      {"no command", `the first: t.call("refuse"): no: never`},
		`{"add", "x"}`:             {"no command", "100 bad_arguments"},
		`{"get"}`:                  {"no command"},
		`{"get", user = 1}`:        {"user must be the name of a user, got 1"},
	} {
		f := suiteOf(t, fragile, "return { workload = function(r) return r {"+calls+"} end }")
		_, err := f.Random(100, 1)
		if (err == nil) != (want == nil) {
			t.Errorf("%s: got %v, want %q", calls, err, want)
			continue
		}
		for _, part := range want {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got %v\nwant %s", calls, err, part)
			}
		}
	}
}

func TestTimerThatCrashesFailsTheTest(t *testing.T) {
	const crash = `t.call("later", 5, "boom") t.advance(5) `
	for body, fails := range map[string]bool{
		crash:                                    true,
		crash + `t.restore() t.events()`:         true,
		crash + `t.equal(1, 2)`:                  true,
		crash + `t.events("@timer") ` + crash:    true,
		crash + `t.equal(#t.events "@timer", 1)`: false,

		`t.call("later", 5, "refuse") t.advance(5)`: false,
		`t.call("later", 0, "boom")`:                true,
	} {
		err := runOne(t, fragile, "return { tests = { x = function(t) "+body+" end } }")
		if (err != nil) != fails || fails && !strings.Contains(err.Error(), "timer of boom had a "+
			"script error") {
			t.Errorf("%s: got %v", body, err)
		}
	}
}

func TestPcallHidesNoBrokenInvariant(t *testing.T) {
	err := runOne(t, fragile, `return { tests = { x = function(t) pcall(t.call, "add", -1) end } }`)
	if err == nil || !strings.Contains(err.Error(), "the invariant does not hold") {
		t.Errorf("got %v", err)
	}
}

// TestLanguageIsChosen runs tests that pass in some versions of the language only.
func TestLanguageIsChosen(t *testing.T) {
	machine := source("m.lua", `return { name = "m", version = 1, commands = {
  count = function(list) return select("#", unpack(list)) end,
  gaps = function() return { { "a", nil, "c", x = 1 } } end,
  holed = function() local t = { 1, 2, 3, x = 1 } t[2] = nil return t end,
  keys = function(set) local n = 0 for _ in pairs(set) do n = n + 1 end return n end,
} }`)
	for body, passes := range map[string][3]bool{
		`t.call("holed")`: {true, false, true},
		`t.equal(t.call("count", { "mail", nil, { id = 1 } }), 3)`:       {true, false, false},
		`t.equal(t.call("count", { "mail", nil, { id = 1 } }), 1)`:       {false, true, true},
		`t.equal(t.call("count", { "mail", json.null, { id = 1 } }), 3)`: {true, true, true},
		`local r = t.call("gaps")[1] t.equal({ #r, r[2] == nil, r[3], r.x }, { 3, true, "c", 1 })`: {
			true, false, false},
		`t.equal(t.call("keys", { true, nil, true, [7] = true, [8] = true }), 4)`: {true, true, true},
	} {
		test := source("m_test.lua", "return { tests = { x = function(t) "+body+" end } }")
		for i, want := range passes {
			f, err := NewIn(machine, test, scripting.OldestLanguage+uint32(i))
			if err != nil {
				t.Fatal(err)
			}
			if err := f.Run(f.Tests[0], nil); (err == nil) != want {
				t.Errorf("%s in language %d: got %v", body, f.language, err)
			}
		}
	}
	if _, err := NewIn(machine, machine, 4); !errors.Is(err, scripting.ErrLanguage) {
		t.Errorf("got %v, want ErrLanguage", err)
	}
}

func TestTimerWithAnyArgumentsIsFollowed(t *testing.T) {
	const machine = `return { name = "any", version = 1, commands = {
	  set = function() timer.at(ctx.time() + 864e5, "boom", %s) end,
	  boom = function(...) error("boom") end } }`
	for _, arguments := range []string{
		`nil, false, "\255"`, `2^60, -0.5, 1/0, 0/0`, `{}, { [2] = 1, a = {} }`,
		`json.object(), { a = json.null }`,
	} {
		err := runOne(t, fmt.Sprintf(machine, arguments),
			`return { tests = { one = function(t) t.call("set") end } }`)
		if err == nil || !strings.Contains(err.Error(), "the timer of boom had a script error") {
			t.Errorf("%s: got %v, want the crash of the timer", arguments, err)
		}
	}
}

func TestPrintedLineIsNoWarning(t *testing.T) {
	f := suiteOf(t, `return { name = "m", version = 1, commands = { go = function()
	  print("warning: mine [ignored-argument]")
	  return math.floor(1.5, 2) end } }`,
		`return { tests = { one = function(t) t.call("go") end } }`)
	var printed, warned []string
	f.OnSuspicion = func(place, text string) { warned = append(warned, place+" "+text) }
	if err := f.Run(f.Tests[0], func(line string) { printed = append(printed, line) }); err != nil {
		t.Fatal(err)
	}
	if len(printed) != 1 || !strings.HasSuffix(printed[0], ":2: warning: mine [ignored-argument]") ||
		len(warned) != 1 || !strings.Contains(warned[0], ".lua:3 math.floor") {
		t.Errorf("got %q and the warnings %q, want line 2 printed, and line 3 warned of", printed, warned)
	}
}
