//go:build !quick

package state_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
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
  run = function(i) %s end, remove = function() rows:remove{all = true} end } }`, options, body)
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
	s := field[*state.Space](m, "state", "Space")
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
	if got := state.PairsInTails(field[*state.Space](m, "state", "Effects", "space")); got != 1000 {
		t.Errorf("got %d events in the tail, want 1000", got)
	}
}

func TestRemovalFromAQueueUsesTallies(t *testing.T) {
	m := startRows(t, "{}", `rows:set(i, "job") if i % 3 == 0 then rows:delete(i / 3) end`)
	m.apply(3000, "run", number)
	s := field[*state.Space](m, "state", "Space")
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
	for _, l := range state.LayoutsOf(field[*state.Space](m, "state", "Space"), 0) {
		if l.Slots < 5000 || l.Entries > 0 || l.Ties > l.Slots/5 {
			t.Errorf("order %q: got %d entries and %d ties in %d slots, want none and at most a fifth",
				l.By, l.Entries, l.Ties, l.Slots)
		}
	}
}

// TestStoredStringsAreCheckedByTheirHeads covers the check of each row of a restored snapshot.
func TestStoredStringsAreCheckedByTheirHeads(t *testing.T) {
	m := start(t, scripting.Default())
	sizes := []int{10, 100, 1000} // one for each form of the head
	m.apply(len(sizes), "put", func(i int) []any {
		return []any{fmt.Sprint("key", i), strings.Repeat("v", sizes[i])}
	})
	m.apply(1, "put", func(int) []any { return []any{"list", []any{"a string"}} })
	unusual := map[string]any{strings.Repeat("k", 32): "a string"}
	m.apply(1, "put", func(int) []any { return []any{"map", unusual} })
	rows := field[*state.Space](m, "state", "Space").Live().Page(nil, 0, "", "", 10)
	if len(rows) != len(sizes)+2 {
		t.Fatalf("got %d rows, want %d", len(rows), len(sizes)+2)
	}
	for i, row := range rows {
		if got, want := isCheckedByHead([]byte(row.Val)), i <= len(sizes); got != want {
			t.Errorf("%q is checked by its head: got %v, want %v", row.Key, got, want)
		}
	}
}

// isCheckedByHead reports whether Check accepts a value without slicing its last string. The two
// paths differ in neither results nor allocations, so it passes a slice whose capacity is less than
// its length, on which the general path panics.
func isCheckedByHead(val []byte) (ok bool) {
	defer func() { _ = recover() }()
	(*[3]int)(unsafe.Pointer(&val))[2] = len(val) - 1
	return value.Check(val) == nil
}

func TestTextReadsTheStringsOfRowsAndResults(t *testing.T) {
	m := startRows(t, "{}", `rows:set(i, { id = "order-" .. i, note = ("n"):rep(85 * i) })`)
	m.apply(4, "run", number) // the longest note has 255 bytes
	var rows []byte
	for _, row := range field[*state.Space](m, "state", "Space").Live().Page(nil, 0, "", "", 10) {
		rows = append(rows, row.Val...)
	}
	wantTexts(t, "rows", rows, 4*4)

	kv := start(t, scripting.Default())
	list := []any{"a", strings.Repeat("b", 100)}
	kv.apply(1, "put", func(int) []any { return []any{"key", list} })
	request, err := scripting.EncodeCall("get", "key")
	if err != nil {
		t.Fatal(err)
	}
	wantTexts(t, "request", request, 2)
	wantTexts(t, "result", kv.Query(request).Value, 2)
}

// wantTexts checks that Text reads a number of strings from src, and leaves none to Next.
func wantTexts(t *testing.T, name string, src []byte, want int) {
	t.Helper()
	got := 0
	for r := value.NewReader(src); r.More(); {
		_, ok := r.Text()
		if ok {
			got++
			continue
		}
		token, err := r.Next()
		if err != nil || token.Kind == value.String {
			t.Fatalf("%s: Next got %q, %v, want no string", name, token.Bytes, err)
		}
	}
	if got != want {
		t.Errorf("%s: Text got %d strings, want %d", name, got, want)
	}
}
