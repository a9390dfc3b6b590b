package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// sent encodes a call that is written as JSON, in the exact form.
func sent(t *testing.T, call string) []byte {
	t.Helper()
	data, err := jsonvalue.Exact(0).Arguments(nil, []byte(call))
	return must(t, data, err)
}

const profiles = `-- tidelock: check types
local rows = state.map("rows", { indexes = { tag = { "tags", each = "tags" } } })
local lists, with_nulls = state.map("lists"), json.with_nulls or function(f) return f end
local mail = service("mail")
return { name = "profiles", version = 1,
  allow = function() return not (rows:get("ban") or {}).all end,
  internal = { sent = function(_, k, v) rows:set(k, v) end },
  commands = {
    put = function(k, v) rows:set(k, v) end,
    put_nulls = with_nulls(function(k, v) rows:set(k, v) end),
    touch = function(k) local v = rows:get(k) v.n = 1 rows:set(k, v) end,
    unset = function(k, field) local v = rows:get(k) v.prefs[field] = nil rows:set(k, v) end,
    later = function(k, v) timer.at(0, "put", k, v) end,
    notify = function(k, v) return mail:call(v, "sent", k, v) end,
    push = function(v) lists:set(lists:len() + 1, v) end,
    drop = function(v) return lists:remove_value(v) end,
    ---@param k string
    ---@param changes { name?: string, mail?: string }
    patch = with_nulls(function(k, changes)
      local v = rows:get(k)
      for field, new in pairs(changes) do v[field] = new ~= json.null and new or nil end
      rows:set(k, v)
    end),
    ---@param v table<string, string>
    count = function(v) return next(v) end,
  },
  queries = {
    get = function(k) return rows:get(k) end,
    get_nulls = with_nulls(function(k) return rows:get(k) end),
    all = function() return rows:range() end,
    packed = function(k) return msgpack.pack(rows:get(k)) == msgpack.pack { prefs = {} } end,
    text = function(k) return json.encode(rows:get(k)) end,
    parse = function(text) return json.decode(text) end,
    parse_nulls = with_nulls(function(text) return json.decode(text) end),
    inner = with_nulls(function(v) return v end, { depth = 2 }),
  },
}`

func profilesIn(t *testing.T, language uint32) *living {
	return installedIn(t, Source{Name: "profiles.lua", Text: []byte(profiles)}, language)
}

func TestEmptyObjectStaysOne(t *testing.T) {
	l := profilesIn(t, 10)
	l.expect(`["put","a",{"prefs":{},"tags":{},"x":[{},[]]}]`, "null", `["touch","a"]`, "null",
		`["put","b",{"prefs":{"k":1}}]`, "null", `["unset","b","k"]`, "null",
		`["put","c",{}]`, "null", `["later","d",[{}]]`, "null", `["notify","e",{"o":{}}]`, `"mail:`)
	l.finish()
	l.do(EncodeAnswer(l.calls(false)[0].ID, 200, nil))
	l.restart()
	l.expect(`["all"]`, `[["a",{"n":1,"prefs":{},"tags":{},"x":[{},[]]}],["b",{"prefs":{}}],["c",{}],`+
		`["d",[{}]],["e",{"o":{}}]]`,
		`["get","c"]`, "{}", `["text","b"]`, `"{\"prefs\":{}}"`)
}

func TestEmptyTablesOfBothKindsAreEqual(t *testing.T) {
	profilesIn(t, 10).expect(`["put","a",{"prefs":{}}]`, "null", `["packed","a"]`, "true",
		`["push",{"a":[]}]`, "null", `["push",{"a":{}}]`, "null", `["push",{"a":128}]`, "null",
		`["drop",{"a":144}]`, "0", `["drop",{"a":{}}]`, "2")
}

func TestOnlyAFunctionThatAsksSeesNull(t *testing.T) {
	profilesIn(t, 10).expect(
		`["put","a",{"x":null}]`, "null", `["get_nulls","a"]`, "{}",
		`["put_nulls","a",{"x":null,"y":{"z":null}}]`, "null",
		`["get_nulls","a"]`, `{"x":null,"y":{"z":null}}`, `["get","a"]`, `{"y":{}}`,
		`["all"]`, `[["a",{"y":{}}]]`,
		`["parse","{\"a\":null}"]`, "{}", `["parse_nulls","{\"a\":null}"]`, `{"a":null}`,
		`["inner",{"a":null,"b":{"c":null}}]`, `{"b":{"c":null}}`,
		`["put_nulls","ban",{"all":null}]`, "null", // allow does not see it
		`["put_nulls","u",{"mail":"m","name":"n"}]`, "null",
		`["patch","u",{"mail":null}]`, "null", `["get_nulls","u"]`, `{"name":"n"}`,
		`["patch","u",{"role":null}]`, `bad_arguments: changes must not have the key "role"`,
		`["count",{"a":null}]`, "null", `["count",{"a":null,"b":1}]`, `bad_arguments: v["b"] must be`)
}

func TestLongEmptyArrayIsAnObjectFromVersion10(t *testing.T) {
	for language, want := range map[uint32]string{7: "[]", 9: "[]", 10: "{}"} {
		l := installedIn(t, Source{Name: "e.lua", Text: []byte(`return { name = "e", version = 1,
			commands = { echo = function(v) return v end } }`)}, language)
		l.want([]byte("\x92\xa4echo"+value.LongEmptyArray), want)
	}
}

func TestRollbackToVersion9ReadsEmptyObjects(t *testing.T) {
	l := profilesIn(t, 9)
	l.upgradeTo(10)
	l.expect(`["put","a",{"prefs":{}}]`, "null")
	l.want(rollbackOf(t, l.Machine), `{"hash"`)
	l.restart()
	l.expect(`["touch","a"]`, "null", `["get","a"]`, `{"n":1,"prefs":[]}`)
}

func TestDeclaredTypeDecidesOnEmptyTables(t *testing.T) {
	for _, c := range []struct{ declared, result, want string }{
		{"table<string, integer>", "{}", "{}"},
		{"table<string, integer>?", "NONE", "{}"},
		{"string[]", "NONE", "[]"},
		{"string[]", "json.object()", "[]"},
		{"table", "{}", "[]"},
		{"table<integer, string>", "{}", "[]"},
		{"table<integer, string>", "json.object()", "[]"},
		{"table<Id, string>", "json.object()", "[]"},
		{"table<3|4, string>", "{}", "[]"},
		{"table<string|integer, string>", "json.object()", "{}"},
		{"string[]|table<string, string>", "json.object()", "{}"},
		{"{ a?: string }[]", "{ {}, { a = 'x' } }", `[{},{"a":"x"}]`},
		{"{ l: any[], o: table<string, any>, v: any }", "{ l = {}, o = {}, v = {}, w = {} }",
			`{"l":[],"o":{},"v":[],"w":[]}`},
		{`{ k: "l", v: any[] }|{ k: "o", v: { x?: any } }`, "{ k = 'o', v = {} }", `{"k":"o","v":{}}`},
		{"{ prefs: table<string, string> }", "old:get()", `{"prefs":{}}`},
		{"Tree?", "{ tags = {}, kids = { { tags = {}, kids = json.object() } } }",
			`{"kids":[{"kids":[],"tags":{}}],"tags":{}}`},
		{"Outcome[]", "{ { ok = true, v = {} }, { ok = false, v = json.object() } }",
			`[{"ok":true,"v":{}},{"ok":false,"v":[]}]`},
		{"table<Id, Tags>", "{ [7] = {} }", `{"7":{}}`},
	} {
		l := installedIn(t, Source{Name: "t.lua", Text: fmt.Appendf(nil, `local NONE = {}
			local old = state.value("old", { prefs = {} })
			---@alias Id integer
			---@alias Tags table<string, string>
			---@alias Outcome { ok: false, v: Id[] }|{ ok: true, v: Tags }
			---@class Tree
			---@field tags Tags
			---@field kids Tree[]
			return { name = "t", version = 1, commands = {
				other = function() return NONE end,
				---@return %s
				f = function() return %s end }, queries = {
				---@return %[1]s
				q = function() return %[2]s end } }`, c.declared, c.result)}, 10)
		l.expect(`["other"]`, "[]", `["f"]`, c.want, `["other"]`, "[]", `["q"]`, c.want)
	}
}

// TestConversionIgnoresWhetherItsReaderSeesNull: else a row would depend on who has converted it.
func TestConversionIgnoresWhetherItsReaderSeesNull(t *testing.T) {
	for wrap, want := range map[string]string{
		"": `{"n":1,"o":{}}`, "json.with_nulls": `{"n":1,"o":{},"x":null}`,
	} {
		l := profilesIn(t, 10)
		l.expect(`["put_nulls","a",{"o":{},"x":null}]`, "null")
		next := strings.Replace(profiles, "version = 1,",
			"version = 2, convert = { rows = "+wrap+"(function(v) v.n = 1 return v end) },", 1)
		running, _ := l.Running()
		data, err := EncodePushIn(Source{Name: "profiles.lua", Text: []byte(next)}, running.Hash, 10)
		l.want(must(t, data, err), `{`)
		l.expect(`["get_nulls","a"]`, want)
		l.finish()
		l.expect(`["get_nulls","a"]`, want)
	}
}

func TestKVKeepsNullOnlyWithinValues(t *testing.T) {
	l := installedIn(t, retired(t, "kv2"), 9)
	l.call("put", "old", 1)
	l.want(l.pushNewest(NewestKV()), `{"hash"`)
	l.expect(`["put_all",{"a":{"x":null},"old":null}]`, `"OK"`,
		`["txn",[{"key":"a","value":{"x":null},"lock":null}],`+
			`[{"op":"put","key":"b","value":{"y":null},"ttl_ms":null}]]`, "5",
		`["put_with","c",{"z":null},null,0]`, "6", `["put_until","d",{"z":null},9e12]`, `"OK"`,
		`["cas","e",null,{"z":null}]`, `"OK"`,
		`["range"]`, `[["a",{"x":null}],["b",{"y":null}],["c",{"z":null}],["d",{"z":null}],`+
			`["e",{"z":null}],["old",1]]`,
		`["entry","b"]`, `{"key":"b","revision":5,"value":{"y":null}}`,
		`["list","b"]`, `{"entries":[{"key":"b","revision":5,"value":{"y":null}}]}`)
}
