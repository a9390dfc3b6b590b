package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// outcomeWith installs a script with a head, a command that returns an expression, and further
// files. It returns the refusal, or the outcome of the command.
func outcomeWith(t *testing.T, language uint32, head, expression string, files ...string) string {
	t.Helper()
	main := head + "\nreturn { name = 'm', version = 1, commands = { c = function() return " +
		expression + " end } }"
	src := readSource(t, write(t, append([]string{"m.lua", main}, files...)...))
	l := newLiving(t, Default())
	data, err := EncodeInstallIn(src, language)
	if got := l.do(must(t, data, err)); !strings.HasPrefix(got, "{") {
		return got
	}
	return l.call("c")
}

// versioned is a case of outcomeWith, with parts of its outcomes in versions 12 and 13.
type versioned struct{ head, expression, want12, want13 string }

func (c versioned) check(t *testing.T, files ...string) {
	t.Helper()
	for language, want := range map[uint32]string{12: c.want12, 13: c.want13} {
		if got := outcomeWith(t, language, c.head, c.expression, files...); !strings.Contains(got, want) {
			t.Errorf("%s … %s in version %d: got %s, want %s", c.head, c.expression, language, got, want)
		}
	}
}

func TestModulesOfOtherAuthorsLoad(t *testing.T) {
	const badName, badBundle = "cannot be the name of a module", "the bundle has no business with"
	for _, c := range []versioned{
		{"local m = require 'a.b'", "m.n", badName, "7"},
		{"local m = require 'a/b'", "m == require 'a.b'", badName, "true"},
		{"local m = require 'a.b'", "m == require 'a/b'", badName, "true"},
		{"local m = require 'a'", "m", "there is no module 'a'", `"init"`},
		{"local m = require('a.Two-Words')", "m", badBundle, `"a.Two-Words"`},
		{"local require = require local m = require 'alias'", "m.n", "7", "7"},
		{"local _, m = pcall(require, 'a/b')", "m.n", "7", "7"},
		{"local ok = pcall(require, 'plain.x')", "ok", "false", "false"},
		{"local s = require 'string'", "s == string", "there is no module", "true"},
		{"local m = require 'counter'", "m.get()", "counter.lua:2: assignment to 'n'", "0"},
		{"local m = require 'counter'", "m.add()", "refused", "error: counter.lua:2: "},

		{"require 'a.c'", "1", badName, "there is no module 'a.c'; it would be the file a/c.lua"},
		{"require 'alias.lua'", "1", badName, "require 'alias' without .lua"},
		{"require '../m'", "1", badName, badName},
		{"require('a/' .. 'b')", "1", "there is no module", "no require has its name in quotes"},
		{"", "require 'a.b'", badName, "require 'a.b' while the script loads"},
		{"require 'broken'", "1", "broken.lua:2: syntax error", "broken.lua:2: syntax error"},
		{"require 'a/loop'", "1", badName, "a/loop.lua:1: module 'a.loop' requires itself"},
	} {
		c.check(t, "a/b.lua", "return { n = 7 }", "a/init.lua", "return 'init'", "plain", "",
			"a/Two-Words.lua", "return ...", "a/loop.lua", "require 'a.loop'",
			"alias.lua", "local type, require = type, require return require 'a/b'",
			"broken.lua", "require 'a/b'\nreturn }",
			"counter.lua", "local n = 0\n"+
				"return { get = function() return n end, add = function() n = 1 end }")
	}
}

func TestOnlyRequireFindsAModule(t *testing.T) {
	const main = "-- require 'x'\nlocal t = { require = print, [[require 'x']] }\n" +
		"t.require 'x' t:require('x') require('x' .. 'y')"
	if src := readSource(t, write(t, "m.lua", main, "x.lua", "")); string(src.Text) != main {
		t.Errorf("got %s", src.Text)
	}
}

func TestModuleBeyondTheLimitIsNotSaidToBeMissing(t *testing.T) {
	files := []string{"m.lua", ""}
	for i := range bundle.MaxModules + 1 {
		files[1] += fmt.Sprintf("require 'n%d'\n", i)
		files = append(files, fmt.Sprintf("n%d.lua", i), "")
	}
	const want = "read module n256: more than 256 modules"
	if _, err := ReadSource(write(t, files...)); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestVersion5RefusesABundleWithCapitals(t *testing.T) {
	text := bundle.Bundle([]bundle.File{{Text: Default().Text}, {Module: "List"}})
	_, err := New(Source{Name: "m.lua", Text: text}, Config{Language: 5})
	if err == nil || !strings.Contains(err.Error(), "the bundle has no business with 'List'") {
		t.Errorf("got %v", err)
	}
}

func TestMetamethodMayBeACallableTable(t *testing.T) {
	const head = `local f = setmetatable({},
		  { __call = function(_, ...) return "n" .. select("#", ...) end })
		local loop = {} setmetatable(loop, { __call = loop })
		local meta = { __add = f, __unm = f, __eq = f, __lt = f, __tostring = f, __call = f, __concat = f,
		  __index = f, __mul = loop, __sub = {} }
		local a, b = setmetatable({}, meta), setmetatable({}, meta)`
	for expression, want := range map[string][2]string{
		"a + 1":       {"attempt to perform arithmetic", `"n2"`},
		"-a":          {"attempt to perform arithmetic", `"n2"`},
		"a == b":      {"false", "true"},
		"a < b":       {"attempt to compare", "true"},
		"a <= b":      {"attempt to compare", "false"},
		"tostring(a)": {"table", `"n1"`},
		"a(1, 2)":     {"attempt to call", `"n3"`},
		"a .. 'x'":    {`"n2"`, `"n2"`},
		"a.x == nil":  {"true", "true"},
		"a * 2":       {"attempt to perform arithmetic", "attempt to perform arithmetic"},
		"a - 2":       {"attempt to perform arithmetic", "attempt to perform arithmetic"},
		"loop()":      {"attempt to call", "attempt to call"},
	} {
		versioned{head, expression, want[0], want[1]}.check(t)
	}
}

func TestEscapesThatGiveOtherBytesAreRefused(t *testing.T) {
	for _, c := range []versioned{
		{"", `"\x41"`, `"x41"`, `m.lua:2: Lua 5.1 has no escape \x41; write \065`},
		{"", `'\u{e9}'`, `"u{e9}"`, `no escape \u{e9}; write the character itself, or \195\169`},
		{"", `"\u00e9"`, `"u00e9"`, `no escape \u00e9; write the character itself, or \195\169`},
		{"", `"\u{110000}"`, `"u{110000}"`, `no escape \u{110000}; write the character itself`},
		{"", `"a\z b"`, `"az b"`, `m.lua:2: Lua 5.1 has no escape \z`},
		{"", `"\321"`, `"A"`, `m.lua:2: the escape \321 is above 255`},
		{"--[[\r\n'\r]] local s = 'a\\\nb'", `"\"" .. "\256"`, `"\"`, `m.lua:5: the escape \256`},
		{"require 'lib'", "1", "1", `lib.lua:2: Lua 5.1 has no escape \xff; write \255`},
		{"", `#"\255\0651\\x41\q\xy\u"`, "11", "11"},
		{`-- "\x41` + "\n" + `--[==[ ]] "\x41" ]==]`, `#[[\x41"\z]] + #[=[]]'\300]=]`, "14", "14"},
		{"", `"--" .. "[[" .. "\x41"`, `"--[[x41"`, `no escape \x41`},
		{"", `compile([[return "\x41"]], {})()`, `"x41"`, `"x41"`},
		{"", `select(2, compile([[return "\300"]], {})) or 0`, "0", `chunk:1: the escape`},
	} {
		c.check(t, "lib.lua", "#!/bin/lua '\nreturn '\\xff'")
	}
}

func TestCheckRefusesAssignmentInAModuleUnlessItIsExempt(t *testing.T) {
	const main = "local m = require 'lib' return { name = 'm', version = 1, commands = m }"
	const module = "local n\nreturn { set = function() n = 1 end }"
	got := Check(readSource(t, write(t, "main.lua", main, "lib.lua", module)))
	if len(got) != 1 || got[0].Warning || !strings.HasSuffix(got[0].Message, "[frozen-variable]") {
		t.Errorf("got %v", got)
	}
	exempt := write(t, "main.lua", main, "lib.lua", "-- tidelock: ignore-file\n"+module)
	if got := Check(readSource(t, exempt)); len(got) > 0 {
		t.Errorf("got %v with the comment", got)
	}
}
