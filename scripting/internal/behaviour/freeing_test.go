package behaviour

import (
	"bytes"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

const boards = `
local boards, clubs = state.map("boards", {expires = true}), state.map("clubs")
local scores = state.map("scores", {of = boards, order = "value"})
local members = state.map("members", {of = clubs})
local function fill(owner, rows, key, n)
  owner:set(key, true)
  local within = rows:of(key)
  for i = 1, n do within:set(i, i) end
end
local function replace(n) boards:delete("b") fill(boards, scores, "b", n) end
return { name = "boards", version = 1, commands = {
  replace = replace,
  rename = function(n) fill(boards, scores, "new", n) boards:rename("new", "b") end,
  expire = function(n) fill(boards, scores, "b", n) boards:expire("b", ctx.time() + 1) end,
  later = function(n) for i = 1, 5 do timer.at(ctx.time(), "replace", n) end end,
  both = function(n) clubs:delete("c") fill(clubs, members, "c", n / 2) replace(n / 2) end,
  empty = function(n) for i = 1, n do fill(boards, scores, "b", 0) boards:delete("b") end end,
  drop = function() boards:delete("b") end,
  fails = function() fail("no", "no") end,
} }`

// league is a machine of the script boards. Each entry is 10 ms after the one before.
type league struct {
	*Machine
	t     *testing.T
	index int64
}

func newLeague(t *testing.T, language uint32) *league {
	return &league{Machine: machineIn(t, Source{Name: "b.lua", Text: []byte(boards)}, language), t: t}
}

func (l *league) enter(data []byte, err error) {
	l.t.Helper()
	l.index++
	entry := timedEntry(l.index, 10*l.index, must(l.t, data, err))
	if f := apply(l.t, l.Machine, []core.Entry{entry})[0].Failure; f != nil && f.Code != "no" {
		l.t.Fatal(f)
	}
}

func (l *league) items() (n int) {
	for _, c := range l.Collections() {
		n += c.Items
	}
	return n
}

func TestFreeingKeepsUpWithWrites(t *testing.T) {
	const rows = 4000
	calls := batch.Batch{}
	for range 5 {
		item := batch.Item{Kind: batch.Command, Data: encode(t, "replace", rows)}
		calls.Items = append(calls.Items, item)
	}
	rounds := map[string][][]byte{
		"batch": {calls.Append(nil)}, "timers": {encode(t, "later", rows), Fire()},
	}
	for _, name := range []string{"replace", "rename", "expire", "both", "empty"} {
		rounds[name] = [][]byte{encode(t, name, rows)}
	}
	for name, round := range rounds {
		l := newLeague(t, 7)
		for i := range 6 {
			for _, data := range round {
				l.enter(data, nil)
			}
			if got := l.items(); got > rows+10 {
				t.Fatalf("%s: %d items after round %d, want at most %d", name, got, i, rows+10)
			}
		}
	}
}

func TestIdleMachineFreesRowsByFire(t *testing.T) {
	const rows = 3 * rowsFired
	for name, last := range map[string][]byte{"deleted": encode(t, "drop"), "expired": Fire()} {
		l, told := newLeague(t, 7), 0
		l.enter(EncodeCall(map[string]string{"deleted": "replace", "expired": "expire"}[name], rows))
		l.OnTimer(func() { told++ })
		l.enter(last, nil)
		if told != 1 {
			t.Errorf("%s: OnTimer has called %d times, want 1", name, told)
		}
		before := l.Digest()
		l.enter(EncodeCall("fails"))
		if l.Digest() != before {
			t.Errorf("%s: a command that failed has changed the state", name)
		}
		if err := l.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
			t.Fatal(err)
		}
		for had := l.items(); had > 0; had = l.items() {
			if due, ok := l.NextTimer(); !ok || due != 0 {
				t.Fatalf("%s: next timer is %d, %t with %d items left, want 0, true", name, due, ok, had)
			}
			l.enter(Fire(), nil)
			if got, want := had-l.items(), min(had, rowsFreed+rowsFired); got != want {
				t.Fatalf("%s: an entry has freed %d rows, want %d", name, got, want)
			}
		}
		if _, ok := l.NextTimer(); ok {
			t.Errorf("%s: a timer is due after all rows are freed", name)
		}
	}
}

func TestFreeingFollowsTheLanguage(t *testing.T) {
	l := newLeague(t, 6)
	running, _ := l.Running()
	l.enter(EncodeCall("replace", 3*rowsFired))
	l.enter(EncodeCall("drop"))
	check := func(when string, wantDue bool, wantFreed int) {
		t.Helper()
		had := l.items()
		_, isDue := l.NextTimer()
		l.enter(Fire(), nil)
		if isDue != wantDue || had-l.items() != wantFreed {
			t.Errorf("%s: due is %t and %d rows are freed, want %t and %d", when, isDue, had-l.items(),
				wantDue, wantFreed)
		}
	}
	check("in 6", false, rowsFreed)
	l.enter(EncodeUpgrade(running.Hash, 7))
	check("in 7", true, rowsFreed+rowsFired)
	l.enter(EncodeRollback(running.Hash))
	check("back in 6", false, rowsFreed)
}
