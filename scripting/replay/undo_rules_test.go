package replay

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func undoOf(index core.Index) Selection { return Selection{From: index, To: index} }

// ops calls the command a of undoScript. Each operation is "verb collection [owner/]key [number]".
func (r *undoRig) ops(list ...string) core.Index {
	r.t.Helper()
	var ops []any
	for _, op := range list {
		var verb, name, key string
		var n int
		_, _ = fmt.Sscan(op, &verb, &name, &key, &n) // the number is optional
		owner, inner, isInner := strings.Cut(key, "/")
		if !isInner {
			owner, inner = "", key
		}
		ops = append(ops, []any{verb, name, owner, inner, n})
	}
	return r.call("a", ops)
}

// wantRows compares the rows of undoScript, apart from count.
func (r *undoRig) wantRows(want string) {
	r.t.Helper()
	if got := fmt.Sprint(r.query("all").([]any)[1:]); got != "["+want+"]" {
		r.t.Errorf("got %s, want [%s]", got, want)
	}
}

func (r *undoRig) mustUndo(s Selection, skips bool) Plan {
	r.t.Helper()
	p, err := r.begin(s).finish(skips)
	r.check(err)
	return p
}

func TestUndoLeavesLaterWrites(t *testing.T) {
	for _, c := range []struct {
		name, before, mistake, later string
		reason, want                 string
	}{
		{"an equal value", "set kv x 1", "set kv x 2", "set kv x 2", "entry 4 has written it",
			"{kv  x} {2 0}"},
		{"the deletion of a missing row", "set kv x 1", "delete kv x", "delete kv x",
			"entry 4 has written it", ""},
		{"the removal of no expiry", "set kv x 1,expire kv x 5000", "set kv x 2", "expire kv x 0",
			"entry 4 has written it", "{kv  x} {2 0}"},
		{"a row within a new owner", "set kv x 1,delete kv x", "set users u 1", "set items u/i 1",
			"entry 4 has written a row within it", "{users  u} {1 0} {items u i} {1 0}"},
		{"another life of the owner", "set users u 1,set items u/i 1", "delete items u/i",
			"delete users u,set users u 1", `entry 4 has created or deleted users["u"]`,
			"{users  u} {1 0}"},
		{"a unique field", "set users u 11", "delete users u", "set users v 12",
			"the same fields in the unique index 'u'", "{users  v} {12 0}"},
	} {
		// The later write comes before the plan, before the guard, or after it.
		for _, moment := range []string{"plan", "guard", "restore"} {
			for _, skips := range []bool{false, true} {
				t.Run(fmt.Sprint(c.name, " before ", moment, " ", skips), func(t *testing.T) {
					r := newUndoRig(t, undoScript, scripting.NewestLanguage)
					r.ops(strings.Split(c.before, ",")...)
					s, index := undoOf(r.ops(strings.Split(c.mistake, ",")...)), core.Index(0)
					write := func(now string) bool {
						if now == moment && index == 0 {
							index = r.ops(strings.Split(c.later, ",")...)
						}
						return true
					}
					write("plan")
					run := r.begin(s)
					run.pause = func(isRestore bool) bool {
						return write(map[bool]string{false: "guard", true: "restore"}[isRestore])
					}
					p, err := run.finish(skips)
					reason := strings.ReplaceAll(c.reason, "entry 4", fmt.Sprint("entry ", index))
					if skips != (err == nil) || !skips && !errors.Is(err, ErrChanged) || p.Changed != 1 ||
						p.Restored != 0 || !strings.Contains(p.Conflicts[0].Reason, reason) {
						t.Errorf("got %+v, %v, want one conflict: %s", p, err, reason)
					}
					r.wantRows(c.want)
				})
			}
		}
	}
}

func TestUndoExchangesUniqueFields(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set users u 11", "set users v 21", "set items u/i 1")
	inner := r.ops("delete items u/i")
	swap := undoOf(r.ops("set users u 1", "set users v 11", "set users u 21"))

	inSteps := r.begin(swap)
	inSteps.entryRows, inSteps.stepRows = 1, 1
	if _, err := inSteps.plan(); !strings.Contains(fmt.Sprint(err), "cannot be restored in steps") {
		t.Errorf("in steps: got %v, want a refusal", err)
	}
	r.mustUndo(swap, false)
	r.mustUndo(undoOf(inner), false) // the first undo has not replaced the owner
	r.wantRows("{users  u} {11 0} {items u i} {1 0} {users  v} {21 0}")
}

func TestUndoDeletesNoOwnerOfKeptRows(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	s := undoOf(r.ops("set users u 1", "set items u/i 1", "set users v 1"))
	s.Keep = []string{"items"}
	if p := r.mustUndo(s, true); p.Counts != (Counts{Changed: 1, Restored: 1, Kept: 1}) {
		t.Errorf("got %+v", p)
	}
	r.wantRows("{users  u} {1 0} {items u i} {1 0}")
}

func TestUndoExpiresRowsByTheTimeOfTheLog(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv x 1", "expire kv x 1000", "set kv y 1", "expire kv y 9000")
	run := r.begin(undoOf(r.ops("set kv x 2", "delete kv y")))
	r.now += 2000
	p, err := run.Plan((r.now + 3_600_000) * 1e6) // the clock of the client is ahead
	r.check(err)
	_, err = run.carryOut(p, false)
	if now := run.Progress(); err != nil || now.Restored != 2 || now.Lapsed != 1 {
		t.Errorf("got %+v, %v, want 2 rows, of which 1 has lapsed", now, err)
	}
	r.wantRows(fmt.Sprintf("{kv  y} {1 %d}", r.now+7000))
}

func TestUndoKeepsTheRowsOfAnExpiredOwnerThatItSkips(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set users u 1", "expire users u 1000", "set items u/i 1")
	s := undoOf(r.ops("expire users u 0", "set items u/i 2"))
	r.now += 2000
	run := r.begin(s)
	run.pause = func(isRestore bool) bool { return !isRestore || r.ops("set users u 2") > 0 }
	_, err := run.finish(true)
	r.check(err)
	r.wantRows("{users  u} {2 0} {items u i} {1 0}")
}

func TestUndoLeavesASkippedNewOwnerItsRows(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set users u 10", "set items u/i 1")
	s := undoOf(r.ops("rename users u 7"))
	r.ops("set users 7 11") // so u cannot come back either
	if p := r.mustUndo(s, true); p.Counts != (Counts{Changed: 4}) {
		t.Errorf("got %+v, want that both owners and both inner rows are left out", p.Counts)
	}
	r.wantRows("{users  7} {11 0} {items 7 i} {1 0}")
}

func TestUndoCountsDeletionsOfCallsThatItUndoesInPart(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv a 1")
	s := undoOf(r.ops("rename kv a 7"))
	r.ops("set kv a 2")
	if p, err := r.begin(s).plan(); err != nil || p.Stranded != 1 {
		t.Errorf("got %+v, %v; want one stranded row", p, err)
	}
}

func TestRepeatedUndoCountsTheRowsThatWereWrittenAgain(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set kv a 1", "set kv b 1")
	s := undoOf(r.ops("delete kv a 0", "delete kv b 0"))
	r.mustUndo(s, false)
	again := r.ops("delete kv a 0")
	if p := r.mustUndo(s, false); p.Restored != 2 || p.Rewritten != 1 || p.RewrittenAt != again {
		t.Errorf("got %+v, want 1 of 2 rows written again in entry %d", p, again)
	}
}

func TestUndoLeavesTheLocksOfKV(t *testing.T) {
	r := newUndoRig(t, string(scripting.NewestKV().Text), scripting.NewestLanguage)
	r.call("put", "x", "old")
	s := Selection{From: r.call("lock", "l", "ann", 60_000), To: r.call("put", "x", "new")}
	if p := r.mustUndo(s, false); p.Counts != (Counts{Restored: 1, Kept: 2}) || len(p.Values) > 0 {
		t.Errorf("got %+v, want the row of kv, and that the lock and the token are kept", p)
	}
	want := fmt.Sprintf("map[key:x revision:%d value:old]", r.last()) // a revision does not go back
	if got := fmt.Sprint(r.query("entry", "x")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	r.mustUndo(undoOf(r.call("unlock", "l", "ann")), false)
	r.call("lock", "l", "bo", 60_000)
	if got := fmt.Sprint(r.query("holder", "l")); !strings.Contains(got, "bo token:1900000000000001") {
		t.Errorf("got %s, want bo with the second token", got)
	}
}

// undoShop returns a version of a script, with further declarations and fields.
func undoShop(version int, declarations, fields string) string {
	return fmt.Sprintf(`local rows, other, last = state.map("rows"), state.map("other"),
	  state.value("last", 0) %s
	return { name = "shop", version = %d, %s
	  commands = {
	    put = function(key, v) rows:set(key, v) end,
	    fill = function(lo, hi, n) for i = lo, hi do rows:set(i, string.rep("x", n)) end end,
	    clear = function() rows:remove { all = true } end,
	    order = function(key)
	      last:set(last:get() + 1) rows:set(key, 1) emit("ordered", key)
	      timer.at(ctx.time() + 1000, "clear")
	    end,
	    line = function(key) lines:of(key):set(1, 1) end,
	  },
	  queries = { len = function() return rows:len() end },
	}`, "local lines "+declarations, version, fields)
}

func TestUndoPlanSaysWhatGoesBackAndWhatStays(t *testing.T) {
	r := newUndoRig(t, undoShop(1, "", `invariant = function() assert(last:get() > 0, "none") end,`),
		scripting.NewestLanguage)
	r.user = "ann"
	s := undoOf(r.call("order", "tea"))
	s.Force = true
	run := r.begin(s)
	p, err := run.plan()
	got := fmt.Sprint(p.Calls, p.Values, p.Events, p.Timers, p.Steps, err)
	if want := "[{order ann 1}] [{last 1 0}] 1 1 1 <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if !strings.HasPrefix(p.Invariant, "fails: ") || run.copy.Digest() != r.node.Digest() {
		t.Errorf("got the invariant %q, want that it fails, and an equal state", p.Invariant)
	}
	run.pause = func(isRestore bool) bool { return !isRestore || r.call("order", "milk") > 0 }
	if _, err = run.carryOut(p, true); err != nil || run.HasRestored(p.Values[0]) {
		t.Errorf("got %v, want that the counter is skipped", err)
	}
}

func TestUndoRefusesRowsOfAnotherForm(t *testing.T) {
	const (
		wraps   = `function() for k, v in rows:pairs() do rows:set(k, { v }) end end`
		migrate = `{ name = "wrap", rollback = false, discards = { "rows" }, migrate = ` + wraps + ` }`
		another = `{ name = "o", rollback = false, migrate = function() other:len() end }`
		want    = "the migration 'wrap' has used 'rows' since"
	)
	for _, c := range []struct {
		name, mistake, migration, want string
	}{
		{"deleted and converted", "clear", undoWrap, want},
		{"created and converted", "order", undoWrap, want},
		{"created and migrated", "order", migrate, want},
		{"deleted, so that migrate finds none", "clear", migrate, want},
		{"a migration of another map", "clear", another, ""},
	} {
		for _, isAfterPlan := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, " ", isAfterPlan), func(t *testing.T) {
				r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
				r.call("put", "x", 1)
				s := undoOf(r.call(c.mistake, map[string][]any{"order": {"y"}}[c.mistake]...))
				change := func(bool) bool {
					if r.node.Version() == 1 {
						r.push(undoShop(2, "", undoListing(c.migration)))
						r.succeed(scripting.Fire())
					}
					return true
				}
				if !isAfterPlan {
					change(false)
				}
				run := r.begin(s)
				run.pause = change
				p, err := run.finish(true)
				refusal, _ := errors.AsType[*RefusalError](err)
				if c.want == "" && (err != nil || p.Restored != 1) || c.want != "" && (refusal == nil ||
					refusal.Collection != "rows" || !strings.Contains(refusal.Reason, c.want)) {
					t.Errorf("got %+v, %v, want %q", p.Counts, err, c.want)
				}
			})
		}
	}
}

func TestUndoSeesRowsWithinAMapThatOwnsSinceAPush(t *testing.T) {
	r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
	s := Selection{From: r.call("put", "x", 1), To: r.call("put", "y", 1)}
	r.push(undoShop(2, `= state.map("lines", { of = rows })`, ""))
	r.call("line", "x")
	if p := r.mustUndo(s, true); p.Counts != (Counts{Changed: 1, Restored: 1}) {
		t.Errorf("got %+v, want that x stays and y goes", p)
	}
}

func TestUndoRefusesOtherMachines(t *testing.T) {
	for _, c := range []struct {
		text     string
		language uint32
		call     []any
		want     string
	}{
		{string(scripting.Default().Text), scripting.OldestLanguage, []any{"put", "x", "1"}, "version 5"},
		{string(scripting.NewestRedis().Text), scripting.NewestLanguage, []any{"set", "x", "1"}, "redis"},
	} {
		r := newUndoRig(t, c.text, c.language)
		_, err := r.begin(undoOf(r.call(c.call[0].(string), c.call[1:]...))).plan()
		if _, ok := errors.AsType[*RefusalError](err); !ok || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want a refusal with %q", err, c.want)
		}
	}
}

func TestUndoKeepsToTheLimitsOfRoom(t *testing.T) {
	full := &core.Failure{Code: core.CodeMemoryFull, Message: "no room"}
	for code, limit := range map[string]func(*scripting.Machine){
		scripting.Full:      func(m *scripting.Machine) { m.SetMaxSize("m", 2000) },
		core.CodeMemoryFull: func(m *scripting.Machine) { m.SetBound(2000, full) },
	} {
		r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
		r.call("fill", 1, 10, 1000)
		run := r.begin(undoOf(r.call("clear")))
		limit(r.node)
		_, err := run.finish(false)
		if f, _ := errors.AsType[*core.Failure](err); f == nil || f.Code != code ||
			fmt.Sprint(r.query("len")) != "0" {
			t.Errorf("got %v and %v rows, want %s and none", err, r.query("len"), code)
		}
	}
}

func TestUndoPlanKnowsTheSizeLimit(t *testing.T) {
	r := newUndoRig(t, undoShop(1, "", ""), scripting.NewestLanguage)
	r.call("fill", 1, 10, 1000)
	run := r.begin(undoOf(r.call("clear")))
	run.copy.SetMaxSize("m", 2000)
	if _, err := run.plan(); !strings.Contains(fmt.Sprint(err), "its limit is 2000") {
		t.Errorf("got %v, want the limit", err)
	}
}

func TestUndoIsAtomicIfItFitsOneEntry(t *testing.T) {
	for _, c := range []struct{ rows, bytes, steps int }{
		{1, 4 << 20, 1}, {2, 4 << 20, 2}, {56, 100 << 10, 1}, {65, 100 << 10, 7},
		{100_000, 1, 1}, {100_001, 1, 21},
	} {
		r := newUndoRig(t, undoShop(1, "", "limits = { steps = 5e7, bytes = 2^28 },"),
			scripting.NewestLanguage)
		r.call("fill", 1, c.rows, c.bytes)
		want := r.node.Digest()
		mistake := r.call("clear")
		p := r.mustUndo(undoOf(mistake), false)
		if got := int(r.last()-mistake) / 2; got != c.steps || p.Restored != c.rows ||
			r.node.Digest() != want {
			t.Errorf("%+v: got %d steps, %+v, or another digest", c, got, p.Counts)
		}
	}
}

func TestUndoIsSeenByWatchersAndFollowers(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.ops("set users u 11", "set items u/i 1", "set users v 21")
	s := undoOf(r.ops("delete users u", "set users v 22", "set kv x 1"))
	all := r.encoded(scripting.EncodeCall("all"))
	tag := r.query(reserved.Follow, all, "").([]any)[0]
	var got []string
	r.node.Observe(func(_ *core.Entry, writes []scripting.Write) {
		for _, w := range writes {
			v, _ := scripting.DecodeValue(w.Value)
			got = append(got, fmt.Sprintf("%s %v %v %v", w.Collection, w.Owner, w.Key, v))
		}
	})
	r.mustUndo(s, false)
	for _, want := range []string{
		"kv <nil> x <nil>", "users <nil> v map[n:21 u:2]", "users <nil> u map[n:11 u:1]",
		"items u i map[n:1]",
	} {
		if len(got) != 4 || !strings.Contains(strings.Join(got, ";"), want) {
			t.Errorf("got %q, want 4 writes with %q", got, want)
		}
	}
	answer := r.query(reserved.Follow, all, tag)
	if !strings.Contains(fmt.Sprint(answer), "items u i") {
		t.Errorf("the followed query gives %q", answer)
	}
}
