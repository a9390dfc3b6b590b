package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// nullsScript has a command that runs the statements %s, with the row "a" in the variable row.
const nullsScript = `local rows, other = state.map("rows", { scan = true }), state.map("other")
local inner, single = state.map("inner", { of = rows }), state.value("single")
return { name = "nulls", version = 1,
  commands = {
    put = function(k, v) rows:set(k, json.keep_nulls(v)) end,
    run = function(argument) local row = rows:get("a") %s end,
  },
  queries = {
    get = function(k) return json.keep_nulls(rows:get(k)) end,
    plain = function(k) return rows:get(k) end,
  },
}`

func nullsWith(t *testing.T, statements string) *living {
	text := fmt.Appendf(nil, nullsScript, statements)
	return installedIn(t, Source{Name: "nulls.lua", Text: text}, 11)
}

func TestRewrittenRowKeepsItsNulls(t *testing.T) {
	const (
		doc   = `{"a":null,"b":1,"l":[null,{"x":null}],"o":{"z":null}}`
		store = ` rows:set("a", row)`
	)
	for statements, want := range map[string]string{
		store:                                       doc,
		`row.b = 2` + store:                         strings.Replace(doc, "1", "2", 1),
		`row.a = nil` + store:                       strings.Replace(doc, `"a":null,`, "", 1),
		`rawset(row, "a", nil)` + store:             strings.Replace(doc, `"a":null,`, "", 1),
		`row.a = 1 row.a = nil` + store:             strings.Replace(doc, `"a":null,`, "", 1),
		`row.a = false` + store:                     strings.Replace(doc, `"a":null`, `"a":false`, 1),
		`row.o.z = nil` + store:                     strings.Replace(doc, `"z":null`, "", 1),
		`row.o[1] = 7` + store:                      strings.Replace(doc, `{"z":null}`, "[7]", 1),
		`table.insert(row.o, 7)` + store:            strings.Replace(doc, `{"z":null}`, "[7]", 1),
		`row = { moved = row.o }` + store:           `{"moved":{"z":null}}`,
		`row.o = argument` + store:                  strings.Replace(doc, `"z":null`, "", 1),
		`row.o = json.keep_nulls(argument)` + store: strings.Replace(doc, "z", "sent", 1),
		`row = json.keep_nulls(json.decode('{"d":{"e":null}}'))` + store: `{"d":{"e":null}}`,
		`row = json.decode('{"d":{"e":null}}')` + store:                  `{"d":{}}`,

		`rows:set_all { a = row }`:                                        doc,
		`rows:rename("a", "b") rows:set("a", rows:get("b"))`:              doc,
		`for k, v in rows:pairs() do rows:set(k, v) end`:                  doc,
		`for k, v in rows:pairs { reverse = true } do rows:set(k, v) end`: doc,
		`rows:set(rows:first())`:                                          doc,
		`rows:set(rows:last())`:                                           doc,
		`rows:set(rows:at(1))`:                                            doc,
		`rows:set(unpack(rows:range()[1]))`:                               doc,
		`rows:set(unpack(rows:page { limit = 5 }[1]))`:                    doc,
		`pcall(rows.set, rows, "a", { row, print }) rows:set("a", row)`:   doc,

		`local m = inner:of("a") m:set(1, json.keep_nulls(row)) m:set(2, m:get(1))
		 rows:set("a", json.keep_nulls(m:get(2)))`: doc,
		`single:set(json.keep_nulls(row)) single:set(single:get())
		 rows:set("a", json.keep_nulls(single:get()))`: doc,
		`other:set(1, row) rows:set("a", json.keep_nulls(other:get(1)))`: `{"b":1,"l":[null,{}],"o":{}}`,
	} {
		t.Run(statements, func(t *testing.T) {
			l := nullsWith(t, statements)
			l.expect(`["put","a",`+doc+`]`, "null", `["run",{"sent":null}]`, "null", `["get","a"]`, want)
		})
	}
}

func TestRememberedNullsAreNoKeys(t *testing.T) {
	l := nullsWith(t, `pcall(rows.set, rows, "b", { row, print }) -- its encoding fails half-way
		return { row.a == nil, argument.a == nil, next(row) == nil, #row, json.encode(row), row }`)
	l.expect(`["put","a",{"a":null}]`, "null", `["run",{"a":null}]`, `[true,true,true,0,"{}",{}]`,
		`["plain","a"]`, "{}", `["get","a"]`, `{"a":null}`)
}

func TestNullsUnderIntegerKeysAreKept(t *testing.T) {
	l := nullsWith(t, `rows:set("a", { [1] = "x", [3] = json.null })
		rows:set("b", rows:get("a"))
		row = rows:get("a") row[2] = "y" rows:set("c", row)
		row[3] = "z" row[3] = nil rows:set("d", row)`)
	l.expect(`["run"]`, "null", `["get","b"]`, `{"1":"x","3":null}`, `["get","c"]`, `["x","y",null]`,
		`["get","d"]`, `["x","y"]`)
}

func TestNullCostsWhatAFieldDoes(t *testing.T) {
	l := nullsWith(t, `rows:set("a", row)`)
	var spent []string
	for _, member := range []string{"null", "true"} {
		doc := `{"0":1`
		for i := range 40 {
			doc += fmt.Sprintf(`,"f%d":%s`, i, member)
		}
		l.expect(`["put","a",`+doc+`}]`, "null", `["run"]`, "null")
		spent = append(spent, fmt.Sprint(l.Spent()))
	}
	if spent[0] != spent[1] {
		t.Errorf("steps and bytes: %s with null, %s with true", spent[0], spent[1])
	}
}

func TestKeepNullsCopiesDeeply(t *testing.T) {
	const failed = "error: nulls.lua:6: json.keep_nulls"
	for statements, want := range map[string]string{
		`local c = json.keep_nulls(row) c.o.n = 1
		 return { row, c }`: `[{"o":{}},{"o":{"n":1,"z":null}}]`,

		`return { json.keep_nulls(1), json.keep_nulls(nil) == nil }`:   `[1,true]`,
		`return json.keep_nulls { json.object(), {} }`:                 `[{},[]]`,
		`row.o.up = row json.keep_nulls(row)`:                          failed + ": ",
		`json.keep_nulls(setmetatable({}, {}))`:                        failed + " takes no",
		`for _ = 1, 30 do row = { row, row } end json.keep_nulls(row)`: "limit: ",
	} {
		nullsWith(t, statements).expect(`["put","a",{"o":{"z":null}}]`, "null", `["run"]`, want)
	}
}

func TestConversionKeepsNulls(t *testing.T) {
	for body, want := range map[string]string{
		`row.n = row.n or 3`: `{"a":null,"n":3,"o":{"z":null}}`,
		`row.a = nil`:        `{"o":{"z":null}}`,
	} {
		l := nullsWith(t, "")
		l.expect(`["put","a",{"a":null,"o":{"z":null}}]`, "null")
		next := strings.Replace(fmt.Sprintf(nullsScript, ""), "version = 1,",
			"version = 2,"+oneWay(converting(body+" return row"), "rows.a"), 1)
		l.want(l.pushNewest(Source{Name: "nulls.lua", Text: []byte(next)}), `{`)
		l.expect(`["get","a"]`, want)
		l.finish()
		l.restart()
		l.expect(`["get","a"]`, want)
	}
}

// TestPatchCannotClearAnUndeclaredField: without json.keep_nulls, such a null is dropped instead.
func TestPatchCannotClearAnUndeclaredField(t *testing.T) {
	const text = `-- tidelock: check types
return { name = "p", version = 1, commands = {
  ---@param changes { mail?: string }
  patch = function(changes) return %s(changes) end } }`
	for copied, want := range map[string][2]string{
		"json.keep_nulls": {`{"mail":null}`, `bad_arguments: changes must not have the key "role"`},
		"":                {"{}", "{}"},
	} {
		installedIn(t, Source{Name: "p.lua", Text: fmt.Appendf(nil, text, copied)}, 11).
			expect(`["patch",{"mail":null}]`, want[0], `["patch",{"role":null}]`, want[1])
	}
}
