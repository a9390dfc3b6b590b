package lint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

const users = `---@class User
---@field name string
---@field admin? boolean
---@field role? "owner"|"member"
---@field next? User

---@type tidelock.Map<User>
local users = state.map("users", { checked = true })`

func TestDeclaredTypesAreFollowedIntoModules(t *testing.T) {
	src := scripting.Source{Name: "x.lua", Text: bundle.Bundle([]bundle.File{
		{Text: []byte(`local db = require "db"
return { name = "x", version = 1, commands = { f = function() return db.find(1).nmae end,
  g = function() db.save { name = "x", role = "onwer" } end,
  h = function() db.save { admin = true } end } }`)},
		{Module: "db", Text: []byte(users + `
return { find = function(id) return users:get(id) end, save = function(u) users:set(1, u) end }`)},
	})}
	var got []string
	for _, f := range scripting.Check(src) {
		got = append(got, f.Error())
	}
	want := []string{
		"x.lua:2: User has no field 'nmae'; did you mean 'name'? [undeclared-field]",
		"x.lua:3: the type of role has no value 'onwer'; did you mean 'owner'? [undeclared-value]",
		"x.lua:4: this table lacks 'name', which User requires [missing-field]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFieldOfCopyWithNullsIsNoCondition(t *testing.T) {
	for command, want := range map[string]bool{
		`if json.keep_nulls(a).admin then end`:                                     true,
		`for k, v in pairs(json.keep_nulls(a)) do print(v or 0) end`:               true,
		`users:set(1, a) if json.keep_nulls(users:get(1)).admin then end`:          true,
		`users:set(1, a) if json.keep_nulls(users:get(1)).name then end`:           false,
		`if json.keep_nulls(a) and a.admin then end`:                               false,
		`local c = json.keep_nulls(a) if c.b and c.b ~= json.null then end`:        false,
		`local c = json.keep_nulls(a) if c.b and type(c.b) == "string" then end`:   false,
		`for k, v in pairs(json.keep_nulls(a)) do print(v ~= json.null and v) end`: false,
	} {
		if got := fmt.Sprint(check(users, command)); strings.Contains(got, "[true-null]") != want {
			t.Errorf("%s: got %s, want a warning: %t", command, got, want)
		}
	}
}

func TestCheckEndsForRecursiveTypes(t *testing.T) {
	walk := `
local function walk(u) u.next.next = { name = "", next = u } return walk(u.next.next) end `
	many := strings.Repeat("do local u = users:get(1) u.next = u users:set(1, u) end\n", 2000)
	for _, command := range []string{"users:set(1, walk(users:get(1)))", many} {
		got := check(users+walk, command+" ctx.usr()")
		if len(got) != 1 || got[0].Name() != "undefined-name" {
			t.Errorf("%.60s: got %v", command, got)
		}
	}
}

func TestOptionOfLaterLanguageNamesItsVersion(t *testing.T) {
	for option, want := range map[string]string{
		"checked": "x.lua:1: state.map: the option checked needs version 11 of the language",
		"chekced": "x.lua:1: state.map has no option 'chekced'",
	} {
		text := fmt.Appendf(nil, `local m = state.map("m", { %s = true })`, option)
		got := scripting.CheckIn(scripting.Source{Name: "x.lua", Text: text}, 10)
		if len(got) != 1 || got[0].Warning || !strings.HasPrefix(got[0].Error(), want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// Without a limit, each of these takes minutes, and the first also gigabytes.
func TestWorkOnDeclaredTypesIsBounded(t *testing.T) {
	const rows = "\n---@type tidelock.Map<C0>\nlocal rows = state.map('rows')"
	var unions, wide, writes string
	for i := range 40 {
		unions += fmt.Sprintf("---@class C%d\n---@field a C%d|C%d\n---@field b C%d\n\n",
			i, (i+1)%40, (7*i+3)%40, (3*i+1)%40)
	}
	for i := range 900 {
		wide += fmt.Sprintf("---@field field_%d string\n", i)
		writes += fmt.Sprintf("row.other_%d = 1\n", i)
	}
	for classes, command := range map[string]string{
		unions:                  "row.a, row.b = row, row rows:set(a, row)",
		"---@class C0\n" + wide: writes + strings.Repeat("rows:set(a, row)\n", 900),
	} {
		got := fmt.Sprint(check(classes+rows, "local row = {}\n"+command+" return ctx.usr()"))
		if !strings.Contains(got, "[undefined-name]") {
			t.Errorf("got %.200s, want the warnings of the other rules", got)
		}
	}
}
