package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// wholeScript has a command that runs the statements %s.
const wholeScript = `local rows, other = state.map("rows"), state.map("other")
local inner, single = state.map("inner", { of = rows }), state.value("single")
local mails = state.map("mails", { indexes = { mail = { "mail", unique = true } } })
local mail, encoding = service("mail"), library("encoding", 2)
local function keep(v) rows:set("a", v) end
return { name = "whole", version = 1,
  internal = { keep = keep, sent = function(_, v) keep(v) end },
  commands = { run = function(doc) %s end },
  queries = { get = function() return json.keep_nulls(rows:get("a")) end },
}`

func wholeWith(t *testing.T, language uint32, statements string) *living {
	text := fmt.Appendf(nil, wholeScript, statements)
	return installedIn(t, Source{Name: "whole.lua", Text: text}, language)
}

const (
	wholeDocument = `{"a":null,"b":1,"l":[null,{"x":null}],"o":{"y":2,"z":null}}`
	plainDocument = `{"b":1,"l":[null,{}],"o":{"y":2}}`
	runDocument   = `["run",` + wholeDocument + `]`
)

func TestDocumentComesBackAsItWentIn(t *testing.T) {
	const stored = `keep(json.keep_nulls(doc)) `
	for _, statements := range []string{
		`return doc`,
		`keep(doc) return json.keep_nulls(rows:get("a"))`,
		`rows:set_all { a = doc } return rows:get("a")`,
		`single:set(doc) return single:get()`,
		`keep(1) inner:of("a"):set(1, doc) return inner:of("a"):get(1)`,
		`return json.decode('` + wholeDocument + `')`,
		`return json.keep_nulls(json.decode(json.encode(doc)))`,
		`return json.decode(cjson.encode(doc))`,
		stored + `return rows:get("a")`,
		stored + `local row = rows:get("a") assert(row.a == nil and row.o.z == nil) return row`,
		stored + `return rows:range()[1][2]`,
		stored + `other:set(1, rows:get("a")) return json.keep_nulls(other:get(1))`,
		`pcall(encoding.form, { doc, print }) return doc`,
	} {
		t.Run(statements, func(t *testing.T) {
			wholeWith(t, 12, statements).expect(runDocument, plainDocument)
			wholeWith(t, 13, statements).expect(runDocument, wholeDocument)
		})
	}
}

func TestNullsPassThroughListsAndMessagePack(t *testing.T) {
	for statements, want := range map[string]string{
		`keep(doc) return rows:range()`:               `[["a",{"a":null,"b":1}]]`,
		`return msgpack.unpack(msgpack.pack(doc))`:    `{"a":null,"b":1}`,
		`return cmsgpack.pack(doc):byte() - 128`:      `2`,
		`keep(doc) return rows:remove_value(doc)`:     `1`,
		`doc.a = nil return doc`:                      `{"b":1}`,
		`doc.a = false return doc`:                    `{"a":false,"b":1}`,
		`doc.b = nil return { doc, next(doc) }`:       `[{"a":null}]`,
		`keep(doc) rows:get("a").a = 1 return doc`:    `{"a":null,"b":1}`,
		`return encoding.form(doc)`:                   `"b=1"`,
		`keep(doc) return encoding.form(rows:get"a")`: `"b=1"`,
	} {
		t.Run(statements, func(t *testing.T) {
			wholeWith(t, 13, statements).expect(`["run",{"a":null,"b":1}]`, want)
		})
	}
}

func TestNullIsMissingInAnIndex(t *testing.T) {
	wholeWith(t, 13, `mails:set(1, doc) mails:set(2, doc) return mails:len { by = "mail" }`).
		expect(`["run",{"mail":null}]`, "0")
}

func TestEventsTimersAndCallsKeepNulls(t *testing.T) {
	for language, want := range map[uint32]string{12: plainDocument, 13: wholeDocument} {
		l := wholeWith(t, language, `emit("t", doc) timer.at(0, "keep", doc)`)
		l.expect(runDocument, "null")
		l.finish()
		l.expect(`["get"]`, want)
		if got := shown1(t, l.Query(sent(t, `["@events","t",0,10]`))); !strings.Contains(got, want) {
			t.Errorf("version %d: got the events %s, want %s in them", language, got, want)
		}
		l = wholeWith(t, language, `mail:call(doc, "sent", doc)`)
		l.expect(runDocument, "null")
		call := l.calls(false)[0]
		if string(call.Body) != want {
			t.Errorf("version %d: got the body %s, want %s", language, call.Body, want)
		}
		l.do(EncodeAnswer(call.ID, 200, nil))
		l.expect(`["get"]`, want)
	}
}

func TestUndeclaredNullDoesNotPassAType(t *testing.T) {
	const text = `-- tidelock: check types
---@type tidelock.Map<{ mail?: string }>
local users = state.map("users", { checked = true })
return { name = "p", version = 1, commands = {
  ---@param user { mail?: string }
  add = function(user) users:set("a", user) return users:get("a") end,
  parse = function(text) users:set("a", json.decode(text)) end } }`
	for language, want := range map[uint32][3]string{
		12: {"{}", "{}", "null"},
		13: {`{"mail":null}`, `bad_arguments: user must not have the key "role"`, "error: "},
	} {
		installedIn(t, Source{Name: "p.lua", Text: []byte(text)}, language).expect(
			`["add",{"mail":null}]`, want[0], `["add",{"role":null}]`, want[1],
			`["parse","{\"role\":null}"]`, want[2])
	}
}

func TestDecodeDoesNotRoundALongNumber(t *testing.T) {
	const long = "1234567890123456.78"
	const exact = `["run","[0.30000000000000004,1.500000000000000000000]"]`
	for statements, want := range map[string][2]string{
		`return json.decode(doc)`:                     {"1234567890123456.8", "bad_arguments: "},
		`return json.decode(doc, { big = "string" })`: {"1234567890123456.8", `"` + long + `"`},
	} {
		for i, language := range []uint32{12, 13} {
			wholeWith(t, language, statements).
				expect(`["run","`+long+`"]`, want[i], exact, "[0.30000000000000004,1.5]")
		}
	}
}
