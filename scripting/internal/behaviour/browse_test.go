package behaviour

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestStateIsReadPageByPage(t *testing.T) {
	m := one(t, `local kv = state.map("kv", { changes = true })
		local big, total = state.map("big"), state.value("total", 5)
		return { name = "b", version = 1, commands = { fill = function()
			kv:set_all({ [7] = 1, a = 2, ba = 3, bb = 4, c = 5 })
			big:set_all({ a = string.rep("x", 600000), b = 1 })
		end } }`)
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "fill"))})
	want := `[{"name":"kv","rows":5},{"name":"big","rows":2},{"name":"total","rows":1}]`
	if got := show(t, m.Query(encode(t, names.Collections)).Value); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, c := range []struct {
		name, prefix, cursor string
		limit                int
		want                 string
	}{
		{"kv", "", "", 3, `{"next":"AmJi","rows":[[7,1],["a",2],["ba",3]]}`},
		{"kv", "", "AmJi", 3, `{"rows":[["bb",4],["c",5]]}`},
		{"kv", "b", "", 2, `{"rows":[["ba",3],["bb",4]]}`},
		{"kv", "b", "AmJi", 2, `{"rows":[["bb",4]]}`},
		{"kv", "z", "", 2, `{"rows":[]}`},
		{"big", "", "", 2, `{"next":"AmI","rows":[["a","xxx`},
		{"total", "", "", 2, `{"rows":[["",5]]}`},
		{"kv@changed", "", "", 2, "there is no collection"},
		{"none", "", "", 2, "there is no collection"},
		{"kv", "", "AAAA", 2, "the cursor is not"},
		{"kv", "", "", 1001, "limit is 1001, want 1 to 1000"},
	} {
		var got string
		if r := m.Query(encode(t, names.Rows, c.name, c.prefix, c.cursor, c.limit)); r.Failure != nil {
			got = r.Failure.Message
		} else {
			got = show(t, r.Value)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %.200s", c, got)
		}
	}
}

func TestKeysAreListedInFolders(t *testing.T) {
	m := one(t, `local kv = state.map("kv")
		return { name = "b", version = 1, commands = { fill = function()
			kv:set_all({ [47] = 1, a = 2, ["a/"] = 3, ["a/b/c"] = 4, ["a/\255"] = 5, ["b/x"] = 6, c = 7 })
		end } }`)
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "fill"))})
	for _, c := range [][3]string{
		{"", "", `{"folders":["a/"],"next":"AmIveA","rows":[[47,1],["a",2]]}`},
		{"", "AmIveA", `{"folders":["b/"],"rows":[["c",7]]}`},
		{"a/", "", `{"folders":["a/b/"],"rows":[["a/",3],[`},
		{"b", "", `{"folders":["b/"],"rows":[]}`},
	} {
		got := shown1(t, m.Query(encode(t, names.Rows, "kv", c[0], c[1], 3, "/")))
		if !strings.HasPrefix(got, c[2]) {
			t.Errorf("got %s, want %s", got, c[2])
		}
	}
}

const ownedScript = `local carts = state.map("carts")
local items, notes = state.map("items", { of = carts %s }), state.map("notes", { of = carts })
return { name = "c", version = %d, commands = {
  add = function(cart, ...)
    carts:set(cart, true)
    for _, item in ipairs({ ... }) do items:of(cart):set(item, { n = 1 }) end
  end,
  note = function(cart) carts:set(cart, true) notes:of(cart):set(1, 1) end,
  move = function(from, to) items:of(from):set("moved", { n = 2 }) carts:rename(from, to) end,
  redo = function(cart)
    items:of(cart):set("old", { n = 3 })
    carts:delete(cart)
    carts:set(cart, true)
    items:of(cart):set("new", { n = 4 })
  end,
  drop = function(cart) carts:delete(cart) end,
} }`

func TestRowsWithinRowsHaveTheirOwners(t *testing.T) {
	source := func(options string, version int) Source {
		return Source{Name: "c.lua", Text: fmt.Appendf(nil, ownedScript, options, version)}
	}
	l := installedIn(t, source("", 1), NewestLanguage)
	for _, call := range [][]any{{"zoe", "a"}, {"bob", "a", "b"}, {7, "c"}, {"gone", "x"}} {
		l.do(encode(t, "add", call...))
	}
	l.do(encode(t, "note", "eve"))
	l.do(encode(t, "drop", "gone"))
	page := func(prefix, cursor string, limit int) string {
		return shown1(t, l.Query(encode(t, names.Rows, "items", prefix, cursor, limit)))
	}
	for got, want := range map[string]string{
		page("", "", 2):           `{"next":"AmJvYg.AmI","owners":[7,"bob"],"rows":[["c",{"n":1}],["a",`,
		page("", "AmJvYg.AmI", 2): `{"owners":["bob","zoe"],"rows":[["b",{"n":1}],["a",`,
		page("z", "", 5):          `{"owners":["zoe"],`,
		page("e", "", 5):          `{"owners":[],"rows":[]}`,
		page("", "AmI", 5):        "bad_arguments: the cursor is not",
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	l.want(pushOver(t, l.Machine, source(`, indexes = { n = { "n", unique = true } }`, 2)),
		`duplicate: the rows "a" within "bob" and "b" within "bob" of 'items'`)
	for range 2 { // the first makes the machine keep changes
		l.Query(encode(t, names.Changes))
	}
	l.do(encode(t, "move", "bob", "ben"))
	l.do(encode(t, "redo", "zoe"))
	next := source("", 2)
	next.Text = append(next.Text[:len(next.Text)-1],
		","+oneWay("convert = { items = function(r) r.w = 1 return r end }")+"}"...)
	l.do(pushOver(t, l.Machine, next))
	l.do(Fire())
	got := shown1(t, l.Query(encode(t, names.Changes)))
	for pattern, want := range map[string]bool{
		`"key":"moved",[^}]*"owner":"ben"`: true, `"from":"bob",[^}]*"key":"ben"`: true,
		`"cleared":true,[^}]*"key":"zoe"`: true, `"key":"new",[^}]*"owner":"zoe"`: true,
		`"key":"c",[^}]*"owner":7,"value":{"n":1,"w":1}`: true,
		`"key":"old"`: false, `"cleared":true,[^}]*"key":"ben"`: false,
	} {
		if regexp.MustCompile(pattern).MatchString(got) != want {
			t.Errorf("got %s, want %v for %s", got, want, pattern)
		}
	}
}
