package state_test

import (
	"fmt"
	"reflect"
	"testing"
	"unsafe"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// These tests apply commands to a real machine, and then see in its Space which paths they have
// taken. So the paths need no counters.

// machine applies commands, and exposes the fields of a Machine.
type machine struct {
	*scripting.Machine
	t     *testing.T
	index core.Index
}

func start(t *testing.T, source scripting.Source) *machine {
	m, err := scripting.New(source, scripting.Config{Language: scripting.NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	return &machine{Machine: m, t: t}
}

// startRows starts a machine with the map rows, and the command run(i) with this body.
func startRows(t *testing.T, options, body string) *machine {
	text := fmt.Appendf(nil, `local rows = state.map("rows", %s)
return { name = "taken", version = 1, commands = {
  run = function(i) %s end, remove = function() rows:remove({}) end } }`, options, body)
	return start(t, scripting.Source{Name: "taken.lua", Text: text})
}

// apply applies a batch of n calls of a command.
func (m *machine) apply(n int, name string, args func(i int) []any) {
	m.t.Helper()
	batch := make([]core.Entry, n)
	for i := range batch {
		data, err := scripting.EncodeCall(name, args(i)...)
		if err != nil {
			m.t.Fatal(err)
		}
		m.index++
		batch[i] = core.Entry{Position: core.Position{Term: 1, Index: m.index}, Data: data}
	}
	results, err := m.Apply(nil, batch)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, r := range results {
		if r.Failure != nil {
			m.t.Fatal(r.Failure)
		}
	}
}

func number(i int) []any { return []any{i} }

// field returns a field of the Machine, by the names that lead to it.
func field[T any](m *machine, names ...string) T {
	v := reflect.ValueOf(m.Machine)
	for _, name := range names {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem().Interface().(T)
}

func TestPutsOverwriteTheRowsThatWarmHasFound(t *testing.T) {
	m := start(t, scripting.Default())
	s := field[*state.Space](m, "space")
	put := func(val string) func(int) []any {
		return func(i int) []any { return []any{fmt.Sprint("key", i), val} }
	}
	m.apply(1000, "put", put("before"))
	was := s.Live().Page(nil, 0, "", "", 1000)
	m.apply(state.MaxWarm, "put", put("after"))
	for i, now := range s.Live().Page(nil, 0, "", "", 1000) {
		if unsafe.StringData(now.Val) != unsafe.StringData(was[i].Val) {
			t.Errorf("the value of %q has moved", now.Key)
		}
	}
	located := 0
	for _, q := range field[[state.MaxWarm]state.Sought](m, "ahead", "sought") {
		if state.IsLocated(s, q) {
			located++
		}
	}
	if located < state.MaxWarm/2 { // Warm misses a few keys, depending on the seed of the hashes
		t.Errorf("Warm has found %d rows of %d", located, state.MaxWarm)
	}
}

func TestEventsAreInTheTail(t *testing.T) {
	m := startRows(t, "{}", `emit("first", i) emit("second", i)`)
	m.apply(500, "run", number)
	if got := state.PairsInTails(field[*state.Space](m, "effects", "space")); got != 1000 {
		t.Errorf("got %d events in the tail, want 1000", got)
	}
}

func TestRemovalFromAQueueUsesTallies(t *testing.T) {
	m := startRows(t, "{}", `rows:set(i, "job") if i % 3 == 0 then rows:delete(i / 3) end`)
	m.apply(3000, "run", number)
	s := field[*state.Space](m, "space")
	leaves := state.SpoilTallies(s, 0)
	m.apply(1, "remove", func(int) []any { return nil })
	if got := -s.SizeOf(0); got < leaves-2 { // the first and the last leaf have changed
		t.Errorf("got the tallies of %d leaves, want those of %d", got, leaves-2)
	}
}

func TestOrdersAreFoundByHintsAndHaveNoEntries(t *testing.T) {
	m := startRows(t, `{ indexes = { ref = { "ref", unique = true }, due = { "open", "due" } } }`,
		`rows:set("order-" .. i, { ref = "ref-" .. i * 7919 % 10007, open = i % 2 == 0, due = -i })`)
	m.apply(5000, "run", number)
	for _, l := range state.LayoutsOf(field[*state.Space](m, "space"), 0) {
		if l.Slots < 5000 || l.Entries > 0 || l.Ties > l.Slots/5 {
			t.Errorf("order %q: got %d entries and %d ties in %d slots, want none and at most a fifth",
				l.By, l.Entries, l.Ties, l.Slots)
		}
	}
}
