package behaviour

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestRollbackRecordsAMigrationFromVersion12(t *testing.T) {
	const text = `local m = state.map("m")
return { name = "x", version = %d, commands = { put = function(k) m:set(k, 5) end },
  migrate = function(v) if v < 2 then for k, n in m:pairs() do m:set(k, n * 100) end end end }`
	second := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2)}
	for language, want := range map[uint32]bool{11: false, 12: true} {
		w := newWarned(t, language, fmt.Sprintf(text, 1))
		w.apply(EncodeCall("put", "a"))
		w.apply(EncodePushIn(second, scriptOf(w).Hash, language))
		w.apply(EncodeRollback(scriptOf(w).Hash))
		if got := slices.Contains(spaceOf(w).Live().Names(), migratedName); got != want {
			t.Errorf("language %d: got the collections %q", language, spaceOf(w).Live().Names())
		}
	}
}

// rolledBack returns a machine with two rows after the push and the rollback of a version with some
// fields.
func rolledBack(t *testing.T, level core.FeatureLevel, language uint32, fields string) *warned {
	t.Helper()
	const text = `local m, other = state.map("m"), state.map("other")
local function scale(by) for _, k in ipairs({ "a", "b" }) do m:set(k, m:get(k) * by) end end
local function resize(x, y)
  local r = other:get("box") or { width = 1, heights = { 1, 0 } }
  other:set("box", { width = r.width * x, heights = { r.heights[1] * y, 0 } })
end
return { name = "x", version = %d, commands = { put = function(k) m:set(k, 5) end }, %s }`
	w := newWarned(t, language, fmt.Sprintf(text, 1, ""))
	w.SetLevel(level)
	w.apply(EncodeCall("put", "a"))
	w.apply(EncodeCall("put", "b"))
	second := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2, fields)}
	pushed := w.apply(EncodePushIn(second, scriptOf(w).Hash, language))
	if r := w.apply(EncodeRollback(scriptOf(w).Hash)); pushed.Failure != nil || r.Failure != nil {
		t.Fatalf("language %d: got %v and %v", language, pushed.Failure, r.Failure)
	}
	return w
}

func TestRollbackRecordsEveryMigrationThatItLeavesFromLevel9(t *testing.T) {
	const none = "none"
	for _, c := range []struct {
		migrate, rollback string
		want              bool
	}{
		{"scale(4)", none, true},
		{"pcall(scale, 4)", none, true},
		{"if from < 1 then scale(4) end", none, false},
		{"scale(4)", "scale(0.25)", false},
		{"scale(4)", "scale(1)", true},
		{"scale(4)", "m:set('a', 5)", true},
		{"m:set('a', { n = m:get('a') * 4 })", "", true},
		{"m:set('a', m:get('a') == 5)", "", true},
		{"scale(4) other:set('runs', (other:get('runs') or 0) + 1)", "scale(0.25)", true},
		{"scale(4) other:set('stamp', { at = ctx.index() })", "scale(0.25)", false},
		{"scale(4) other:set('stamp', math.random(1e9))", "scale(0.25)", false},
		{"if not other:get('done') then scale(4) other:set('done', 1) end", "other:delete('done')", true},
		{"if not other:get('done') then scale(4) other:set('done', 1) end",
			"scale(0.25) other:delete('done')", false},
		{"resize(4, 2)", "resize(0.25, 0.5)", false},
		{"resize(4, 2)", "resize(0.25, 1)", true},
	} {
		fields, want := "migrate = function(from) "+c.migrate+" end, ", c.want
		if c.rollback != none {
			fields += "rollback = function() " + c.rollback + " end"
		}
		for language := uint32(OldestLanguage); language <= oldLanguage; language++ {
			hasFunction := strings.Contains(fields, "rollback")
			if hasFunction && language < 7 { // these have no function rollback
				continue
			}
			for level, want := range map[core.FeatureLevel]bool{
				core.FeatureLevel8: want && !hasFunction && language >= 12, core.FeatureLevel9: want,
			} {
				names := spaceOf(rolledBack(t, level, language, fields)).Live().Names()
				if slices.Contains(names, migratedName) != want {
					t.Errorf("level %d, language %d, %s: got the collections %q", level, language, fields, names)
				}
			}
		}
	}
}

func TestRunOfMigrateInARollbackLeavesNoTrace(t *testing.T) {
	const fields = `rollback = function()
  scale(0.25) other:delete("n") emit("back", {}) timer.cancel(other:get("t")) other:delete("t")
end,
migrate = function()
  scale(4) other:set("n", math.random(9)) other:delete("none")
  emit("forth", {}) other:set("t", timer.at(1e9, "put", "c"))
end`
	got := snapshotOf(t, rolledBack(t, core.FeatureLevel9, 12, fields).Machine)
	want := snapshotOf(t, rolledBack(t, core.FeatureLevel8, 12, fields).Machine)
	if !bytes.Equal(got, want) {
		t.Errorf("got the snapshot %q, want %q", got, want)
	}
}

func TestRollbackDoesNotListTheRowsOfAMapThatItEmpties(t *testing.T) {
	const rows, text = 110_000, `local m = state.map("m")
return { name = "x", version = %d, migrate = function() end, rollback = function() m:remove({}) end,
  commands = { fill = function(n) for i = n, n + 9999 do m:set(i, 5) end end } }`
	w := newWarned(t, 12, fmt.Sprintf(text, 1))
	w.SetLevel(core.LevelLeftMigrations)
	w.apply(EncodePushIn(Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2)}, scriptOf(w).Hash, 12))
	for n := 0; n < rows; n += 10_000 {
		w.apply(EncodeCall("fill", n))
	}
	filled := spaceOf(w).Live().Len(0)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r := w.apply(EncodeRollback(scriptOf(w).Hash))
	runtime.ReadMemStats(&after)
	if n := after.Mallocs - before.Mallocs; filled != rows || r.Failure != nil || n > rows/2 {
		t.Errorf("got %v and %d allocations for %d rows, want far fewer", r.Failure, n, filled)
	}
}

func TestRollbackSeesTheRowsThatAFunctionClearsAndWritesAgain(t *testing.T) {
	const text = `local m = state.map("m")
local function rewrite(by)
  local all = {}
  for k, n in m:pairs() do all[k] = n * by end
  m:remove({})
  for k, n in ipairs(all) do m:set(k, n) end
end
return { name = "x", version = %d, migrate = function() rewrite(4) end,
  rollback = function() %s end,
  commands = { fill = function() for i = 1, 200 do m:set(i, 5) end end } }`
	for rollback, want := range map[string]bool{"": true, "rewrite(1)": true, "rewrite(0.25)": false} {
		w := newWarned(t, 12, fmt.Sprintf(text, 1, ""))
		w.SetLevel(core.LevelLeftMigrations)
		w.apply(EncodeCall("fill"))
		second := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2, rollback)}
		w.apply(EncodePushIn(second, scriptOf(w).Hash, 12))
		r := w.apply(EncodeRollback(scriptOf(w).Hash))
		names := spaceOf(w).Live().Names()
		if r.Failure != nil || slices.Contains(names, migratedName) != want {
			t.Errorf("%q: got %v and the collections %q", rollback, r.Failure, names)
		}
	}
}
