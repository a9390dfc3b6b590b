package behaviour

import (
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// loopsAndWrites begins and continues loops between random writes, of which some are rolled back.
const loopsAndWrites = `local kv = state.map("kv")
return { name = "loops", version = 1, limits = { steps = 50000000 }, commands = { run = function()
  local loops, seen = {}, {}
  local function act(depth)
    local what, from = math.random(6), math.random(500)
    if what == 1 then
      for k = from, from + math.random(150) do kv:set(k, math.random(9)) end
    elseif what == 2 then
      kv:remove { from = from, limit = math.random(100) }
    elseif what == 3 then
      local to = from % 2 == 0 and math.random(700) or nil
      loops[#loops + 1] = kv:pairs(from > 100 and from or nil, to)
    elseif what == 4 and depth < 2 then
      pcall(function() for _ = 1, 4 do act(depth + 1) end assert(from % 3 == 0) end)
    elseif #loops > 0 then
      local loop = loops[math.random(#loops)]
      for _ = 1, math.random(100) do seen[#seen + 1] = table.concat({ loop() }, "=") end
    end
  end
  for _ = 1, 100 do act(0) end
  return sha1(table.concat(seen, " "))
end } }`

// TestLoopsAfterWritesAreEqualInAllVersions compares the pages that version 7 reads by places with
// those that version 6 reads by keys.
func TestLoopsAfterWritesAreEqualInAllVersions(t *testing.T) {
	src := Source{Name: "loops.lua", Text: []byte(loopsAndWrites)}
	old, newest := machineIn(t, src, 6), machineIn(t, src, 7)
	for i := range core.Index(60) {
		entries := []core.Entry{commandEntry(i+1, encode(t, "run"))}
		got, want := apply(t, newest, entries)[0], apply(t, old, entries)[0]
		if got.Failure != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("entry %d: got %v, want %v", i+1, got, want)
		}
	}
}

func TestRandomTakes53Bits(t *testing.T) {
	src := Source{Name: "r.lua", Text: []byte(`return { name = "r", version = 1, commands = {
		wide = function() return ctx.random(2^53) > 2^31 end,
		wider = function() return (pcall(ctx.random, 2^54)) end } }`)}
	for version, want := range map[uint32][2]string{6: {"\xc2", "\xc3"}, 7: {"\xc3", "\xc2"}} {
		results := apply(t, machineIn(t, src, version), []core.Entry{
			commandEntry(1, encode(t, "wide")), commandEntry(2, encode(t, "wider")),
		})
		if got := [2]string{string(results[0].Value), string(results[1].Value)}; got != want {
			t.Errorf("language %d: got %x, want %x", version, got, want)
		}
	}
}
