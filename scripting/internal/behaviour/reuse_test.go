package behaviour

import (
	"bytes"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const reusing = `
local rows = state.map("rows")
local within = state.map("within", { of = rows })
local OK = { ok = { "a", "b" } }
local function keeps(t) emit("t", t) return t end
return { name = "reusing", version = 1, commands = {
  tables = function()
    local named = { a = 1 }
    emit("t", named)
    local passed, caught = keeps { a = 2 }, select(2, pcall(keeps, { a = 3 }))
    emit("t", { a = named })
    rows:set("k", { a = 4, b = nil })
    local one, two, three = { b = 5 }, { b = 6, c = 7 }, { b = 8 }
    return table.concat({ named.a, passed.a, caught.a, one.b, two.b, two.c, three.b,
      tostring(one.a), tostring(two.a), rows:get("k").a }, " ")
  end,
  constant = function() return OK end,
  undone = function()
    local map
    pcall(function() rows:set("new", 1) map = within:of("new") error("no") end)
    return (pcall(map.set, map, 1, 1))
  end,
}}`

// TestReuseIsInvisible repeats commands that find memory, a result or an owner from before.
func TestReuseIsInvisible(t *testing.T) {
	for _, language := range []uint32{6, 7} {
		for name, want := range map[string]string{
			"tables": "1 2 3 5 6 7 8 nil nil 4", "constant": "\xa1a\xa1b", "undone": "\xc2",
		} {
			m := machineIn(t, Source{Name: "reusing.lua", Text: []byte(reusing)}, language)
			var first [2]int64
			for i := range 3 {
				r := apply(t, m, []core.Entry{commandEntry(core.Index(i+1), encode(t, name))})[0]
				if !bytes.HasSuffix(r.Value, []byte(want)) {
					t.Errorf("%s in %d: got %q, %v, want %q", name, language, r.Value, r.Failure, want)
				}
				if steps, memory := m.Spent(); i == 0 {
					first = [2]int64{steps, memory}
				} else if got := [2]int64{steps, memory}; got != first {
					t.Errorf("%s in %d: spent %v, at first %v", name, language, got, first)
				}
			}
		}
	}
}
