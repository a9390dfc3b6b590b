package behaviour

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const hoarder = `local bank, ids = service("bank"), state.map("ids")
local function plan(n) for _ = 1, n do ids:set(ctx.user(), timer.at(2 ^ 50, "idle")) end end
return { name = "hoarder", version = 1, limits = { bytes = 512 * 1024 * 1024, steps = 50000000 },
  commands = {
    pay = function(n) for _ = 1, n do bank:call(("x"):rep(60000)) end end,
    plan = plan, idle = function() end,
    regret = function() pcall(function() plan(1) error() end) plan(1) fail("no") end,
    cancel = function() return timer.cancel(ids:get(ctx.user())) end,
  } }`

// hoarding returns a machine at a level, and a function that returns the failure of a command.
func hoarding(
	t *testing.T, level core.FeatureLevel,
) (*living, func(user, name string, args ...any) string) {
	l := installedIn(t, Source{Name: "hoarder.lua", Text: []byte(hoarder)}, NewestLanguage)
	index := core.Index(100)
	return l, func(user, name string, args ...any) string {
		index++
		l.SetLevel(level)
		entries := []core.Entry{commandEntry(index, encode(t, name, args...))}
		results, err := l.ApplyAs(nil, entries, []string{user})
		if err != nil {
			t.Fatal(err)
		}
		if f := results[0].Failure; f != nil {
			return f.Error()
		}
		return ""
	}
}

// hoard repeats a command with falling counts while it succeeds, and returns their sum.
func hoard(do func(string, string, ...any) string, name string, n int) (sum int) {
	for ; n > 0; n /= 4 {
		for do("bob", name, n) == "" {
			sum += n
		}
	}
	return sum
}

func TestUserHasAShareOfTheOutbox(t *testing.T) {
	_, do := hoarding(t, core.LevelShares-1)
	if n := hoard(do, "pay", 64); n < 1100 || do("ann", "pay", 1) == "" {
		t.Errorf("below the level: got %d calls, want the whole outbox", n)
	}
	l, do := hoarding(t, core.LevelShares)
	n := hoard(do, "pay", 64)
	l.restart()
	if f := do("bob", "pay", 1); n < 970 || n > 1000 || !strings.HasPrefix(f, OutboxFull) {
		t.Errorf("got %d calls, and then %q", n, f)
	}
	if f := do("ann", "pay", 10); f != "" {
		t.Error(f)
	}
	for _, c := range l.calls(false)[n-20 : n] {
		if f := do("", callsCommand, "drop", c.ID); f != "" || c.User != "bob" {
			t.Fatalf("drop the call of %q: %s", c.User, f)
		}
	}
	if f := do("bob", "pay", 1); f != "" {
		t.Error(f)
	}
}

func TestUserHasAShareOfTheTimers(t *testing.T) {
	l, do := hoarding(t, core.LevelShares)
	n := hoard(do, "plan", 16384)
	l.restart()
	if f := do("bob", "plan", 1); n < 870_000 || n > 890_000 || !strings.Contains(f, "its share") {
		t.Errorf("got %d timers, and then %q", n, f)
	}
	do("bob", "cancel")
	for range 200 {
		do("bob", "regret")
	}
	if f := do("bob", "plan", 1) + do("ann", "plan", 1000); f != "" {
		t.Error(f)
	}
}
