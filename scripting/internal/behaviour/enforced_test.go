package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

const enforcedShop = `---@class Order
---@field item string
---@field cents integer
---@alias Id integer
---@type tidelock.Map<Order>
local orders = state.map("orders")
---@type tidelock.Map<Order>, tidelock.Value<integer>
local m, free = state.map("m", { checked = false }), state.value("free", 0, { checked = false })
---@type tidelock.Value<integer>
local last = state.value("last", 0)
local bank = service("bank")
local commands, queries, internal = {}, {}, {}
function commands.put(k, v) orders:set(k, v) end
function commands.put_loose(k, v) m:set(k, v) free:set(v) end
function commands.set_last(v) last:set(v) end
function commands.later(name, v) timer.at(0, name, v) end
function commands.ask(v) return bank:call({}, "answered", v) end
---@param id Id
---@param order Order
function commands.place(id, order) return id end
---@param pair [string, integer]
---@param at? tidelock.Time
---@param options? { fast?: true, [integer]: string }
function commands.mixed(pair, at, options) return 1 end
---@param key tidelock.Key
---@param ... number
function commands.sum(key, ...) return select("#", ...) end
---@param id Id
function queries.echo(id) return id end
---@param n integer
function internal.tick(n) last:set(n) end
---@param answer { status: integer }
---@param n integer
function internal.answered(answer, n) last:set(n) end
function queries.last() return last:get() end
return { name = "shop", version = 1, commands = commands, queries = queries, internal = internal }`

func enforcedSource(pairs ...string) Source {
	return Source{Name: "shop.lua", Text: []byte(strings.NewReplacer(pairs...).Replace(enforcedShop))}
}

func TestDeclaredArgumentsAreEnforcedFromVersion13(t *testing.T) {
	old, l := installedIn(t, enforcedSource(), 12), installedIn(t, enforcedSource(), 13)
	l.expect(`["place",1,{"item":"tea","cents":250}]`, "1", `["mixed",["a",1]]`, "1",
		`["mixed",["a",1],5,{"fast":true}]`, "1", `["sum","a",1,2.5]`, "2", `["sum",1]`, "0",
		`["echo",1]`, "1", `["echo","1"]`, `bad_arguments: id must be Id, got "1"; usage: echo(id: Id)`)
	for call, want := range map[string]string{
		`["place",1]`:      "order is missing; usage: place(id: Id, order: Order)",
		`["place",1.5,{}]`: "id must be Id, got 1.5",
		`["place",1,{"item":"tea","cents":"2,50"}]`:   `order.cents must be integer, got "2,50"`,
		`["place",1,{"item":"a","cents":1,"x":null}]`: `order must not have the key "x"`,
		`["mixed",["a","b"]]`:                         `pair[2] must be integer, got "b"`,
		`["mixed",["a",1],"now"]`:                     `at must be tidelock.Time?, got "now"`,
		`["mixed",["a",1],1,{"fast":false}]`:          "options.fast must be true?, got false",
		`["sum",true]`:                                "key must be tidelock.Key, got true",
		`["sum","a",1,"2"]`:                           `argument 3 must be number, got "2"`,
	} {
		data, want := sent(t, call), "bad_arguments: "+want
		if got := fmt.Sprint(l.Admit(data)); !strings.HasPrefix(got, want) {
			t.Errorf("%s at the leader: got %s, want %s", call, got, want)
		}
		l.wantNoTrace(data, want)
		if f, got := old.Admit(data), old.do(data); f != nil || strings.HasPrefix(got, "bad_") {
			t.Errorf("%s in version 12: got %v and %s", call, f, got)
		}
	}
	old.expect(`["echo","1"]`, `"1"`)
}

func TestDeclaredRowsAreEnforcedFromVersion13(t *testing.T) {
	installedIn(t, enforcedSource(), 12).
		expect(`["put",1,{"item":1}]`, "null", `["set_last","x"]`, "null")
	l := installedIn(t, enforcedSource(), 13)
	for range 2 {
		l.expect(`["put",1,{"item":"tea","cents":1}]`, "null", `["put_loose",1,"x"]`, "null",
			`["put",1,{"item":1}]`, "error: shop.lua:13: in a row of 'orders', item must be string, got 1",
			`["set_last",2]`, "null", `["set_last","x"]`, "error: shop.lua:15: the value 'last' must be")
		l.restart()
	}
}

func TestPushIsRefusedForRowsThatLackTheirType(t *testing.T) {
	for call, want := range map[string]string{
		`["put",1,{"item":1}]`: "the row 1, item must be string, got 1",
		`["set_last","x"]`:     `the value must be integer, got "x"`,
	} {
		l := installedIn(t, enforcedSource(), 12)
		l.expect(call, "null")
		push := l.pushNewest(enforcedSource("version = 1", "version = 2"))
		if got := l.do(push); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", call, got, want)
		}
	}
}

func TestTimersAndCallbacksHaveTheirTypes(t *testing.T) {
	l := installedIn(t, enforcedSource(), 13)
	l.expect(`["later","tick","1"]`, `error: shop.lua:16: timer.at: n must be integer, got "1"`,
		`["ask","1"]`, `error: shop.lua:17: call: n must be integer, got "1"`)
	l.want(EncodeAnswer(strings.Trim(l.call("ask", 5), `"`), 200, []byte("undeclared")), "true")
	l.expect(`["last"]`, "5", `["later","tick",7]`, "null")
	l.want(l.pushNewest(enforcedSource("version = 1", "version = 2", "n integer", "n string")), "{")
	l.fireNext()
	l.wantTimers(0, 1)
	l.want(l.pushNewest(enforcedSource("version = 1", "version = 3")), "{")
	l.fireNext()
	l.expect(`["last"]`, "7")
}

func TestTypesAboveAWrapperAreAMistakeOnlyInOwnFunctions(t *testing.T) {
	const field = "{\n---@param n integer\nget = wrap(function(n) end) }\n"
	const statement = "\n---@param n integer\n%s.get = wrap(function(n) end)\n"
	const end = "return { name = 'w', version = 1, commands = commands }"
	for text, want := range map[string]bundle.Severity{
		"local commands = " + field + end:                                   bundle.Mistake,
		"local commands = {}" + fmt.Sprintf(statement, "commands") + end:    bundle.Mistake,
		"return { name = 'w', version = 1, commands = " + field + "}":       bundle.Mistake,
		"local lib = " + field + "local commands = { get = lib.get }" + end: bundle.Advice,
	} {
		text = "local function wrap(f) return function(...) return f(...) end end\n" + text
		found := Check(Source{Name: "w.lua", Text: []byte(text)})
		if len(found) != 1 || found[0].Name() != "ignored-annotation" ||
			bundle.SeverityOf(found[0].ScriptError) != want {
			t.Errorf("%s: got %v, want the severity %d", text, found, want)
		}
	}
}

func TestTextOfAQueryConvertsByAnAlias(t *testing.T) {
	id := byname.Argument{Name: "id", Value: value.AppendString(nil, "1"), IsText: true}
	request := byname.Call{Function: "echo", Arguments: []byname.Argument{id}}.Append(nil)
	for language, want := range map[uint32]string{12: `"1"`, 13: "1"} {
		if got := shown1(t, installedIn(t, enforcedSource(), language).Query(request)); got != want {
			t.Errorf("version %d: got %s, want %s", language, got, want)
		}
	}
}

func TestAnnotationThatCannotBeEnforcedRefusesTheScript(t *testing.T) {
	const arguments, rows = "the arguments of ", "the rows of "
	for want, change := range map[string][2]string{
		"28: " + arguments + "echo cannot be checked: unknown type int": {
			"id Id\nfunction queries", "id int\nfunction queries"},
		"19: " + arguments + "place cannot be checked: place has no parameter named ordre": {
			"order Order", "ordre Order"},
		"30: " + arguments + "tick cannot be checked: a type is missing": {
			"n integer\nfunction internal.tick", "n\nfunction internal.tick"},
		"4: " + arguments + "place cannot be checked: unknown type int": {"Id integer", "Id int"},
		"3: " + rows + "'orders' cannot be checked: unknown type fun":   {"cents integer", "cents fun()"},
		"5: " + rows + "'orders' cannot be checked: write the type as tidelock.Map<ROW>": {
			"tidelock.Map<Order>\n", "table<string, Order>\n"},
		"9: " + rows + "'last' cannot be checked: the initial value must be integer": {
			`"last", 0`, `"last", "0"`},
	} {
		src := enforcedSource(change[0], change[1])
		_, err := New(src, Config{Language: 13})
		if got := fmt.Sprint(err, Check(src)); strings.Count(got, "shop.lua:"+want) != 2 {
			t.Errorf("%q: got %s, want %s", change, got, want)
		}
		if _, err := New(src, Config{Language: 12}); err != nil {
			t.Errorf("%q in version 12: %v", change, err)
		}
	}
}

func TestOtherAnnotationsDoNotStopAScript(t *testing.T) {
	text := bundle.Bundle([]bundle.File{{Text: []byte(`local lib = require("lib")
---@type tidelock.Map<fun()>
local m = state.map("m", { checked = false })
local commands = { put = lib.setter(m) }
---@param list integer[]
---@return fun()
function commands.least(list) table.sort(list, function(a, b) return a < b end) return list[1] end
return { name = "o", version = 1, commands = commands }`)}, {Module: "lib", Text: []byte(`
---@class Lib
---@field setter fun(m: table): function
local lib = {}
--- @param m the map
function lib.setter(m) return function(k, v) m:set(k, v) end end
return lib`)}})
	installedIn(t, Source{Name: "o.lua", Text: text}, 13).expect(`["put",1,2]`, "null",
		`["least",[2,1]]`, "1", `["least",["a"]]`, "bad_arguments: list[1] must be integer")
}

func TestTypedStoresEqualTheInterpreter(t *testing.T) {
	const text = `---@type tidelock.Map<string>, tidelock.Map<integer>
local texts, counts = state.map("texts"), state.map("counts")
return { name = "s", version = 1, commands = {
  ---@param k string
  put = function(k, v) texts:set(k, v) end,
  ---@param k "a"|"b"
  put_few = function(k, v) texts:set(k, v) end,
  count = function(k, v) counts:set(k, v) end,
  ---@param all table<"a"|"b", any>
  put_all = function(all) texts:set_all(all) end,
}, queries = {
  ---@param k string
  get = function(k) return texts:get(k) end,
  ---@param k integer
  get_count = function(k) return counts:get(k) end,
} }`
	src := Source{Name: "s.lua", Text: []byte(text)}
	fast, slow := installedIn(t, src, 13), installedIn(t, src, 13)
	s := writerOf(fast)
	if got := fmt.Sprint(len(s.Stores), len(s.StoresAll), s.Lookups); got != "1 1 map[get:0]" {
		t.Errorf("got the stores and lookups %s", got)
	}
	writerOf(slow).Stores, writerOf(slow).StoresAll = nil, nil
	for _, call := range []string{
		`["put","a","x"]`, `["put",1,"x"]`, `["put","a",1]`, `["put_few","c","x"]`, `["count","a","x"]`,
		`["put_all",{"a":"x","b":"y"}]`, `["put_all",{"a":"z","b":1}]`, `["put_all",{"c":"x"}]`,
	} {
		got, want := fast.do(sent(t, call)), slow.do(sent(t, call))
		if got != want || spentBy(fast) != spentBy(slow) || fast.Digest() != slow.Digest() {
			t.Errorf("%s: got %s for %v, want %s for %v", call, got, spentBy(fast), want, spentBy(slow))
		}
	}
}

func TestCostlyArgumentsArePaidFor(t *testing.T) {
	l := installedIn(t, Source{Name: "u.lua", Text: []byte(`
---@alias Deep { a: Deep, z: 1 }|{ a: Deep, z: 2 }|{ a: Deep, z: 3 }|"end"
return { name = "u", version = 1, commands = {
  ---@param v Deep
  typed = function(v) end } }`)}, 13)
	nested := func(n int) []byte {
		return sent(t, `["typed",`+strings.Repeat(`{"a":`, n)+`"end"`+strings.Repeat(`,"z":3}`, n)+"]")
	}
	l.want(nested(8), "null")
	if spentBy(l).Steps < 10_000 {
		t.Errorf("the check has cost %d steps", spentBy(l).Steps)
	}
	l.want(nested(30), "bad_arguments: v takes more than")
}
