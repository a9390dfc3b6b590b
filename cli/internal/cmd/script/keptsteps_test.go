package script

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPushWarnsOfStepsThatAnEarlierVersionHasRun(t *testing.T) {
	const (
		other    = ` rows:set("b", 1) `
		guarded  = "if from < 2 then " + eachRow + " end "
		callback = "local function run(f) f() end run(function() " + eachRow + " "
		deletes  = "for k, n in rows:pairs() do if n == 1 then rows:delete(k) end end"
		before   = "before(from, function() " + eachRow + " end)"
		dispatch = "dispatch(from)"
		helper   = "local function run(n) " + eachRow + " end "
		seed     = " before(from, function() end)"
		up       = "local a = {} function a.up() " + eachRow + " end "
		helpers  = "local function before(v, step) if v < 2 then step() end end " +
			"local function dispatch(v) local steps = { type, type, type } steps[v](1) end\n"
		inRow = "for k, n in rows:pairs() do local m = n * 100 rows:set(k, m) "
	)
	for name, c := range map[string]struct {
		old, next string
		warns     bool
	}{
		"same":               {eachRow, eachRow, true},
		"step appended":      {eachRow, eachRow + other, true},
		"step in the loop":   {inRow + "end", inRow + other + "end", true},
		"new step guarded":   {eachRow, "if from < 3 then" + other + "end " + eachRow, true},
		"guard removed":      {guarded, eachRow + other, true},
		"step in a callback": {callback + "end)", callback + other + "end)", true},
		"shared call":        {guarded + other, guarded + other, false},
		"other condition":    {deletes, strings.Replace(deletes, "== 1", "== 2", 1), false},
		"old step guarded":   {eachRow, guarded + other, false},
		"still guarded":      {"local a " + guarded, "local a " + guarded + other, false},
		"early return":       {eachRow, "if from > 1 then return end " + eachRow, false},
		"flag": {eachRow, "local a if from < 2 then a = 1 end if a then " + eachRow + " end",
			false},
		"another step":     {eachRow, other, false},
		"guarded callback": {before, before, false},
		"dispatcher":       {dispatch, dispatch, false},
		"new call first":   {helper + "run(1)", helper + "run(2) run(1)", true},
		"guarded helper":   {eachRow + seed, eachRow + seed, true},
		"name used twice":  {up + "a.up()", up + "local b = { up = error } a.up()", true},
	} {
		for function, warning := range map[string]string{
			"migrate": "[repeated-migrate]", "rollback": "[repeated-rollback]",
		} {
			f := newTenants(t, 0)
			version := func(n int, body string) string {
				return helpers + typedApp(n, "integer", function+" = function(from) "+body+" end,")
			}
			f.Add(t, "t-1", "", version(2, c.old), directory.Ready)
			f.must(f.calls("t-1", "put", "a", "5"))
			got := f.on("t-1", "push", script(t, version(3, c.next)), "--strict")
			if strings.Contains(got.Err, warning) != c.warns || (got.Code == exit.Refused) != c.warns {
				t.Errorf("%s in %s: got %+v, want a warning: %v", name, function, got, c.warns)
			}
		}
	}
}

func TestRollbackRefusesAFunctionThatIsLeftOver(t *testing.T) {
	const reverses = "rollback = function() rows:set('a', rows:get('a') / 100) end,"
	for _, target := range []string{"t-1", "t-*"} {
		f := newTenants(t, 0)
		f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
		f.must(f.calls("t-1", "put", "a", "500"))
		for _, version := range []int{2, 3} {
			f.must(f.on("t-1", "push", script(t, typedApp(version, "integer", scales+reverses))))
		}
		for _, flags := range []string{"--to=2", "--to=2 --plan", "--to=1", "--to=1 --plan"} {
			got := f.on(target, strings.Fields("rollback "+flags)...)
			if got.Code != exit.Refused || !strings.Contains(got.Out, "--to 2 --skip-function") {
				t.Fatalf("%s on %s: got %+v, want a refusal", flags, target, got)
			}
		}
		f.must(f.on("t-1", "push", script(t, typedApp(4, "integer", ""))))
		for _, flags := range []string{"--to=2 --plan", "--to=1", "--to=2"} {
			got := f.on(target, strings.Fields("rollback "+flags)...)
			if got.Code != exit.Refused || !strings.Contains(got.Out, "--to 3, and then --to 2 --skip") {
				t.Fatalf("%s through version 3 on %s: got %+v, want a refusal", flags, target, got)
			}
		}
		f.must(f.on(target, "rollback", "--to=3"))
		f.must(f.on(target, "rollback", "--to=2", "--skip-checks", "--plan"))
		f.must(f.on(target, "rollback", "--to=2", "--skip-function"))
		f.must(f.on(target, "rollback", "--to=1"))
	}
}

func TestRollbackComparesEachFunctionWithThatOfThePreviousVersion(t *testing.T) {
	const reverses = "rollback = function() rows:set('a', rows:get('a') / 100) end,"
	for name, c := range map[string]struct {
		versions []string // from 2 on
		refusal  string
	}{
		"needed again":  {[]string{reverses, "", reverses}, ""},
		"kept twice":    {[]string{reverses, reverses, reverses}, "version 4 runs"},
		"kept in three": {[]string{reverses, reverses, ""}, "version 3 is on the way back"},
		"kept in four":  {[]string{"", reverses, reverses}, "version 4 runs"},
	} {
		f := newTenants(t, 0)
		f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
		f.must(f.calls("t-1", "put", "a", "50000"))
		for i, functions := range c.versions {
			f.must(f.on("t-1", "push", script(t, typedApp(i+2, "integer", functions))))
		}
		f.Add(t, "t-2", "t-1", typedApp(4, "integer", c.versions[2]), directory.Ready)
		f.must(f.calls("t-2", "put", "a", "50000"))
		for _, flags := range []string{"--to=2 --plan", "--to=1 --plan", "--to=1"} {
			for _, target := range []string{"t-2", "t-1"} { // t-2 borrows its history
				got := f.on(target, strings.Fields("rollback "+flags)...)
				isRight := got.Code == exit.Refused && strings.Contains(got.Out, c.refusal)
				if c.refusal == "" {
					isRight = got.Code == 0 && !strings.Contains(got.Err, "repeated-rollback")
				}
				if !isRight {
					t.Errorf("%s: %s on %s: got %+v, want the refusal %q", name, flags, target, got, c.refusal)
				}
			}
		}
	}
}

// helperPlaces are the ways in which migrate or rollback calls a function with the statements BODY.
var helperPlaces = map[string]struct {
	main, module, call string
	hasOtherSteps      bool // the call has steps even if BODY has none
}{
	"local":  {main: "local function run(rows, v) BODY end", call: "run(rows, from)"},
	"result": {main: "local function run(rows, v) BODY end", call: "return run(rows, from)"},
	"field":  {main: "local t = { run = function(rows, v) BODY end }", call: "t.run(rows, from)"},
	"nested": {
		main: "local function inner(rows, v) BODY end local function run(v, r) inner(r, v) end",
		call: "run(from, rows)",
	},
	"recursive": {
		main: "local function run(rows, v, n) BODY if n then run(rows, 0) end end",
		call: "run(rows, from)", hasOtherSteps: true,
	},
	"recursive with the version": {
		main: "local function run(rows, v, n) BODY if n then run(rows, v) end end",
		call: "run(rows, from)", hasOtherSteps: true,
	},
	"after a recursion": {
		main: "local function walk(t) for _, v in pairs(t) do walk(v) end end " +
			"local function inner(rows, v) BODY end " +
			"local function run(rows, v) walk({}) inner(rows, v) end",
		call: "run(rows, from)", hasOtherSteps: true,
	},
	"assigned": {main: "local function run(rows, v) BODY end", call: "local n = run(rows, from)"},
	"argument": {main: "local function run(rows, v) BODY end", call: "type(run(rows, from) or 0)"},
	"same name": {
		main: "local M = {} function M.migrate(rows, v) BODY end", call: "M.migrate(rows, from)",
	},
	"method": {
		main: "local lib = require('lib')", call: "lib:run(rows, from)",
		module: "local M = {} function M:run(rows, v) BODY end return M",
	},
	"module as a function": {
		main: "local run = require('lib')", call: "run(rows, from)",
		module: "return function(rows, v) BODY end",
	},
	"module": {
		main: "local lib = require('lib')", call: "lib.run(rows, from)",
		module: "local M = {} function M.run(rows, v) BODY end return M",
	},
	"exported local": {
		main: "local run = require('lib').run", call: "run(rows, from)",
		module: "local function run(rows, v) BODY end return { run = run }",
	},
}

func TestPushFollowsKeptStepsIntoTheFunctionsThatAreCalled(t *testing.T) {
	const guarded, byVersion = "if v < 2 then " + eachRow + " end", "rows:set('a', v)"
	for place, parts := range helperPlaces {
		for _, c := range []struct {
			old, next string
			warns     bool
		}{
			{eachRow, eachRow, true}, {eachRow, eachRow + " " + eachRow, true},
			{eachRow, guarded, false}, {guarded, guarded, false}, {eachRow, "local gone", false},
			{byVersion, byVersion, false}, {eachRow, "rows:set('b', 1)", false},
			{"", "", parts.hasOtherSteps}, {"", eachRow, parts.hasOtherSteps},
			{"do return end", eachRow, parts.hasOtherSteps},
		} {
			for _, function := range []string{"migrate", "rollback"} {
				version := func(n int, body string) string {
					path := script(t, strings.Replace(parts.main, "BODY", body, 1)+"\n"+
						typedApp(n, "integer", function+" = function(from) "+parts.call+" end,"))
					module := []byte(strings.Replace(parts.module, "BODY", body, 1))
					beside := filepath.Join(filepath.Dir(path), "lib.lua")
					if err := os.WriteFile(beside, module, 0o600); err != nil {
						t.Fatal(err)
					}
					return path
				}
				f := newTenants(t, 0)
				f.Add(t, "t-1", "", typedApp(1, "integer", ""), directory.Ready)
				f.must(f.calls("t-1", "put", "a", "5"))
				f.must(f.on("t-1", "push", version(2, c.old)))
				got := f.on("t-1", "push", version(3, c.next), "--plan")
				if strings.Contains(got.Err, "[repeated-"+function+"]") != c.warns {
					t.Errorf("%s of %s, %+v: got %+v", place, function, c, got)
				}
			}
		}
	}
}
