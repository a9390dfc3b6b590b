package replay

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// undoShift is a migration of undoScript.
const undoShift = `migrations = { { name = "shift",
  convert = { kv = function(n) return n + 100 end },
  revert = { kv = function(n) return n - 100 end } } },`

// undoWrap is a migration of undoShop.
const undoWrap = `{ name = "wrap", convert = { rows = function(v) return { v } end },
  revert = { rows = function(v) return v[1] end } },`

func undoListing(migrations ...string) string {
	return "migrations = { " + strings.Join(migrations, " ") + " },"
}

func (r *undoRig) wantRefused(s Selection, want string) {
	r.t.Helper()
	_, err := r.begin(s).plan()
	if e, ok := errors.AsType[*RefusalError](err); !ok || !strings.Contains(e.Reason, want) {
		r.t.Errorf("%s: got %v, want a refusal with %q", s, err, want)
	}
}

func (r *undoRig) rollBack() core.Index {
	r.t.Helper()
	return r.succeed(r.encoded(scripting.EncodeRollback(sha256.Sum256(r.source.Text))))
}

func (r *undoRig) wantOmitted(s Selection, want string) Plan {
	r.t.Helper()
	p, err := r.begin(s).plan()
	if got := fmt.Sprint(p.Omitted); err != nil || !strings.Contains(got, want) {
		r.t.Errorf("got %s, %v, want %s", got, err, want)
	}
	return p
}

func TestUndoLeavesOutAPushAndARollback(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv a 1", "set kv b 1")
	push := r.push(undoVersion(2, undoShift))
	s := Selection{From: push, To: r.ops("set kv a 3")}
	r.wantOmitted(s, fmt.Sprint("{kv 2 a migration has written them ", push, "}"))
	r.mustUndo(s, false)
	r.wantRows("{kv  a} {101 0} {kv  b} {101 0}")
	back := r.rollBack()
	if p := r.wantOmitted(undoOf(back), fmt.Sprint("{kv 2 a migration has written them ", back,
		"}")); p.Left() > 0 {
		t.Errorf("got %+v, want no row", p)
	}
}

func TestUndoComparesTheMigrationsOfACollection(t *testing.T) {
	const other = `{ name = "other", rollback = false, migrate = function() other:len() end },`
	r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
	r.call("put", "x", 1)
	before := undoOf(r.call("clear"))
	r.push(undoShop(2, "", undoListing(other)))
	second := r.source
	r.push(undoShop(3, "", undoListing(other, undoWrap)))
	r.wantRefused(before, "the migration 'wrap' has used 'rows' since")
	r.call("put", "y", []any{1})
	under := undoOf(r.call("clear"))
	r.rollBack()
	r.source = second
	r.wantRefused(under, "the migration 'wrap' of 'rows' has been reversed since")
	if p, err := r.begin(before).plan(); err != nil || p.Restore != 1 {
		t.Errorf("after the rollback: got %+v, %v, want the row x", p, err)
	}

	r.push(undoShop(4, "", undoListing(other, undoWrap)))
	_, s := r.node.Tap().Running()
	r.push(undoShop(5, "", undoListing(fmt.Sprintf("%q, %q", s.Migrations[0].ID(),
		s.Migrations[1].ID()))))
	r.wantRefused(before, "the migration 'wrap' has used 'rows' since")
	if p := r.mustUndo(under, false); p.Restored != 1 {
		t.Errorf("with the same migrations again: got %+v, want the row y", p)
	}
}

func TestUndoRefusesAValueThatWasNotConvertedYet(t *testing.T) {
	text := func(version int, fields string) string {
		return strings.Replace(undoShop(version, "", fields), "queries = {",
			"queries = { get = function(k) return rows:get(k) end,", 1)
	}
	const last = deploy.MaxInEntry + 1
	r := newUndoRig(t, text(1, ""), scripting.NewestLanguage)
	r.call("fill", 1, last, 1)
	push := r.push(text(2, undoListing(undoWrap)))
	step := r.succeed(scripting.Fire())
	behind, ahead := r.call("put", 1, []any{"a"}), r.call("put", last, []any{"b"})
	again := r.call("put", last, []any{"c"})
	r.wantOmitted(undoOf(step), fmt.Sprint("a migration has written them ", push, "}"))
	r.mustUndo(undoOf(behind), false)
	r.mustUndo(undoOf(again), false)
	for r.node.IsWorking() {
		r.succeed(scripting.Fire())
	}
	r.wantRefused(undoOf(ahead), "was not converted yet")
	if got := fmt.Sprint(r.query("get", 1), r.query("get", last)); got != "[x] [b]" {
		t.Errorf("got %s, want that each is converted once", got)
	}
}

func TestUndoRefusesRowsFromBeforeTheOldFields(t *testing.T) {
	old := func(version int, fields string) string {
		return strings.Replace(undoShop(version, "", fields), "all = true", "", 1)
	}
	r := newUndoRig(t, old(1, ""), 12)
	r.node.SetLevel(core.ServedLevel)
	r.level = core.ServedLevel
	r.call("put", "x", 1)
	before := undoOf(r.call("clear"))
	from := sha256.Sum256(r.source.Text)
	r.source.Text = []byte(old(2, "migrate = function() end,"))
	r.succeed(r.encoded(scripting.EncodePushIn(r.source, from, 12)))
	r.call("put", "y", 1)
	after := undoOf(r.call("clear"))
	r.push(undoShop(3, "", undoListing(`{ name = "start", since = 2 }`)))
	r.wantRefused(before, "in entry 4 may have migrated it")
	if p := r.mustUndo(after, false); p.Restored != 1 {
		t.Errorf("across the first ledger: got %+v, want the row y", p)
	}
}

func TestGuardOfAnOldUndoRecordsThatTheDataIsMigrated(t *testing.T) {
	r := newUndoRig(t, `return { name = "s", version = 1, commands = { a = function() end } }`, 12)
	r.node.SetLevel(core.ServedLevel)
	r.call("@undo", "guard", "", 2)
	next := r.source
	next.Text = []byte(strings.Replace(string(next.Text), "1", "3", 1))
	r.wantFailure(r.encoded(scripting.EncodePushIn(next, sha256.Sum256(r.source.Text), 13)),
		scripting.Refused, "has left the migrate of version 2")
}

func TestUndoOfRowsInAHiddenCollection(t *testing.T) {
	r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
	r.push(strings.Replace(undoShop(2, `local new = state.map("new")`, ""), "v) rows:set(key, v)",
		"v) rows:set(key, v) new:set(key, v)", 1))
	s := undoOf(r.call("put", "y", 2))
	r.rollBack()
	r.wantRefused(s, "--keep new")
	s.Keep = []string{"new"}
	run := r.begin(s)
	if p, err := run.finish(false); err != nil || p.Restored != 1 || !run.HasCollection("new") {
		t.Errorf("got %+v, %v, want the row y", p, err)
	}
}

func TestUndoNamesTheRowsThatHaveExpired(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv x 1", "expire kv x 1000")
	r.now += 2000
	index := r.succeed(scripting.Fire())
	r.wantOmitted(undoOf(index), fmt.Sprint("{kv 1 they have expired ", index, "}"))
}

func TestUndoPlanCountsTheTimersAndAnswersSince(t *testing.T) {
	r := newUndoRig(t, `local holds, mail = state.map("holds"), service("mail")
		return { name = "seats", version = 1,
		  commands = {
		    hold = function(seat, ms) holds:set(seat, 1) timer.at(ctx.time() + ms, "lapse", seat) end,
		    send = function() mail:call({}, "sent") end,
		    withdraw = function() holds:remove { all = true } end,
		  },
		  internal = {
		    lapse = function(seat) if not holds:get(seat) then fail("gone") end holds:delete(seat) end,
		    sent = function(_) end,
		  } }`, scripting.NewestLanguage)
	fire := func() {
		r.now += 1000
		r.call("@fire")
	}
	r.call("hold", "before", 1000)
	r.call("hold", "since", 2000)
	r.call("hold", "pending", 9000)
	id := fmt.Sprintf("mail:%d-1", r.call("send"))
	fire()
	wrong := r.call("withdraw")
	fire()
	r.succeed(scripting.EncodeAnswer(id, 200, nil))
	if p := r.mustUndo(undoOf(wrong), false); p.TimersSince != 1 || p.AnswersSince != 1 {
		t.Errorf("got %d timers and %d answers, want 1 of each", p.TimersSince, p.AnswersSince)
	}
}
