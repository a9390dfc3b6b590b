package replay

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestCallAndItsUndoCancel(t *testing.T) {
	for _, c := range []struct {
		name, before, mistake, later, want string
	}{
		{"the same row", "set kv x 1", "set kv x 2", "set kv x 3", "{kv  x} {1 0}"},
		{"a row within a new owner", "delete kv x", "set users u 1", "set items u/i 1", ""},
		{"the deletion of the owner", "set users u 1,set items u/i 1", "delete items u/i",
			"delete users u", "{users  u} {1 0} {items u i} {1 0}"},
	} {
		for undos := 1; undos <= 3; undos++ { // of the later call, and then each of the one before
			t.Run(fmt.Sprint(c.name, " ", undos), func(t *testing.T) {
				r := newUndoRig(t, undoScript, scripting.NewestLanguage)
				r.ops(strings.Split(c.before, ",")...)
				s := undoOf(r.ops(c.mistake))
				r.ops(c.later)
				for range undos {
					r.mustUndo(undoOf(r.last()), false)
				}
				if _, err := r.begin(s).finish(false); errors.Is(err, ErrChanged) != (undos == 2) {
					t.Errorf("got %v, want a conflict only if the later call stands", err)
				} else if err == nil {
					r.wantRows(c.want)
				}
			})
		}
	}
}

func TestUndoCancelsNoWriteThatItHasNotTakenBack(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	s := undoOf(r.ops("set kv x 1", "set kv y 1"))
	later := Selection{From: r.last() + 1, Command: "a"}
	r.call("put", "x", 1) // a good write of an equal value
	later.To = r.ops("set kv x 2", "set kv y 2")
	r.mustUndo(later, false)
	if p := r.mustUndo(s, true); p.Counts != (Counts{Changed: 1, Restored: 1}) || p.Partial != 1 {
		t.Errorf("got %+v, want that x stays", p)
	}
	r.wantRows("{kv  x} {1 0}")
}

func TestUndoThatGoesOnAfterAnotherNamesItsLastSteps(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	s := undoOf(r.ops("set kv x 1", "set kv y 1"))
	later := undoOf(r.ops("set kv x 2"))
	first := r.mustUndo(s, true).First
	r.mustUndo(later, false)
	if p := r.mustUndo(s, false); p.First != first || p.Resumed != r.last() || p.Restored != 2 {
		t.Errorf("got %+v, want steps in the entries %d and %d", p, first, r.last())
	}
}

func TestLaterWritesCostAnUndoNoMemory(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	s := undoOf(r.ops("set users u 1", "set items u/i 1", "set kv x 1"))
	size := func() (n int) {
		for i := range 50 {
			r.ops(fmt.Sprint("set kv x ", i), "delete users u", "set users u 2", "set items u/i 2",
				fmt.Sprint("set kv y", r.last(), " 1"))
		}
		for _, tr := range r.begin(s).trails {
			n += 1 + len(tr.departures)
		}
		return n
	}
	if first, second := size(), size(); first != second {
		t.Errorf("the trails grow from %d to %d", first, second)
	}
}

func TestSelectionIsReadFromItsName(t *testing.T) {
	for _, s := range []Selection{undoOf(7), {From: 1, To: 9, Command: "PUT /a b", User: "a --by b"}} {
		if got := selectionOf(s.String()); fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", s) {
			t.Errorf("got %#v, want %#v", got, s)
		}
	}
	if got := selectionOf("7-x"); got.To != 0 {
		t.Errorf("got %#v, want no selection", got)
	}
}

// undoBank has an invariant that takes more steps than a call may.
const undoBank = `local accounts = state.map("accounts")
return { name = "bank", version = 1, limits = { steps = 10000 },
  commands = {
    open = function(lo) for i = lo, lo + 99 do accounts:set(i, 0) end end,
    move = function(from, to, n) accounts:add(from, -n) accounts:add(to, n) end,
    mint = function(to) accounts:add(to, 1) end,
  },
  invariant = function()
    local sum = 0
    for _, n in accounts:pairs() do sum = sum + n end
    assert(sum == 0, "the sum is " .. sum)
  end,
}`

func TestUndoMakesNoMoney(t *testing.T) {
	// The later transfer comes before the plan, or before the nth command of the undo.
	for _, isInSteps := range []bool{false, true} {
		for moment := range map[bool]int{false: 3, true: 5}[isInSteps] {
			t.Run(fmt.Sprint(isInSteps, moment), func(t *testing.T) {
				r := newUndoRig(t, undoBank, scripting.NewestLanguage)
				for i := range 30 {
					r.call("open", 100*i)
				}
				s, commands := undoOf(r.call("move", 1, 2, 5)), 0
				write := func(bool) bool {
					if commands++; commands-1 == moment {
						r.call("move", 2, 3, 1)
					}
					return true
				}
				write(false)
				run := r.begin(s)
				run.pause = write
				if isInSteps {
					run.entryRows, run.stepRows = 1, 1
				}
				p, err := run.finish(true)
				if !errors.Is(err, ErrInvariant) || p.Partial != 1 ||
					(p.Restored > 0) != (isInSteps && moment > 1) ||
					!strings.Contains(p.Invariant, "the sum is 5") {
					t.Errorf("got %+v, %v, want a refusal", p, err)
				}
				s.Force = true
				if p := r.mustUndo(s, true); p.Restored != 1 {
					t.Errorf("with force: got %+v", p)
				}
			})
		}
	}
}

func TestInterruptedUndoKeepsTheInvariantOfItsBeginning(t *testing.T) {
	r := newUndoRig(t, undoBank, scripting.NewestLanguage)
	s := Selection{From: r.call("move", 1, 2, 5), To: r.call("move", 3, 4, 7)}
	run := r.begin(s)
	run.entryRows, run.stepRows = 1, 1
	run.pause = func(bool) bool { return run.Progress().Restored == 0 }
	_, err := run.finish(true)
	r.check(err)
	r.call("move", 2, 5, 1)
	if p, err := r.begin(s).finish(true); !errors.Is(err, ErrInvariant) || p.Restored != 1 {
		t.Errorf("got %+v, %v, want a refusal", p, err)
	}
}

func TestUndoGoesAheadIfTheInvariantFailsAlready(t *testing.T) {
	r := newUndoRig(t, undoBank, scripting.NewestLanguage)
	r.call("mint", 1)
	if p := r.mustUndo(undoOf(r.call("mint", 2)), false); p.Restored != 1 {
		t.Errorf("got %+v", p)
	}
}

// undoPhones has an invariant that depends on the balances, and not on the phones.
const undoPhones = `local accounts = state.map("accounts")
local function add(i, n) local a = accounts:get(i) a.sum = a.sum + n accounts:set(i, a) end
return { name = "bank", version = 1,
  commands = {
    open = function(n) for i = 1, n do accounts:set(i, { sum = 0, phone = i }) end end,
    wipe = function(lo, hi)
      for i = lo, hi do accounts:set(i, { sum = accounts:get(i).sum }) end
    end,
    move = function(from, to, n) add(from, -n) add(to, n) end,
  },
  invariant = function()
    local sum = 0
    for _, a in accounts:pairs() do sum = sum + a.sum end
    assert(sum == 0, "the sum is " .. sum)
  end,
}`

// Before each command of the undo, a client writes one more of its rows.
func TestUndoEndsUnderSteadyWritesAndKeepsTheInvariant(t *testing.T) {
	const rows = 400
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newUndoRig(t, undoPhones, scripting.NewestLanguage)
		r.call("open", rows+3)
		cut := 1 + random.IntN(rows-1)
		s := Selection{From: r.call("wipe", 1, cut)}
		r.call("move", rows+1, rows+2, 5)
		s.To = r.call("wipe", cut+1, rows)
		run, commands := r.begin(s), 0
		if seed%4 >= 2 {
			run.entryRows, run.stepRows = 300, 300
		}
		splitAt := int(seed%2) * (1 + random.IntN(8)) // the command before which the transfer is split
		isSplit := false
		run.pause = func(bool) bool {
			if commands++; commands == splitAt {
				r.call("move", rows+2, rows+3, 1)
				isSplit = true
			}
			r.call("move", 1+random.IntN(rows), rows+3, 1)
			return true
		}
		p, err := run.finish(true)
		if err != nil && (!isSplit || !errors.Is(err, ErrInvariant)) ||
			err == nil && (p.Left() > 0 || p.Changed > commands+1) {
			t.Errorf("seed %d: got %+v, %v", seed, p.Counts, err)
		}
		if got := r.node.Tap().Invariant(); got != nil && (err == nil || seed%4 < 2) {
			t.Errorf("seed %d: the invariant %s", seed, got)
		}
	}
}
