package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// heaps has maps of each kind. In remove, a loop whose write was undone makes the machine delete
// row by row.
const heaps = `
local plain, owners = state.map("plain"), state.map("owners", { changes = true, expires = true })
local inner = state.map("inner", { of = owners, order = "value", scan = true })
local indexed = state.map("indexed", { scan = true, order = "n" })
local ALL, maps = { skip = 0 }, { plain = plain, owners = owners, indexed = indexed }
local function open(name) return maps[name] or inner:of(1) end
return { name = "heaps", version = 1, limits = { steps = STEPS }, commands = {
  fill = function(name, lo, hi)
    owners:set(1, true)
    local m = open(name)
    for k = lo, hi do
      m:set(k, name == "inner" and -k or { n = -k })
      if name == "owners" then inner:of(k):set(k, k) owners:expire(k, 2 ^ 50 - k) end
    end
  end,
  remove = function(name, range, by_row)
    pcall(function()
      if by_row then plain:set(0, 0) plain:pairs() else plain:pairs() plain:set(0, 0) end
      error()
    end)
    return open(name):remove(range)
  end,
  undo = function(name) while true do pcall(function() open(name):remove(ALL) error() end) end end,
  fails = function(name) open(name):remove(ALL) fail("no", "no") end,
} }`

func filledHeap(t *testing.T, language uint32, name string, rows, steps int) *living {
	text := strings.Replace(heaps, "STEPS", fmt.Sprint(steps), 1)
	l := installedIn(t, Source{Name: "heaps.lua", Text: []byte(text)}, language)
	for lo := 1; lo <= rows; lo += 20 {
		l.want(encode(t, "fill", name, lo, lo+19), "null")
	}
	return l
}

func TestOldLanguagesDeleteRangesWithTheSameResultsAndPrices(t *testing.T) {
	ranges := map[string]map[string]any{
		"plain": {"skip": 7}, "owners": {"from": 9, "limit": 200}, "indexed": {"by": "n"},
		"inner": {"by": "value", "reverse": true, "skip": 3, "limit": 150},
	}
	for _, language := range []uint32{6, 7, 8} {
		for name, chosen := range ranges {
			for _, steps := range []int{9000, 100_000} { // the first is exceeded on the way
				var got [2]string
				for i := range got {
					l := filledHeap(t, language, name, 300, steps)
					result := l.call("remove", name, chosen, i == 1)
					size, _ := l.Size()
					got[i] = fmt.Sprint(result, spentBy(l), l.Digest(), size)
				}
				if got[0] != got[1] {
					t.Errorf("language %d, %s: got %s, want %s", language, name, got[0], got[1])
				}
			}
		}
	}
}

func TestRangeOfAnyLengthIsDeleted(t *testing.T) {
	const rows = 8200 // twice minUnfreed
	for _, name := range []string{"plain", "owners", "indexed", "inner"} {
		l := filledHeap(t, NewestLanguage, name, rows, 10_000)
		l.wantNoTrace(encode(t, "undo", name), "limit")
		l.wantNoTrace(encode(t, "fails", name), "no")
		if steps, _ := l.Spent(); steps < rows {
			t.Errorf("%s: undoing %d deletions has cost %d steps", name, rows, steps)
		}
		l.want(encode(t, "remove", name, map[string]any{"skip": 100}), fmt.Sprint(rows-100))
		if l.Unfreed() == 0 {
			t.Errorf("%s: no memory is left for Fire to free", name)
		}
		l.do(Fire())
		if l.Unfreed() != 0 {
			t.Errorf("%s: %d rows are not freed after Fire", name, l.Unfreed())
		}
		l.restart()
		l.want(encode(t, "remove", name, map[string]any{"limit": rows}), "100")
		l.finish()
		if size, _ := l.Size(); size > 200 {
			t.Errorf("%s: the emptied machine has the size %d", name, size)
		}
	}
}

func TestOnlyExemptGrowthThatStaysPassesTheLimit(t *testing.T) {
	l := installedIn(t, Source{Name: "e.lua", Text: []byte(`
		local m, notes = state.map("m"), state.uncounted(state.map("notes", { order = "value" }))
		local function put(k) m:set(k, 1) end
		return { name = "e", version = 1, commands = { put = put,
			note = function(k) notes:set(k, 1) end,
			lease = function(k) state.exempt(put, k) end,
			nested = function(k) state.exempt(function() state.exempt(put, k) end) put(k + 1) end,
			undone = function(k) pcall(function() state.exempt(put, k) error() end) put(k) end,
		} }`)}, NewestLanguage)
	l.limitTo(1)
	l.want(encode(t, "note", 1), "null")
	if size, _ := l.Size(); size != 0 {
		t.Errorf("got the size %d for an uncounted map, want 0", size)
	}
	l.want(encode(t, "lease", 1), "null")
	l.want(transaction(encode(t, "lease", 2), encode(t, "lease", 3)), "[")
	for _, grows := range [][]byte{
		encode(t, "put", 4), encode(t, "nested", 4), encode(t, "undone", 4),
		transaction(encode(t, "lease", 4), encode(t, "put", 5)),
	} {
		l.wantNoTrace(grows, isFull)
	}
}

func TestUncountedAndExemptGrowthEnd(t *testing.T) {
	const row = 1 << 19
	for _, command := range []string{"note", "lease"} {
		l := installedIn(t, Source{Name: "e.lua", Text: []byte(`
			local m, notes = state.map("m"), state.uncounted(state.map("notes"))
			return { name = "e", version = 1, commands = {
				note = function(k, v) notes:set(k, v) end,
				lease = function(k, v) state.exempt(function() m:set(k, v) end) end,
			} }`)}, NewestLanguage)
		l.limitTo(1)
		val := strings.Repeat("x", row-200)
		for k := range exemptRoom / row {
			l.want(encode(t, command, k, val), "null")
		}
		l.want(encode(t, command, -1, val), isFull)
		l.want(encode(t, command, 0, "shorter"), "null")
	}
}
