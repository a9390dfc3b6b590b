package log

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// A plan goes by the clock of the client. On a quiet machine, the time of the log is far behind.
func TestUndoStopsAtAConflictThatOnlyThePlanSees(t *testing.T) {
	l := logtest.New(t, `
		local carts = state.map("carts", { expires = true })
		local items = state.map("items", { of = carts })
		return { name = "shop", version = 1, commands = {
			open = function(ms) carts:set("a", ms) carts:expire("a", ctx.time() + ms) end,
			add = function() items:of("a"):set("tea", 1) end,
		} }`)
	mistake := l.Call("open", 1000) + 1
	u := &undoing{meter: progress.New(io.Discard)}
	u.undo = rerun.NewUndo(l.Player.Inner().(*scripting.Machine),
		rerun.Selection{From: mistake, To: mistake})
	l.Call("open", 3_600_000)
	u.undo.Next(&core.Entry{Position: core.Position{Index: mistake + 1}, Time: l.Player.At.Time})
	l.Call("add")
	plan, err := u.undo.Plan(l.Player.At.Time + int64(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	const want = `1 row changed since; carts["a"]`
	if err := u.carryOut(t.Context(), plan); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestUndoThatLosesMovedDataNeedsForce(t *testing.T) {
	l := logtest.New(t, `
		local kv = state.map("kv")
		return { name = "shop", version = 1, commands = {
			put = function(v) kv:set("old", v) end,
			move = function() kv:set("new", kv:get("old")) kv:delete("old") end,
		} }`)
	mistake := l.Call("put", 1) + 1
	u := &undoing{meter: progress.New(io.Discard)}
	u.skips, u.selection = true, rerun.Selection{From: mistake, To: mistake}
	u.undo = rerun.NewUndo(l.Player.Inner().(*scripting.Machine), u.selection)
	l.Call("move")
	u.undo.Next(&core.Entry{Position: core.Position{Index: mistake + 1}, Time: l.Player.At.Time})
	l.Call("put", 2)
	plan, err := u.undo.Plan(l.Player.At.Time)
	if err != nil {
		t.Fatal(err)
	}
	const advice, refusal = "--skip-changed --force --confirm", "neither place"
	if err := u.carryOut(t.Context(), plan); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("got %v, want %q", err, refusal)
	}
	u.skips = false
	if got := (&undoPlan{plan, u}).advice(); !strings.Contains(got, advice) {
		t.Errorf("got %q, want %q", got, advice)
	}
}

func TestExpiredRowIsNotCountedAsRestored(t *testing.T) {
	var out strings.Builder
	result := undone{run: new(undoing)}
	result.Restored, result.Lapsed = 2, 1
	const want = "OK restored=1 skipped=0 kept=0 expired=1\n"
	if err := result.Text(&out); err != nil || !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, %v, want %q", &out, err, want)
	}
}

func TestUndoSaysThatTimersAndAnswersDoNotRunAgain(t *testing.T) {
	plan := rerun.Plan{TimersSince: 2, AnswersSince: 1}
	const want = "run since: 2 timers, 1 answer; they do not run again"
	for _, text := range []func(io.Writer) error{
		(&undoPlan{plan, new(undoing)}).Text, (&undone{Plan: plan, run: new(undoing)}).Text,
	} {
		var out strings.Builder
		if err := text(&out); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q, %v, want %q", &out, err, want)
		}
	}
}
