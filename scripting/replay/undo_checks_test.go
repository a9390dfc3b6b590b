package replay

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

// undoGuard is the guard in the model.
type undoGuard struct {
	since    int // the number of acts before it
	deadline int64
}

func (g undoGuard) isOn(now int64) bool { return now <= g.deadline }

// undoWrite is a row of a step.
type undoWrite struct {
	undoKey
	undoCell
	deletes bool
}

// step runs a command of an undo in the model and on the node, and checks each row that it writes.
func (w *undoWorld) step(s Selection, data []byte) core.Result {
	w.next()
	decoded, err := value.ToAny(data)
	w.check(err)
	args := decoded.([]any)
	if args[1] == "guard" {
		w.note("%d at %d: guard", w.last()+1, w.now)
		w.guard = undoGuard{len(w.acts), w.now + 60_000}
		return w.apply(data)
	}
	all := w.decodeRows(args[5].([]any))
	rows := w.untouched(all)
	a, succeeds := w.restore(rows)
	succeeds = succeeds && w.guard.isOn(w.now) && (len(rows) == len(all) || args[4] == true)
	w.note("%d at %d: restore %v of %v: %v", w.last()+1, w.now, rows, all, succeeds)
	w.guard = undoGuard{}
	if succeeds {
		w.checkStep(s, a, rows)
		a.undoes = s
		w.add(a, w.last()+1, "@undo", w.user)
	}
	result := w.apply(data)
	if succeeds != (result.Failure == nil) {
		w.t.Fatalf("entry %d: got %v, want that it succeeds: %v", w.last(), result.Failure, succeeds)
	}
	return result
}

func (w *undoWorld) decodeRows(fields []any) (rows []undoWrite) {
	text := func(key any) (s string) {
		if key != "" {
			s, _, _ = state.SplitKey(key.(string))
		}
		return s
	}
	for f := range slices.Chunk(fields, 5) {
		r := undoWrite{undoKey: undoKey{f[0].(string), text(f[1]), text(f[2])}, deletes: f[3] == ""}
		encoded, err := govalue.Append(nil, f[4])
		w.check(err)
		r.expires, err = govalue.Decode[int64](encoded)
		w.check(err)
		if stored := []byte(f[3].(string)); !r.deletes {
			if r.n, err = govalue.Decode[int64](stored); err != nil {
				row, err := govalue.Decode[map[string]int64](stored)
				w.check(err)
				r.n = row["n"]
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// untouched returns the rows that the guard lets pass.
func (w *undoWorld) untouched(all []undoWrite) []undoWrite {
	touched := map[undoKey]bool{}
	for _, r := range all {
		for _, a := range w.acts[w.guard.since:] {
			if a.blocks(r.undoKey, r.deletes) {
				touched[r.undoKey] = true
				w.seen["touched under the guard"]++
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(r undoWrite) bool {
		return touched[r.undoKey] || r.name == "items" && touched[r.ownerKey()]
	})
}

func (w *undoWorld) restore(rows []undoWrite) (a *undoAct, succeeds bool) {
	a, succeeds = newUndoAct(w.state), true
	for _, r := range rows {
		_, hasOwner := a.after[r.ownerKey()]
		a.listed[r.undoKey] = true
		switch {
		case r.name == "items" && !hasOwner:
			succeeds = succeeds && r.deletes
		case r.deletes:
			a.delete(r.undoKey)
		default:
			a.set(r.undoKey, r.undoCell)
		}
	}
	return a, succeeds && !slices.ContainsFunc(rows, func(r undoWrite) bool {
		return a.after.clashes(r.undoKey, r.undoCell)
	})
}

func (w *undoWorld) isOver(c undoCell) bool { return c.expires != 0 && c.expires <= w.now }

// checkStep demands that a step gives rows only their earlier contents, and overwrites nothing.
func (w *undoWorld) checkStep(s Selection, a *undoAct, rows []undoWrite) {
	for _, r := range rows {
		f := w.fate(s, r.undoKey, r.deletes)
		isExpired := w.isOver(f.want) || r.name == "items" && a.after[r.ownerKey()] == undoCell{} &&
			w.isOver(w.fate(s, r.ownerKey(), false).want)
		if !f.isTarget || f.isBlocked || r.undoCell != f.want && !(r.deletes && isExpired) {
			w.t.Fatalf("the step writes %v, whose fate is %+v", r, f)
		}
		for name, isMet := range map[string]bool{
			"expired": r.undoCell != f.want, "inner row": r.owner != "",
			"undo of an undo": s.Command == "@undo", "cancelled write": f.isFreed,
			"row of " + w.acts[w.first(s, r.undoKey)].function: true,
		} {
			if isMet {
				w.seen[name]++
			}
		}
	}
	for _, state := range []undoState{a.before, a.after} {
		for k := range state {
			if isKeptBy(s, k) && a.before[k] != a.after[k] {
				w.t.Fatalf("the step changes %v, which is kept", k)
			}
		}
	}
}

// obstacle returns why an undo that began after so many acts may have left a row, or nothing.
func (w *undoWorld) obstacle(s Selection, k undoKey, since int) string {
	want := w.fate(s, k, false).want
	deletes := want == undoCell{} || want.expires != 0 // by the clock of the client
	if w.fate(s, k, deletes).isBlocked {
		return "skipped"
	}
	if k.name == "users" && deletes && slices.Contains(s.Keep, "items") {
		return "owns kept rows"
	}
	if owner := k.ownerKey(); k.name == "items" && want == (undoCell{}) && w.targets(s)[owner] &&
		w.fate(s, owner, false).want == (undoCell{}) && w.obstacle(s, owner, since) != "" {
		return "stays with its owner"
	}
	for _, a := range w.acts[max(0, since-1):] {
		if _, ok := a.after[k.ownerKey()]; k.name == "items" && !ok && want != (undoCell{}) &&
			(!w.targets(s)[k.ownerKey()] || w.obstacle(s, k.ownerKey(), since) != "" ||
				w.fate(s, k.ownerKey(), false).want == undoCell{}) {
			return "no owner"
		}
		if a.after.clashes(k, want) {
			return "clash"
		}
	}
	for other := range w.targets(s) {
		if (undoState{other: w.fate(s, other, false).want}).clashes(k, want) {
			return "clash"
		}
	}
	return ""
}

// checkStopped demands a reason for ErrChanged.
func (w *undoWorld) checkStopped(s Selection, since int) {
	w.seen["stopped"]++
	for k := range w.targets(s) {
		if w.obstacle(s, k, since) != "" {
			return
		}
	}
	w.t.Fatal("the undo has stopped, and no row has changed")
}

// checkDone demands that each row is restored or, with skips, counted as changed for a reason.
func (w *undoWorld) checkDone(s Selection, since int, skips bool, p Plan) {
	w.seen["done"]++
	w.checkPartial(s, p.Partial)
	left := 0
	for k := range w.targets(s) {
		f := w.fate(s, k, false)
		_, hasOwner := w.state[k.ownerKey()]
		isGone := k.name == "items" && (f.want == undoCell{} && f.left == w.state[k] && !hasOwner ||
			w.isOver(w.fate(s, k.ownerKey(), false).want))
		if f.isRestored || f.want == f.left || isGone {
			continue
		}
		reason := w.obstacle(s, k, since)
		if k.name == "items" && f.want == (undoCell{}) && w.state[k] == f.want {
			continue // a deletion without an owner leaves no trace
		}
		w.seen[reason]++
		if reason == "" || !skips {
			w.t.Fatalf("the undo has ended without %v, whose fate is %+v", k, f)
		}
		left++
	}
	if p.Left() > 0 || p.Changed < left {
		w.t.Fatalf("got %+v, want no row left and at least %d changed", p.Counts, left)
	}
}

// checkPartial compares the number of the calls that an undo has undone in part. The model does not
// follow what stays with an owner, so a call with inner rows may count or not.
func (w *undoWorld) checkPartial(s Selection, got int) {
	least, most := 0, 0
	for _, a := range w.acts {
		if !a.isIn(s) {
			continue
		}
		var goes, stays, isUnsure bool
		rows := maps.Clone(a.before)
		maps.Copy(rows, a.after)
		for k := range rows {
			switch f := w.fate(s, k, false); {
			case !a.changes(k):
			case isKeptBy(s, k):
				stays = true
			case k.name == "items", !f.isRestored && f.want == f.left:
				isUnsure = true
			default:
				goes, stays = goes || f.isRestored, stays || !f.isRestored
			}
		}
		if goes && stays {
			least++
			w.seen["partial call"]++
		}
		if goes && stays || isUnsure {
			most++
		}
	}
	if got < least || got > most {
		w.t.Fatalf("got %d calls that are undone in part, want %d to %d", got, least, most)
	}
}

// checkInvariant judges an undo that has ended, if nothing else has changed rows since its plan.
func (w *undoWorld) checkInvariant(s Selection, since int, planned, now Plan) {
	acts := w.acts[since:]
	if w.fields == "" || len(acts) == 0 || planned.Expired != now.Lapsed ||
		slices.ContainsFunc(acts, func(a *undoAct) bool { return !a.isStepOf(s) }) {
		return
	}
	held, holds := acts[0].before.holds(), w.state.holds()
	if (now.Invariant == "holds") != holds || held && !holds && !s.Force ||
		planned.Restored == 0 && planned.Breaks != (held && !holds) {
		w.t.Fatalf("got %q, breaks: %v; the invariant has held: %v, and holds: %v", now.Invariant,
			planned.Breaks, held, holds)
	}
	if planned.Breaks {
		w.seen["forced"]++
	}
}
