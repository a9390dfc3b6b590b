package session

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// as stamps an entry.
func as(user string, checked core.Index, note string, e core.Entry) core.Entry {
	s := access.Stamp{Content: access.OfSession, Checked: checked, User: user, Note: note}
	if e.Kind == core.EntryCommand {
		s.Content = access.OfCommand
	}
	e.Kind, e.Data = core.EntrySession, append(s.Append(nil), e.Data...)
	return e
}

func (w *writer) change(op access.Op, user string) core.Entry {
	return w.changeAt(0, op, user)
}

func (w *writer) changeAt(level core.FeatureLevel, op access.Op, user string) core.Entry {
	c := access.Change{Op: op, User: user, Grants: []access.Grant{{Role: access.Admin}}, Level: level}
	s := access.Stamp{Content: access.OfChange, User: access.NodeUser, Note: string(op)}
	return w.entry(core.EntrySession, append(s.Append(nil), access.Encode(c)...))
}

// usersLog returns entries with their results.
func usersLog() (entries []core.Entry, results []string) {
	w, done := &writer{}, show(core.Result{})
	annsKey := Header{Op: OpKeyed, Key: core.CommandKey{User: "ann", Key: "k"}}
	add := func(e core.Entry, want string) {
		entries, results = append(entries, e), append(results, want)
	}
	add(w.open(), "id1")
	add(w.change(access.AddUser, "ann"), done)
	add(w.change(access.AddUser, "bob"), done)
	add(w.plain("a"), "1")
	add(w.change(access.Enable, ""), done) // index 5
	add(w.plain("a"), core.CodeUnauthenticated)
	add(w.call(1, 1, 0, "a"), core.CodeUnauthenticated)
	add(as("", 3, "", w.plain("a")), access.CodeOutdated)
	add(as("ann", 5, "", w.call(1, 1, 0, "a")), "2")
	add(as("bob", 5, "", w.call(1, 1, 0, "a")), CodeExpired) // the session is ann's now
	add(as("bob", 5, "", w.in(Header{Op: OpClose, Session: 1}, "")), CodeExpired)
	add(as("ann", 5, "", w.keyed("k", "a")), "3")
	add(as("bob", 5, "", w.in(annsKey, "a")), "4") // it is bob's key
	add(as("ann", 5, "", w.keyed("k", "a")), "3")
	add(w.change(access.SetPassword, "ann"), done) // index 15
	add(as("ann", 5, "", w.call(1, 2, 0, "a")), access.CodeOutdated)
	add(as("ann", 15, "", w.call(1, 2, 0, "a")), "5") // the refusal was not recorded
	add(as("bob", 5, "", w.plain("a")), "6")
	add(as("bob", 5, "", as("ann", 15, "", w.plain("a"))), CodeHeader)
	add(as("ann", 15, "push", w.call(1, 3, 0, "f")), "refused")
	add(as("ann", 15, "push", w.call(1, 3, 0, "f")), "refused")
	add(w.change(access.Disable, ""), done)
	add(w.call(1, 4, 0, "a"), "8")
	return entries, results
}

// applyBothWays checks the results of a log, in one batch and with a restore after each entry.
func applyBothWays(t *testing.T, entries []core.Entry, want []string) *Machine {
	t.Helper()
	together, stepped := Wrap(&tape{}), Wrap(&tape{})
	if got := apply(t, together, entries...); !slices.Equal(got, want) {
		t.Errorf("in one batch:\n got %v\nwant %v", got, want)
	}
	for i, e := range entries {
		if got := apply(t, stepped, e); got[0] != want[i] {
			t.Errorf("entry %d after a restore: got %v, want %v", e.Index, got[0], want[i])
		}
		stepped = restored(t, stepped, &tape{})
	}
	if !bytes.Equal(body(t, together), body(t, stepped)) || together.Digest() != stepped.Digest() {
		t.Error("the state depends on batches or restores")
	}
	return stepped
}

func TestChangeOfAccessTakesEffectAtItsIndex(t *testing.T) {
	entries, want := usersLog()
	trail := applyBothWays(t, entries, want).Access().Trail
	if r := trail[4]; len(trail) != 6 || r.Index != 20 || r.User != "ann" || r.Failure != "refused" {
		t.Errorf("got the trail %v", trail)
	}
}

// ownersLog returns a log in which a name is given again, with its results at level 3 and before.
func ownersLog(level core.FeatureLevel) (entries []core.Entry, results []string) {
	w, done := &writer{}, show(core.Result{})
	add := func(e core.Entry, now, before string) {
		if level < core.FeatureLevel3 {
			now = before
		}
		entries, results = append(entries, e), append(results, now)
	}
	change := func(op access.Op, user string) { add(w.changeAt(level, op, user), done, done) }
	change(access.AddUser, "root")
	change(access.AddUser, "ann")
	add(w.open(), "id3", "id3")
	add(w.call(3, 1, 0, "a"), "1", "1")
	add(w.keyed("early", "a"), "2", "2") // in the name of ann, by anybody
	change(access.Enable, "")            // index 6
	add(as("ann", 6, "", w.call(3, 1, 0, "a")), CodeExpired, "1")
	add(as("ann", 6, "", w.open()), "id8", "id8")
	add(as("ann", 6, "", w.call(8, 1, 0, "a")), "3", "3")
	add(as("ann", 6, "", w.keyed("k", "a")), "4", "4")
	change(access.SetPassword, "ann")
	change(access.Enable, "") // index 12; it is on already
	add(as("ann", 12, "", w.call(8, 1, 0, "a")), "3", "3")
	add(as("ann", 12, "", w.keyed("k", "a")), "4", "4")
	add(as("ann", 12, "", w.keyed("pending", "a")), "5", "5")
	change(access.RemoveUser, "ann")
	change(access.AddUser, "ann") // index 17
	add(as("ann", 17, "", w.keyed("pending", "b")), "6", CodeKeyReused)
	add(as("ann", 17, "", w.call(8, 1, 0, "a")), CodeExpired, "3")
	add(as("ann", 17, "", w.in(Header{Op: OpClose, Session: 8}, "")), CodeExpired, done)
	add(as("ann", 17, "", w.keyed("early", "a")), "7", "2")
	add(as("ann", 17, "", w.keyed("k", "a")), "8", "4")
	w.index = 11 + KeyTime/1e9 // the first k expires, the second does not
	add(as("ann", 17, "", w.keyed("k", "a")), "8", "6")
	return entries, results
}

func TestSessionsAndKeysBelongToAUserNotToAName(t *testing.T) {
	entries, want := ownersLog(core.FeatureLevel3)
	applyBothWays(t, entries, want)
}

func TestLogBeforeLevel3ReplaysAsReleased(t *testing.T) {
	entries, want := ownersLog(0)
	if got := applyBothWays(t, entries, want).Digest(); got != 0xd61be31f0517fac0 {
		t.Errorf("got the digest %#x", got)
	}
}

func TestUsersAreInDigests(t *testing.T) {
	a, b := Wrap(&tape{}), Wrap(&tape{})
	apply(t, a, new(writer).change(access.AddUser, "ann"))
	apply(t, b, new(writer).change(access.AddUser, "bob"))
	if a.Digest() == b.Digest() || slices.Equal(a.Digests(nil), b.Digests(nil)) {
		t.Errorf("other users have the same digests %v", a.Digests(nil))
	}
}

func TestTruncatedUsersAreCorrupt(t *testing.T) {
	m := Wrap(&tape{})
	apply(t, m, new(writer).change(access.AddUser, "ann"))
	whole := body(t, m)
	for n := range bytes.LastIndexByte(whole, '}') + 1 {
		if err := Wrap(&tape{}).Restore(bytes.NewReader(whole[:n])); !errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("%d of %d bytes: got %v", n, len(whole), err)
		}
	}
}

// userTape also records the users of commands.
type userTape struct {
	tape
	users []string
}

func (m *userTape) ApplyAs(dst []core.Result, e []core.Entry, u []string) ([]core.Result, error) {
	m.users = append(m.users, u...)
	return m.Apply(dst, e)
}

func TestMachineGetsTheUserOfEachCommand(t *testing.T) {
	w, inner := &writer{}, &userTape{}
	m := Wrap(inner)
	apply(t, m, w.plain("a"), as("ann", 0, "", w.plain("a")), w.plain("a"))
	apply(t, m, as("bob", 0, "", w.plain("a")), w.plain("a"))
	if got, want := fmt.Sprintf("%q", inner.users), `["" "ann" "" "bob" ""]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEvaluationsPushOutOnlyThoseOfTheirUser(t *testing.T) {
	for level, want := range map[core.FeatureLevel]int{
		core.LevelEvalRecords - 1: 1103, core.LevelEvalRecords: 1002,
	} {
		w, m := &writer{}, Wrap(&tape{})
		m.SetLevel(level)
		record := func(user, note string) {
			s := access.Stamp{Content: access.OfNothing, User: user, Note: note}
			apply(t, m, w.entry(core.EntrySession, s.Append(nil)))
		}
		record("ann", "backup")
		record("bob", access.EvalNote+"1")
		for range 1100 {
			record("ann", access.EvalNote+"2")
		}
		record("ann", "backup")
		trail := m.Access().Trail
		if len(trail) != want || trail[0].Index != 1 || trail[1].User != "bob" ||
			trail[want-2].Index != 1102 || trail[2].Index != core.Index(1106-want) {
			t.Errorf("level %d: got %d records, want %d; the first are %v", level, len(trail), want,
				trail[:3])
		}
		if restored(t, m, &tape{}).Access().Digest() != m.Access().Digest() {
			t.Errorf("level %d: the digest differs after a restore", level)
		}
	}
}
