package language

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// listing is a script of version 9 with migrations.
type listing struct{ head, list, util string }

func (l listing) load() (*script.Script, error) {
	text := l.head + `
local orders, carts, total = state.map("orders"), state.map("carts"), state.value("total", 0)
local function same(row) return row end
local function none() end
return {name = "shop", version = 9, commands = {c = none}, migrations = ` + l.list + `}`
	files := []bundle.File{{Text: []byte(text)}}
	if l.util != "" {
		files = append(files, bundle.File{Module: "util", Text: []byte(l.util)})
	}
	p, err := Compile(fmt.Sprint(len(text), ".lua"), bundle.Bundle(files), lua.RulesOf(13))
	if err != nil {
		return nil, err
	}
	return p.Load()
}

func (l listing) first(t *testing.T) script.Migration {
	t.Helper()
	s, err := l.load()
	if err != nil {
		t.Fatal(l, err)
	}
	return s.Migrations[0]
}

// migrating returns a script whose one migration runs a body.
func migrating(head, body string) listing {
	return listing{
		head: head, list: `{{name = "m", rollback = false, migrate = function() ` + body + ` end}}`,
	}
}

func TestMigrationsAreRead(t *testing.T) {
	s, err := listing{list: `{
		{name = "start", since = 3},
		{name = "old", since = 8, migrate = none, rollback = false},
		"currency@3fa2c1d09b11",
		{name = "sum", migrate = function() total:set(carts:len()) end, rollback = none},
		{name = "cents", convert = {orders = same}, revert = {orders = same}},
		{name = "drop", discards = {"gone", "orders.fax", "carts@expires"}},
		{name = "barrier", rollback = false},
	}`}.load()
	if err != nil {
		t.Fatal(err)
	}
	want := []script.Migration{
		{Name: "start", Since: 3, IsRetired: true},
		{Name: "old", Since: 8, IsOneWay: true, Migrates: true},
		{Name: "currency", Hash: "3fa2c1d09b11", IsRetired: true},
		{Name: "sum", Migrates: true, Collections: []string{"carts", "total"}},
		{Name: "cents", Converts: []int{0}, Collections: []string{"orders"}},
		{Name: "drop", Discards: []string{"gone", "orders.fax", "carts@expires"}},
		{Name: "barrier", IsOneWay: true},
	}
	got := slices.Clone(s.Migrations)
	for i, m := range got {
		if !m.IsRetired && len(m.Hash) == 12 {
			got[i].Hash, got[i].Uses = "", nil
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if o, c := s.Collections[0], s.Collections[1]; !o.Converts || !o.MarksWrites || c.Converts {
		t.Errorf("got %+v and %+v, want only orders to be converted", o, c)
	}
}

func TestWrongMigrationsDoNotLoad(t *testing.T) {
	const many = `(function() local t = {} for i = 1, 1001 do t[i] = "a" end return t end)()`
	for list, want := range map[string]string{
		`none`:                                "migrations is a function; it must be a list",
		`{name = "a"}`:                        "migrations has a field 'name'; it must be a list",
		`{nil, "a@0123456789ab"}`:             "migrations[1] is nil; the list must have no holes",
		many:                                  "has 1001 elements, at most 1000",
		`{none}`:                              "migrations[1] is a function; it must be a table",
		`{"a"}`:                               "'a' is no id",
		`{"a@0123456789AB"}`:                  "is no id",
		`{"a@0123"}`:                          "is no id",
		`{{migrate = none}}`:                  "migrations[1] needs a name",
		`{{name = "a"}}`:                      "'a' does nothing",
		`{{name = "a", up = none}}`:           "'a' has a field 'up'",
		`{{name = "a", migrate = none}}`:      "has migrate, but no rollback; add it, or write",
		`{{name = "a", rollback = none}}`:     "has rollback, but no migrate",
		`{{name = "a", rollback = true}}`:     "rollback is a boolean",
		`{{name = "a", migrate = same}}`:      "migrate takes no parameter",
		`{{name = "a", rollback = same}}`:     "rollback takes no parameter",
		`{{name = "a", convert = same}}`:      "convert is a function; it must be a table",
		`{{name = "a", since = 9}}`:           "below this one, which is 9",
		`{{name = "a", since = 1.5}}`:         "since must be a version",
		`{{name = "a", discards = "x"}}`:      "discards is a string; it must be a list",
		`{{name = "a", discards = {"x."}}}`:   "discards[1] must be like",
		`{{name = "a", discards = {"x@id"}}}`: "discards[1] must be like",

		`{{name = "a", convert = {orders = same}}}`:   "has convert.orders, but no revert.orders",
		`{{name = "a", revert = {orders = same}}}`:    "has revert.orders, but no convert.orders",
		`{{name = "a", convert = {total = same}}}`:    "convert.total: that is a state.value",
		`{{name = "a", convert = {other = same}}}`:    "declares no such map",
		`{{name = "a", convert = {orders = type}}}`:   "convert.orders is a built-in function",
		`{{name = "a", since = 1, discards = {"x"}}}`: "so it never runs",
		`{"a@0123456789ab", "a@0123456789ac"}`:        "'a' comes twice",
		`{"a@0123456789ab", {name = "b", since = 1}}`: "entries with since come first",

		`{{name = "a", since = 2}, {name = "b", since = 2}}`: "since must rise",

		`{{name = "a", convert = {carts = same}, revert = {carts = same}, rollback = false}}`: "one-way",
	} {
		if _, err := (listing{list: list}).load(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", list, err, want)
		}
	}
}

func TestIDCoversWhatAMigrationUses(t *testing.T) {
	const helper = "local RATE = ? local function cents(x) return x * RATE end"
	for _, c := range []struct {
		head, body, util, a, b string // a and b replace ?
		changed                string // the one name in Uses that differs
		isSame                 bool
	}{
		{body: "return ?", a: "1", b: "2"},
		{body: "return ?", a: "(type(1))", b: "type(1)"},
		{body: "return ?", a: "(1 + 2) * 3", b: "1 + 2 * 3"},
		{body: "return ?", a: `type "x", {a = 1e3; }`, b: "type('x'), -- \n {['a'] = 1000}",
			isSame: true},
		{head: "?", body: "local t = {} t.goto = 1", b: "local g000 = state.map('x')", isSame: true},
		{head: "x = ?", body: "local x = 1 return x", a: "1", b: "2", isSame: true},
		{head: helper, body: "cents(1)", a: "100", b: "10", changed: "RATE"},
		{head: "RATE = ?", body: "return function() return RATE end", a: "1", b: "2", changed: "RATE"},
		{head: "local n n = ?", body: "return n", a: "1", b: "'1'", changed: "n"},
		{head: "local function f() return f(?) end", body: "f()", a: "1", b: "2", changed: "f"},
		{head: "local t = {n = ?} t.t = t", body: "next(t)", a: "1", b: "2", changed: "t"},
		{head: "local t = {a = {b = ?}}", body: "return t.a.b", a: "1", b: "2", changed: "t.a.b"},
		{head: "local t = {a = 1, b = ?}", body: "return t.a", a: "1", b: "2", isSame: true},
		{head: "local t = {f = type, b = ?}", body: "t:f()", a: "1", b: "2", changed: "t"},
		{head: "local t = setmetatable({}, {__index = {a = ?}})", body: "return t.a", a: "1", b: "2",
			changed: "t"},
		{head: "local x, y = {}, {} local t = {x, y, ?}", body: "next(t)", a: "x", b: "y"},
		{head: "local m = state.map(?)", body: "m:len()", a: "'a'", b: "'b'", changed: "m"},
		{head: "local m = state.map('a', ?)", body: "m:len()", a: "{}", b: "{scan = true}", isSame: true},
		{head: "local s = service(?)", body: "s:call(1)", a: "'a'", b: "'b'", changed: "s"},
		{head: "local f = math.?", body: "f(1)", a: "floor", b: "ceil", changed: "f"},
		{head: "local f = library('time', 2).?", body: "f(1)", a: "parse", b: "format", changed: "f"},
		{head: "local t = library('time', ?)", body: "next(t)", a: "1", b: "2", isSame: true},
		{head: "function string.f() return ? end", body: "('a'):f()", a: "1", b: "2",
			changed: "string.f"},
		{head: "local f = compile('return ?', {})", body: "f()", a: "1", b: "2", changed: "f"},
		{head: "local f = compile('return n', {n = ?})", body: "f()", a: "1", b: "2",
			changed: "(environment)"},
		{head: "local u = require 'util'", body: "u.f()", a: "100", b: "10", changed: "RATE",
			util: helper + " return {f = function() return cents(1) end}"},
		{head: "local u = require 'util'", body: "u.f()", b: "g = function() end,", isSame: true,
			util: "return {? f = function() end}"},
		{head: "require 'util'", body: "require('util').f()", a: "1", b: "2", changed: "util",
			util: "return {f = function() return ? end}"},
	} {
		with := func(text string) script.Migration {
			r := strings.NewReplacer("?", text)
			l := migrating(r.Replace(c.head), r.Replace(c.body))
			l.util = r.Replace(c.util)
			return l.first(t)
		}
		a, b, changed := with(c.a), with(c.b), ""
		for name, hash := range a.Uses {
			if hash != cmp.Or(b.Uses[name], hash) {
				changed += name
			}
		}
		if (a.Hash == b.Hash) != c.isSame || changed != c.changed {
			t.Errorf("%+v: got %s and %s, with a change of %q", c, a.Hash, b.Hash, changed)
		}
	}
}

// These hashes must never change: scripts and machines have such ids.
func TestIDsArePinned(t *testing.T) {
	const head = `local time, mail, random = library("time", 2), service("mail"), state.random()
		local T = setmetatable({1.5, "a", true, {}, k = json.null, time, math, mail, random}, {})
		function G(a, ...) return -a, not a, #a, a .. a, a < 1, a and nil, (...), false, true end
		local O = {} function O:m() return self end`
	const body = `local a, b = G(T), time.parse
		for i = 1, 2, 3 do do break end end
		for k, v in pairs(T) do a[k], b = v % 2, {1, x = 2, [k] = 3} end
		while a do repeat O:m() until b end
		function a.f() end
		function a:g() end
		if a then return orders:len() elseif b then return math.floor else return end`
	for want, l := range map[string]listing{
		"eaa87121feea": migrating(head, body),
		"03b2fbbaa11b": {list: `{{name = "m", discards = {"x"}}}`},
		"684292ee4f82": {list: `{{name = "m", rollback = false}}`},
		"2edc734747ca": {list: `{{name = "m", migrate = none, rollback = none}}`},
		"a57bb96883d2": {list: `{{name = "m", convert = {orders = same}, rollback = false}}`},
		"e3284885caa0": {list: `{{name = "m", convert = {carts = same}, rollback = false}}`},
		"4fbf8eff70fa": {list: `{{name = "m", convert = {carts = json.with_nulls(same)},
			rollback = false}}`},
		"70eb6094a7bc": {list: `{{name = "m", convert = {orders = same, carts = same},
			revert = {carts = same, orders = same}}}`},
	} {
		if got := l.first(t).Hash; got != want {
			t.Errorf("%s: got %s, want %s", l.list, got, want)
		}
	}
}

func TestHashingIsLimited(t *testing.T) {
	head := `local s, t = ("x"):rep(1e6), {} for i = 1, 100 do t[i] = s end`
	if _, err := migrating(head, "next(t)").load(); err == nil ||
		!strings.Contains(err.Error(), "use more than 1048576 values") {
		t.Errorf("got %v", err)
	}
}
