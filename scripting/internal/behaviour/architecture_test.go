package behaviour

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// agreed uses what processors do differently, or Go for them: fractions, powers, conversions.
const agreed = `
local kv, log = state.map("kv"), state.map("log")
return { name = "agreed", version = 1, commands = { run = function(i, x)
  local parts = {}
  for k = 1, 20 do
    x = (x * 1.1 + k / 3) % 1000 - math.exp(-k) + math.log(k + math.abs(x) ^ 0.3)
    parts[k] = { n = k, x = x, s = ("%.17g %d"):format(x, x * 1e6) }
  end
  table.sort(parts, function(a, b) return a.x < b.x end)
  kv:set("k" .. i % 17, parts) log:set(i, json.encode(parts[1]))
  emit("done", { i, math.random(1000), bit.bxor(i, x) })
  timer.at(ctx.time() + i * 1000, "run", i, 1)
  if i % 5 == 0 then fail("fifth", tostring(x / 7)) end
  return x
end } }`

// TestEveryArchitectureAgrees holds that results, costs and states are the same on every processor.
// The numbers are from amd64.
func TestEveryArchitectureAgrees(t *testing.T) {
	for version, want := range map[uint32]string{
		6: "211007 steps, 1828413 bytes, digest da9b11e2a0d37fcf, last cb40769223e923fc2b <nil>",
		7: "274213 steps, 1842453 bytes, digest c699c64b18066185, last cb40769223e923fc2b <nil>",
	} {
		if got := runAgreed(t, version); got != want {
			t.Errorf("language %d:\ngot  %s\nwant %s", version, got, want)
		}
	}
}

func runAgreed(t *testing.T, version uint32) string {
	m := machineIn(t, Source{Name: "one.lua", Text: []byte(agreed)}, version)
	steps, bytes, last := int64(0), int64(0), ""
	for i := range 100 {
		entry := commandEntry(core.Index(i+1), encode(t, "run", i, float64(i)/7))
		r := apply(t, m, []core.Entry{entry})[0]
		if r.Failure != nil && r.Failure.Code != "fifth" {
			t.Fatal(r.Failure)
		}
		s, b := m.Spent()
		steps, bytes, last = steps+s, bytes+b, fmt.Sprintf("%x %v", r.Value, r.Failure)
	}
	return fmt.Sprintf("%d steps, %d bytes, digest %x, last %s", steps, bytes, m.Digest(), last)
}
