package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

const checkedShop = `-- tidelock: check types
---@alias Status "open"|"paid"
---@class Order
---@field item string
---@field status Status
---@field placed? tidelock.Time
---@class Other
---@field n integer

---@type tidelock.Map<Order>, tidelock.Map<integer>
local orders, stock = state.map("orders", { checked = true }),
  state.map("stock", { checked = true })
---@type tidelock.Map<boolean>
local tags = state.map("tags", { of = orders, checked = true })
return { name = "shop", version = 1,
  commands = {
    put = function(k, v) orders:set(k, v) end,
    put_all = function(all) orders:set_all(all) end,
    add = function(k, n) return stock:add(k, n) end,
    tag = function(k, v) tags:of(k):set("t", v) end,
    try = function(k, v) local ok, why = pcall(orders.set, orders, k, v) return { ok, why } end,
    later = function(k, v) timer.at(0, "put", k, v) end,
    rename = function(a, b) return orders:rename(a, b) end,
    pay = function(k) local o = orders:get(k) o.status = "paid" orders:set(k, o) end,
    ---@param list Order[]
    ---@param status? Status
    ---@param at? tidelock.Time
    ---@param other? Other
    typed = function(list, status, at, other) return #list end,
  },
  queries = {
    get = function(k) return orders:get(k) end,
    ---@param status Status
    by_status = function(status) return stock:get(status) end,
  },
}`

// shopAt returns a version of checkedShop with further fields, whose maps are checked or not.
func shopAt(version int, isChecked bool, fields string) Source {
	fields = fmt.Sprintf("version = %d, %s", version, fields)
	text := strings.Replace(checkedShop, "version = 1,", fields, 1)
	text = strings.ReplaceAll(text, "checked = true", fmt.Sprint("checked = ", isChecked))
	return Source{Name: "shop.lua", Text: []byte(text)}
}

const (
	goodOrder = `{"item":"tea","status":"open"}`
	badOrder  = `{"item":"tea","stauts":"open"}`
	badKey    = `a row of 'orders' must not have the key "stauts"`
)

func TestEveryWriteOfACheckedMapIsChecked(t *testing.T) {
	l := installedIn(t, shopAt(1, true, ""), 11)
	l.expect(`["put","a",`+goodOrder+`]`, "null",
		`["put","a",`+badOrder+`]`, "error: shop.lua:17: "+badKey,
		`["put","a",{"item":"tea"}]`, `error: shop.lua:17: a row of 'orders' must have the key "status"`,
		`["put","a",{"item":1}]`, `error: shop.lua:17: in a row of 'orders', item must be string, got 1`,
		`["put","a","tea"]`, `error: shop.lua:17: a row of 'orders' must be Order, got "tea"`,
		`["put_all",{"b":`+goodOrder+`,"c":`+badOrder+`}]`, "error: shop.lua:18: "+badKey,
		`["add","tea",2]`, "2",
		`["add","tea",0.5]`, "error: shop.lua:19: a row of 'stock' must be integer",
		`["tag","a",true]`, "null",
		`["tag","a",1]`, "error: shop.lua:20: a row of 'tags' must be boolean",
		`["try","a",`+badOrder+`]`, `[false,"shop.lua:21: a row of`,
		`["get","a"]`, goodOrder, `["get","b"]`, "null", `["put","a",null]`, "null",
		`["later","d",`+badOrder+`]`, "null")
	l.fireNext()
	l.wantTimers(0, 1)
	l.restart()
	l.expect(`["put","a",`+badOrder+`]`, "error: shop.lua:17: "+badKey)
}

func TestTypeAloneRefusesNothing(t *testing.T) {
	unchecked := strings.NewReplacer(", { checked = true }", "", ", checked = true", "")
	text := unchecked.Replace(checkedShop)
	for _, language := range []uint32{10, 11} {
		installedIn(t, Source{Name: "shop.lua", Text: []byte(text)}, language).expect(
			`["put","a",`+badOrder+`]`, "null", `["typed",[`+badOrder+`],"lost","now"]`, "1")
	}
}

func TestArgumentsAreCheckedAgainstClassesOfCheckedMaps(t *testing.T) {
	src := shopAt(1, true, "")
	installedIn(t, src, 11).expect(`["typed",[`+goodOrder+`],"paid",5,"unchecked"]`, "1",
		`["typed",[]]`, "0", `["typed",[{"item":"tea","status":"open","placed":null,"x":null}]]`, "1",
		`["typed"]`, "bad_arguments: list is missing",
		`["typed",[`+goodOrder+`,`+badOrder+`]]`,
		`bad_arguments: list[2] must not have the key "stauts"; `+
			"usage: typed(list: Order[], status: Status?, at: tidelock.Time?, other)",
		`["typed",[],"lost"]`, `bad_arguments: status must be Status?, got "lost"`,
		`["typed",[],null,"2030"]`, `bad_arguments: at must be tidelock.Time?, got "2030"`,
		`["by_status","open"]`, "null", `["by_status","lost"]`, "bad_arguments: status must be Status")
	var unchecked []string
	for _, f := range CheckIn(src, 12) {
		if f.Name() == "ignored-annotation" {
			unchecked = append(unchecked, f.Message)
		}
	}
	if len(unchecked) != 1 || !strings.Contains(unchecked[0], "do not check other") {
		t.Errorf("got the warnings %q, want one about the parameter other", unchecked)
	}
}

func TestTypeIsBoundToItsCollection(t *testing.T) {
	const annotation, options = "---@type tidelock.Map<string>\n", "{ checked = true }"
	for _, declaration := range []string{
		annotation + `local m = state.map("m", OPTIONS)`,
		annotation + "-- What it holds.\nlocal m =\n state.map(\n'm', OPTIONS)",
		`local m = state.map("m", OPTIONS) ` + annotation,
		"---@type table<string, any>, tidelock.Map<string> # rows\n" +
			"local t, m = {}, state.map('m', OPTIONS)",
		"local maps = {\n" + annotation + "m = state.map('m', OPTIONS),\n" +
			"n = state.map('n') } local m = maps.m",
		"local function make(name) return state.map(name, OPTIONS) end\n" +
			annotation + "local m = make('m')",
		"local p = ''\n---@type tidelock.Map<integer>, tidelock.Map<string>\n" +
			"local n, m = state.map(p .. 'n', OPTIONS), state.map(p .. 'm', OPTIONS)",
		"local goto = 1\r\n---@type tidelock.Map<'a,b>'|string>\r\nlocal m = state.map('m', OPTIONS)",
		"local m = require('maps')",
	} {
		text := strings.ReplaceAll(declaration, "OPTIONS", options) +
			"\nreturn { name = 'b', version = 1, commands = { put = function(k, v) m:set(k, v) end } }"
		files := []bundle.File{{Text: []byte(text)}}
		if strings.Contains(text, "require") {
			files = append(files, bundle.File{Module: "maps", Text: []byte("local name = 'm'\n" +
				annotation + "local m = state.map(name, " + options + ")\nreturn m")})
		}
		t.Run(declaration, func(t *testing.T) {
			installedIn(t, Source{Name: "b.lua", Text: bundle.Bundle(files)}, 11).
				expect(`["put","k","text"]`, "null", `["put","k",1]`, "error: b.lua:")
		})
	}
}

func TestCheckedMapNeedsAWholeType(t *testing.T) {
	for comment, want := range map[string]string{
		"":                                       "the map has no type",
		"---@type tidelock.Map":                  "the map has no type",
		"---@type tidelock.Map<Row>\n":           "the map has no type",
		"---@type tidelock.Map<Row>":             "unknown type Row",
		"---@type tidelock.Map<string, integer>": "tidelock.Map takes one type",
		"---@type tidelock.Value<string>":        "a state.map has the type tidelock.Map",
		"---@class Row\n---@field at Dat\n\n---@type tidelock.Map<Row[]>": "unknown type Dat",
	} {
		for _, isChecked := range []bool{true, false} {
			src := Source{Name: "c.lua", Text: fmt.Appendf(nil, `%s
				local m = state.map('m', { checked = %v })
				return { name = 'c', version = 1, commands = { put = function(k) m:set(k, 'v') end } }`,
				comment, isChecked)}
			m, err := New(src, Config{Language: 11})
			if err == nil {
				m.Close()
			}
			if isChecked != (err != nil) || isChecked && !strings.Contains(err.Error(), want) {
				t.Errorf("%q, checked = %v: got %v, want %s", comment, isChecked, err, want)
			}
			found := Check(src)
			if (isChecked || want != "the map has no type") && (len(found) == 0 ||
				found[0].Warning == isChecked || !strings.Contains(found[0].Message, want)) {
				t.Errorf("%q, checked = %v: Check finds %v, want %s", comment, isChecked, found, want)
			}
		}
	}
}

// withMisfits returns a machine whose maps are not checked, with n good and n bad orders.
func withMisfits(t *testing.T, n int) *living {
	l := installedIn(t, shopAt(1, false, ""), 11)
	for i := range n {
		l.expect(fmt.Sprintf(`["put_all",{"g%d":%s,"b%[1]d":%[3]s}]`, i, goodOrder, badOrder), "null")
	}
	return l
}

const (
	mendRow   = `o.status, o.stauts = o.status or o.stauts, nil `
	converter = `convert = { orders = function(o) ` + mendRow + `return o end },`
	migration = `migrate = function() for k, o in orders:pairs() do ` + mendRow +
		`orders:set(k, o) end end,`
)

func TestPushIsRefusedIfRowsDoNotFit(t *testing.T) {
	const refusal = `refused: rows of 'orders' that do not fit their type: 5; ` +
		`the row "b0" must not have the key "stauts"; the row "b1" `
	for fields, want := range map[string]string{
		"": refusal, converter: "{", migration: "{", converter + migration: "{",
		`convert = { orders = function(o) return o end },`: refusal,
	} {
		l := withMisfits(t, 5)
		src := shopAt(2, true, oneWay(fields, "orders.stauts"))
		l.wantNoTrace(planOf(t, src), want)
		l.want(l.pushNewest(src), want)
		l.finish()
		if want == "{" {
			l.expect(`["get","b4"]`, goodOrder)
		}
	}
}

func TestTrialCountsRowsThatDoNotFit(t *testing.T) {
	l := withMisfits(t, 5)
	l.expect(`["tag","g0",7]`, "null", `["tag","g1",8]`, "null", `["put","g1",null]`, "null")
	const orders = `{"checked":false,"collection":"orders","count":5,` +
		`"first":["the row \"b0\" must not have the key \"stauts\"",`
	const tags = `{"checked":false,"collection":"tags","count":1,` +
		`"first":["the row \"t\" within \"g0\" must be boolean, got 7"]}]`
	for fields, want := range map[string][]string{
		"":                          {`"misfits":[` + orders, tags, `"rows":0`},
		oneWay(converter, "orders"): {`"misfits":[` + tags, `"migrates":true`},
	} {
		data, err := EncodeTrial(shopAt(2, false, fields), NewestLanguage, "")
		got := shown1(t, l.Query(must(t, data, err)))
		for _, part := range want {
			if !strings.Contains(got, part) || strings.Contains(got, `\"b3\"`) {
				t.Errorf("got %s, want %s and three rows at most", got, part)
			}
		}
	}
}

// TestRollbackAndReadsDoNotCheck ends with rows that do not fit in a checked map.
func TestRollbackAndReadsDoNotCheck(t *testing.T) {
	l := installedIn(t, shopAt(1, true, ""), 11)
	l.want(pushOver(t, l.Machine, shopAt(2, true,
		`rollback = function() orders:set("b", { item = "tea", stauts = "open" }) end,`)), "{")
	l.want(rollbackOf(t, l.Machine), "{")
	l.expect(`["get","b"]`, badOrder, `["pay","b"]`, "error: shop.lua:24: "+badKey,
		`["rename","b","c"]`, "error: shop.lua:23: "+badKey, `["put","b",`+goodOrder+`]`, "null")
}

// TestConversionStopsAtARowThatDoesNotFit needs a map that the entry of a push does not read whole.
func TestConversionStopsAtARowThatDoesNotFit(t *testing.T) {
	l := withMisfits(t, 2)
	l.expect(`["put","z",`+badOrder+`]`, "null")
	l.want(pushOver(t, l.Machine, shopAt(2, true, `convert = { orders = function(o, k)
		for _ = 1, 400000 do end
		o.placed = 1
		if k ~= "z" then `+mendRow+` end
		return o end },`)), "{")
	l.finish()
	data, err := EncodeProgress()
	const want = `the row that convert.orders returns must not have the key \"stauts\"`
	if got := shown1(t, l.Query(must(t, data, err))); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	l.expect(`["get","z"]`, `{"item":"tea","placed":1,"stauts":"open"}`,
		`["put","z",`+goodOrder+`]`, "null")
	l.finish()
	if len(l.StoppedConversions()) > 0 {
		t.Error("the conversion does not continue after the row is corrected")
	}
}

func TestRecursiveUnionEndsAtTheLimitOfSteps(t *testing.T) {
	l := installedIn(t, Source{Name: "u.lua", Text: []byte(`-- tidelock: check types
---@alias Deep { a: Deep, z: 1 }|{ a: Deep, z: 2 }|{ a: Deep, z: 3 }|"end"
---@type tidelock.Map<Deep>
local m = state.map("m", { checked = true })
return { name = "u", version = 1, commands = {
  ---@param v Deep
  typed = function(v) end,
  put = function(v) return pcall(m.set, m, 1, v) end } }`)}, 11)
	nested := func(n int) string {
		return strings.Repeat(`{"a":`, n) + `"end"` + strings.Repeat(`,"z":3}`, n)
	}
	l.expect(`["put",`+nested(5)+`]`, "true", `["put",`+nested(30)+`]`, "limit: ",
		`["typed",`+nested(5)+`]`, "null", `["typed",`+nested(30)+`]`, "bad_arguments: v takes more than")
}

func TestPageDecidesOnEmptyTablesFromVersion11(t *testing.T) {
	for language, want := range map[uint32]string{10: `{"rows":[[1,[]]]}`, 11: `{"rows":[[1,{}]]}`} {
		installedIn(t, Source{Name: "p.lua", Text: []byte(`return { name = "p", version = 1, commands = {
			---@return tidelock.Page<integer, { a?: string }>
			page = function() return { rows = { { 1, {} } } } end } }`)}, language).expect(`["page"]`, want)
	}
}
