package replay

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

var (
	undoFirst = flag.Uint64("undo.first", 1, "the first seed of TestUndoAgainstAModel")
	undoSeeds = flag.Uint64("undo.seeds", 100, "the number of its seeds")
)

// undoWorld sends random commands and undos to a node, a replica and the model.
type undoWorld struct {
	*undoRig
	undoModel
	rand  *rand.Rand
	seen  map[string]int // the cases that were met
	story []string

	replica *scripting.Machine
	applied core.Index // by the replica

	fields  string   // of each version of the script
	timer   []undoOp // of the timer that waits; nil: none
	guard   undoGuard
	earlier []Selection
}

func TestUndoAgainstAModel(t *testing.T) {
	seen := map[string]int{}
	for seed := *undoFirst; seed < *undoFirst+*undoSeeds && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runUndoSeed(t, seed, seen) })
	}
	t.Log(seen)
	for _, name := range []string{
		"done", "done in steps", "stopped", "interrupted", "repeated", "undo of an undo", "skipped",
		"clash", "expired", "inner row", "touched under the guard", "restored under the guard",
		"cancelled write", "partial call", "breaks the invariant", "forced", "migrated row",
	} {
		if seen[name] == 0 && *undoSeeds >= 100 {
			t.Errorf("no seed has met the case %q", name)
		}
	}
}

func runUndoSeed(t *testing.T, seed uint64, seen map[string]int) {
	w := &undoWorld{
		seen: seen, rand: rand.New(rand.NewPCG(seed, 1)),
		undoModel: undoModel{state: undoState{{name: "count"}: {}}},
	}
	w.fields = undoPick(w, "", undoInvariant)
	w.undoRig = newUndoRig(t, undoVersion(1, w.fields), scripting.NewestLanguage)
	w.replica = w.newMachine()
	defer func() {
		for i := 0; t.Failed() && i < len(w.story); i++ {
			t.Log(w.story[i])
		}
	}()
	w.write(12)
	for range 12 {
		w.write(w.rand.IntN(7))
		switch kind := w.rand.IntN(10); {
		case kind == 0 && w.timer == nil:
			w.deploy()
		case kind <= 2:
			w.unwind()
		default:
			w.undo(w.selection())
		}
	}
}

// unwind undoes the last entries one by one, the latest first. It may take an undo back, and repeat
// it.
func (w *undoWorld) unwind() {
	for _, a := range slices.Backward(w.acts[max(0, len(w.acts)-2-w.rand.IntN(4)):]) {
		s, before := undoOf(a.index), w.last()
		w.undo(s)
		if w.last() > before && w.rand.IntN(4) == 0 {
			w.undo(Selection{From: before + 1, To: w.last(), Command: "@undo"})
			w.undo(s)
		}
	}
}

// deploy pushes a version that converts the rows of kv, and rolls it back. No undo takes that back,
// and it counts as a later write of these rows.
func (w *undoWorld) deploy() {
	w.next()
	first, a := w.source, newUndoAct(w.state)
	for k, c := range w.state {
		if k.name == "kv" {
			a.set(k, c)
			w.seen["migrated row"]++
		}
	}
	w.add(a, w.last()+1, "", "")
	w.note("%d: push and rollback", w.last()+1)
	s := Selection{From: w.push(undoVersion(2, undoShift)), To: w.rollBack()}
	w.source = first
	if p, err := w.begin(s).plan(); err != nil || len(p.Collections) > 0 {
		w.t.Fatalf("got %+v, %v, want nothing to undo", p, err)
	}
}

func (w *undoWorld) note(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func undoPick[T any](w *undoWorld, from ...T) T { return from[w.rand.IntN(len(from))] }

// ops draws the operations of a call.
func (w *undoWorld) ops(names ...string) (ops []undoOp, encoded []any) {
	key := func() string { return fmt.Sprint(1 + w.rand.IntN(4)) }
	for range undoPick(w, 1, 1, 2, 3, 5) {
		op := undoOp{undoKey: undoKey{name: undoPick(w, names...), key: key()}}
		op.verb = undoPick(w, "set", "set", "set", "set", "set", "set", "set", "delete", "delete",
			"expire", "expire", "expire", "expire", "rename", "remove")
		op.n = int64(10*w.rand.IntN(5) + 1 + w.rand.IntN(2))
		switch op.name {
		case "count":
			op.key = ""
		case "items":
			for i := 0; i < 4 && w.state[op.ownerKey()] == (undoCell{}); i++ {
				op.owner = key()
			}
			if op.verb == "expire" {
				op.verb = undoPick(w, "set", "set", "fail")
			}
		}
		switch op.verb {
		case "expire":
			op.n = undoPick[int64](w, 0, 2000, 4000, 6000, 100_000)
		case "rename":
			op.n = int64(1 + w.rand.IntN(4))
		}
		ops, encoded = append(ops, op), append(encoded, []any{op.verb, op.name, op.owner, op.key, op.n})
	}
	return ops, encoded
}

// next begins an entry in the model.
func (w *undoWorld) next() {
	w.now += undoPick[int64](w, 0, 1, 100, 1000)
	if w.rand.IntN(60) == 0 {
		w.now += 61_000 // ends a guard
	}
	w.user = undoPick(w, "ann", "bo")
	w.pass(w.last()+1, w.now)
}

// model runs a call in the model.
func (w *undoWorld) model(function, user string, ops []undoOp) {
	a := newUndoAct(w.state)
	isFailed := slices.ContainsFunc(ops, func(op undoOp) bool { return !a.run(op, w.now) })
	w.note("%d at %d: %s by %s %v, fails: %v", w.last()+1, w.now, function, user, ops, isFailed)
	if !isFailed {
		w.add(a, w.last()+1, function, user)
	}
}

func (w *undoWorld) randomCall() []byte {
	function := undoPick(w, "a", "b")
	ops, encoded := w.ops("users", "users", "users", "items", "items", "items", "kv", "count")
	w.model(function, w.user, ops)
	return w.encoded(scripting.EncodeCall(function, encoded))
}

// write sends n random commands.
func (w *undoWorld) write(n int) {
	for range n {
		w.next()
		switch kind := w.rand.IntN(10); {
		case kind == 0 && w.timer == nil:
			ops, encoded := w.ops("kv", "count")
			w.timer = ops
			w.apply(w.encoded(scripting.EncodeCall("later", encoded)))
		case kind <= 1 && w.timer != nil:
			w.model("fired", "", w.timer)
			w.timer = nil
			w.apply(scripting.Fire())
		case kind == 2:
			op := undoOp{"set", undoKey{"kv", "", undoPick(w, "1", "2", "3")}, undoPick[int64](w, 1, 2)}
			w.model("put", w.user, []undoOp{op})
			w.apply(w.encoded(scripting.EncodeCall("put", op.key, op.n)))
		case kind == 3:
			w.batch()
		default:
			w.apply(w.randomCall())
		}
	}
}

// batch sends a batch, a transaction, or a transaction that is rolled back.
func (w *undoWorld) batch() {
	b, before := batch.Batch{IsTransaction: w.rand.IntN(3) > 0}, w.undoModel
	for range 2 + w.rand.IntN(2) {
		b.Items = append(b.Items, batch.Item{Kind: batch.Command, Data: w.randomCall()})
	}
	if b.IsTransaction && w.rand.IntN(3) == 0 {
		spin := batch.Item{Kind: batch.Command, Data: w.encoded(scripting.EncodeCall("spin"))}
		b.Items, w.undoModel = append(b.Items, spin), before
		w.note("  which is rolled back")
	}
	w.apply(b.Append(nil))
}

// apply sends a command that the model has run, and compares the states.
func (w *undoWorld) apply(data []byte) core.Result {
	result := w.send(data)
	var got []string
	for _, line := range w.query("all").([]any) {
		got = append(got, line.(string))
	}
	slices.Sort(got)
	if !slices.Equal(got, w.state.lines()) {
		w.t.Fatalf("entry %d, %v:\ngot  %v\nwant %v", w.last(), result.Failure, got, w.state.lines())
	}
	if w.rand.IntN(3) > 0 {
		return result
	}
	w.play(w.replica, w.applied, w.last())
	w.applied = w.last()
	if w.rand.IntN(3) == 0 {
		w.replica = w.restored(w.replica)
		if w.guard.isOn(w.now) {
			w.seen["restored under the guard"]++
		}
	}
	if got, want := w.replica.Digest(), w.node.Digest(); got != want {
		w.t.Fatalf("entry %d: the replica has %v, want %v", w.last(), w.replica.Digests(nil),
			w.node.Digests(nil))
	}
	return result
}

// selection draws new calls, an earlier selection, or the steps of earlier undos.
func (w *undoWorld) selection() Selection {
	s := Selection{To: w.last()}
	if len(w.acts) > 0 {
		s.To = w.acts[max(0, len(w.acts)-undoPick(w, 1, 1, 1, 2, 3, 5))].index
	}
	s.From = max(2, s.To-core.Index(min(undoPick(w, 0, 0, 1, 2, 4, 9), int(s.To))))
	switch w.rand.IntN(10) {
	case 0, 1:
		if len(w.earlier) > 0 {
			w.seen["repeated"]++
			return w.earlier[max(0, len(w.earlier)-1-w.rand.IntN(2))]
		}
	case 2:
		s.From, s.Command = max(14, s.To)-12, "@undo"
	case 3:
		s.Command = undoPick(w, "a", "b", "put", "fired")
	case 4:
		s.User = undoPick(w, "ann", "bo")
	case 5:
		s.Keep = []string{undoPick(w, "count", "users", "items", "kv")}
	}
	return s
}

// undo runs an undo among other writes, again if it is interrupted.
func (w *undoWorld) undo(s Selection) {
	skips := w.rand.IntN(3) > 0
	s.Force = w.rand.IntN(2) == 0
	w.earlier = append(w.earlier, s)
	w.now += undoPick[int64](w, 0, 0, 4000) // so that earlier contents expire
	for !w.attempt(s, skips) {
		w.seen["interrupted"]++
		w.write(w.rand.IntN(2))
	}
}

// attempt is one run of the client. It reports false after an interruption.
func (w *undoWorld) attempt(s Selection, skips bool) bool {
	c, since, isBusy := w.begin(s), len(w.acts), w.rand.IntN(3) > 0
	if w.rand.IntN(2) == 0 {
		c.entryRows, c.stepRows = 2, 1+w.rand.IntN(3)
	}
	c.send = func(data []byte) core.Result { return w.step(s, data) }
	c.pause = func(bool) bool {
		if isBusy {
			w.write(undoPick(w, 0, 0, 1, 2))
		}
		return w.rand.IntN(12) > 0
	}
	p, err := c.Plan((w.now + undoPick[int64](w, 0, 0, 0, -1e6, 1e6)) * 1e6) // the client's clock
	w.note("undo %s, keep %v, skips %v: %+v, %v", s, s.Keep, skips, p, err)
	if _, ok := errors.AsType[*RefusalError](err); ok && c.entryRows == 2 {
		w.seen["needs one entry"]++
		return true
	}
	w.check(err)
	isDone, err := c.carryOut(p, skips)
	w.note("  done: %v, %v: %+v", isDone, err, c.Progress())
	if c.played == w.last() && c.copy.Digest() != w.node.Digest() {
		w.t.Fatalf("the client has %v, want %v", c.copy.Digests(nil), w.node.Digests(nil))
	}
	switch {
	case errors.Is(err, ErrChanged):
		w.checkStopped(s, since)
	case errors.Is(err, ErrInvariant) && !s.Force && w.fields != "":
		w.seen["breaks the invariant"]++
	case isDone:
		w.checkInvariant(s, since, p, c.Progress())
		w.checkDone(s, since, skips, c.Progress())
		if p.Steps > 1 {
			w.seen["done in steps"]++
		}
	default:
		w.check(err)
	}
	return isDone || err != nil
}
