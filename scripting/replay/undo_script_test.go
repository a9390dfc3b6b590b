package replay

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// undoCap is a conversion of undoScript that loses data.
const undoCap = `convert = { kv = function(n) return math.min(n, 10) end },`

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

func TestUndoOfAPushFindsTheRowsThatLaterCallsHaveConverted(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv a 21", "set kv b 22", "set kv c 23")
	push := r.push(undoVersion(2, undoCap))
	call := r.ops("set kv a 9")
	r.ops("set kv new 30")
	r.ops("set kv new 31") // was never converted
	r.succeed(scripting.Fire())
	r.rollBack()
	run := r.begin(undoOf(push))
	p, err := run.finish(true)
	if _, before := run.Earlier("kv"); err != nil || before != push ||
		p.Counts != (Counts{Changed: 1, Restored: 2}) || p.Conflicts[0].Index != call {
		t.Errorf("got %+v, %v, earlier rows before %d; want a conflict in entry %d", p, err, before, call)
	}
	r.mustUndo(undoOf(call), false)
	r.mustUndo(undoOf(push), false)
	r.wantRows("{kv  a} {21 0} {kv  b} {22 0} {kv  c} {23 0} {kv  new} {31 0}")
}

func TestUndoTakesBackOnlyTheCallsWhileTheMigratedVersionRuns(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv a 1", "set kv b 1")
	push := r.push(undoVersion(2, `migrate = function() kv:set("a", 2) kv:set("b", 2) end,`))
	s := Selection{From: push, To: r.ops("set kv a 3")}
	r.wantOmitted(s, fmt.Sprint("{kv 1 the change of the script in entry ", push,
		" has migrated the rows of 'kv', and is not rolled back ", push, "}"))
	r.mustUndo(s, false)
	r.wantRows("{kv  a} {2 0} {kv  b} {2 0}")
	if p := r.mustUndo(s, false); p.Restored != 1 {
		t.Errorf("again: got %+v, want that the row counts as done", p)
	}
	r.rollBack()
	r.mustUndo(s, false)
	r.wantRows("{kv  a} {1 0} {kv  b} {1 0}")
}

func TestUndoRestoresInnerRowsThatMigrateHasDeleted(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set users u 11", "set items u/i 1")
	r.user = "ann"
	s := undoOf(r.push(undoVersion(2, `migrate = function() users:remove { all = true } end,`)))
	s.To, s.Command, s.User = r.rollBack(), "@push", "ann"
	if p := r.mustUndo(s, false); fmt.Sprint(p.Calls) != "[{@push ann 1}]" {
		t.Errorf("got the calls %v", p.Calls)
	}
	r.wantRows("{users  u} {11 0} {items u i} {1 0}")
}

func TestUndoOfRowsThatWereMovedToAHiddenCollection(t *testing.T) {
	r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
	r.call("put", "x", 1)
	second := undoShop(2, `local new = state.map("new")`,
		`migrate = function() new:set("x", rows:get("x")) rows:delete("x") end,
		rollback = function() new:set("x", 3) end,`)
	push := r.push(strings.Replace(second, "v) rows:set(key, v)", "v) new:set(key, v)", 1))
	call := r.call("put", "y", 2)
	back := r.rollBack()
	r.wantOmitted(undoOf(back), fmt.Sprint("{new 1 'new' is hidden, as the running script does not ",
		"declare it ", back, "}"))
	r.wantOmitted(undoOf(push), "{new 1 "+isNew+" 0}")
	s := Selection{From: push, To: call}
	if _, err := r.begin(s).plan(); !strings.Contains(fmt.Sprint(err), "--keep new") {
		t.Errorf("got %v, want a refusal", err)
	}
	s.Keep = []string{"new"}
	run := r.begin(s)
	if p, err := run.finish(false); err != nil || p.Restored != 1 || !run.HasCollection("new") {
		t.Errorf("got %+v, %v, want the row x", p, err)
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

func TestOnlyAWholeUndoReversesAMigration(t *testing.T) {
	const scales = "for k, n in rows:pairs() do rows:set(k, n * 100) end "
	for name, c := range map[string]struct {
		also, underNew, underOld string // code of migrate, and keys that are put under each version
		undoesCalls, want        bool
	}{
		"no other write":           {want: true},
		"new row after it":         {underOld: "c", want: true},
		"row changed after it":     {underOld: "b"},
		"new row in migrated form": {underNew: "c"},
		"that row is undone too":   {underNew: "c", undoesCalls: true, want: true},
		"migrate has set a timer":  {also: `timer.at(1e15, "put", "d", 1)`},
	} {
		r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
		r.call("put", "a", 1)
		r.call("put", "b", 2)
		push := undoOf(r.push(undoShop(2, "", "migrate = function() "+scales+c.also+" end,")))
		if c.underNew != "" {
			r.call("put", c.underNew, 300)
		}
		all := Selection{From: push.From, To: r.last()}
		r.rollBack()
		if c.underOld != "" {
			r.call("put", c.underOld, 201)
		}
		isReversed := func() bool {
			run := r.begin(all)
			_, err := run.plan()
			r.check(err)
			return run.HasReversedMigration()
		}
		before := isReversed()
		r.mustUndo(push, true)
		if c.undoesCalls {
			r.mustUndo(undoOf(all.To), false)
		}
		if after := isReversed(); before || after != c.want {
			t.Errorf("%s: got %t, and after the undo %t", name, before, after)
		}
	}
}
