package behaviour

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// evaluated returns the printed lines and the result of an evaluation, or its failure.
func evaluated(t *testing.T, r core.Result) string {
	if r.Failure != nil {
		return r.Failure.Error()
	}
	lines, result, err := names.EvalIn(r.Value, nil)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(append(lines, show(t, result)), "\n")
}

// wantEval checks that the outcome of each source, on a frozen view, contains the text after it.
func (l *living) wantEval(pairs ...string) {
	l.t.Helper()
	v, _ := l.View()
	defer v.Release()
	for i := 0; i < len(pairs); i += 2 {
		query, err := names.EncodeEval(pairs[i])
		if got := evaluated(l.t, v.Query(must(l.t, query, err))); !strings.Contains(got, pairs[i+1]) {
			l.t.Errorf("%s\ngot  %.300s\nwant %s", pairs[i], got, pairs[i+1])
		}
	}
}

func stockedShop(t *testing.T) *living {
	l := installedIn(t, Source{Name: "shop.lua", Text: []byte(`
local carts = state.map("carts", { expires = true, changes = true, indexes = { who = { "who" } } })
local items, old = state.map("items", { of = carts }), state.map("old-carts")
local motto, secret = state.value("motto", "buy"), "of the script"
return { name = "shop", version = 1, commands = { fill = function()
  for i = 1, 3 do carts:set(i, { who = "u" .. i % 2 }) items:of(i):set("tea", i) end
  old:set("x", 1)
end } }`)}, NewestLanguage)
	l.call("fill")
	return l
}

func TestEvalReadsTheCollections(t *testing.T) {
	stockedShop(t).wantEval(
		`carts:get(2)`, `{"who":"u0"}`,
		`#carts:keys() -- a comment`, `3`,
		`n = 0 for _, c in carts:pairs{ by = "who", prefix = {"u1"} } do n = n + 1 end return n`, `2`,
		`n`, `'n' is not defined`,
		`carts:first()`, `[1,{"who":"u1"}]`,
		`nil, 2`, `[null,2]`,
		`items:of(3):range()`, `[["tea",3]]`,
		`motto:get() .. state.map("old-carts"):get("x")`, `"buy1"`,
		`print("a", {1}) print(2)`, "a {1}\n2\nnull",
		`for i = 1, 1002 do print(i) end`, "1000\n... and 2 more",
		`library("time", 2).format(0, "Asia/Tokyo")`, `1970-01-01T09:00:00`,
		`carts:get("2")`, "warning: ",
		`secret`, `'secret' is not defined`,
		`carts`, `'carts' is a collection`,
		`cars:len()`, `'cars' is not defined; the collections are: carts, items, motto, old-carts`,
		`state.map("@timezones")`, `there is no collection`,
		`state.random(8)`, `error: eval:1: there is no function state.random`,
		"local x\nx = = 1", `error: eval:2:`,
		`os.time()`, `is not available`,
		`fail("odd", "so")`, `odd: so`,
		`x = 1 x = nil y = nil return {x == nil, y == nil}`, `[true,true]`,
		`print("a") print(2) error("b")`, "eval:1: b; printed before: a\n2",
		`for i = 1, 1002 do print(i, i) end error("b")`, "; printed before: ...",
		"\ufeffreturn 6 * 7", `42`,
	)
}

func TestEvalShowsNulls(t *testing.T) {
	l := installedIn(t, Source{Name: "nulls.lua", Text: []byte(`local m = state.map("m")
return { name = "nulls", version = 1, commands = {
  fill = json.with_nulls(function() m:set(1, { a = 1, why = json.null }) end) } }`)},
		NewestLanguage)
	l.call("fill")
	const count = `local n = 0
		for _, r in m:pairs() do if r.why == json.null then n = n + 1 end end return "n=" .. n`
	l.wantEval(
		`json.with_nulls() return m:get(1)`, `{"a":1,"why":null}`,
		`json.with_nulls(function() return m:range() end)()`, `[[1,{"a":1,"why":null}]]`,
		`json.with_nulls() `+count, `"n=1"`,
		`json.keep_nulls(m:range())`, `[[1,{"a":1,"why":null}]]`,
		count, `"n=0"`,
		`m:get(1)`, `{"a":1,"why":null}`,
	)
}

func TestEvalCannotWrite(t *testing.T) {
	l := stockedShop(t)
	before := l.Digest()
	for _, source := range []string{
		`carts:set(9, 1)`, `carts:delete(1)`, `carts:delete(99)`, `carts:set_all{1}`, `motto:set(1)`,
		`items:of(1):add("tea", 1)`, `carts:remove{from = 1}`, `carts:expire(1, 5)`,
		`carts:rename(1, 9)`, `emit("a", 1)`, `timer.at(1, "fill")`, `timer.cancel("1")`,
	} {
		l.wantEval(source, "error: eval:1: eval is read-only")
		query, _ := names.EncodeEval(source)
		if l.Query(query).Failure == nil {
			t.Errorf("%s succeeds on the live state", source)
		}
	}
	if query, _ := names.EncodeEval("1"); !strings.HasPrefix(l.do(query), UnknownCommand) {
		t.Error("an evaluation runs as a command")
	}
	if l.Digest() != before {
		t.Error("the state has changed")
	}
}

func TestEvalHasTheNewestLanguageForAnyScript(t *testing.T) {
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		l := installedIn(t, Source{Name: "old.lua", Text: []byte(`local m = state.map("m")
return { name = "old", version = 1, commands = { set = function(k) m:set(k, {k}) end } }`)},
			language)
		l.call("set", "a")
		l.call("set", "b")
		l.wantEval(`for k, v in m:pairs{ reverse = true } do return v end`, `["b"]`)
	}
}

func TestEvalSeesRowsAsTheScriptDoes(t *testing.T) {
	l := convertingLedger(t)
	l.wantEval(`local n = 0 for k, r in rows:pairs() do n = n + r.c - k + 1 end return n`, `10500`)
	if l.stored("c") == manyRows {
		t.Error("all rows were converted before")
	}
	l = stockedShop(t)
	l.want(pushOver(t, l.Machine, Source{Name: "shop.lua", Text: []byte(`
return { name = "shop", version = 2, commands = { f = function() end },
  migrations = { { name = "m", discards = { "carts", "items", "old-carts" } } } }`)}), `{"hash"`)
	l.wantEval(`carts:len()`, `the collections are: none`, `state.map("carts")`, `no collection`)
}

func TestEvalLimitsTheMemoryThatItHolds(t *testing.T) {
	const rows, tooMuch = 20_000, "limit: eval:1: more than 64 MiB of memory"
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, rows)
	l.wantEval(
		`local n = {} for i = 1, 14 do for _, r in rows:pairs() do n[r.a] = (n[r.a] or 0) + 1 end end
		return n[1]`, fmt.Sprint(14*(rows/7+1)),
		`return pcall(function() for i = 1, 10 do local all = rows:range() end end)`, `true`,
		`local t = {} for i = 1, 99 do t[i] = (("x"):rep(2^20) .. i):sub(-3) end return t[99]`, `"x99"`,
		`local t = {} for i = 1, 99 do t[i] = ("x"):rep(2^20) end`, tooMuch,
		`t = {} for i = 1, 99 do t[i] = rows:range() end`, tooMuch,
		`local f for i = 1, 99 do local g, s = f, ("x"):rep(2^20) f = function() return g, s end end`,
		tooMuch,
	)
}

func TestEvalCopiesNoMoreThanItsLimit(t *testing.T) {
	l := stockedShop(t)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l.wantEval(`local s, t = ("x"):rep(2^20), {} for i = 1, 600 do t[i] = s:sub(i) end
		for i = 1, 36 do local garbage = ("y"):rep(2^20) end return #t`, `600`)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 4*evalBytes {
		t.Errorf("600 parts of a string of 1 MiB have taken %d MiB", got>>20)
	}
}

func TestOnlyEvalIsALongQuery(t *testing.T) {
	l := stockedShop(t)
	query, _ := names.EncodeEval("1")
	other, _ := EncodeCall("get", names.Eval)
	if !l.IsLongQuery(query) || l.IsLongQuery(other) || l.IsLongQuery(nil) {
		t.Error("got other long queries than eval")
	}
}
