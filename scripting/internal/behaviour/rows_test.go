package behaviour

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const shelves = `
local shelves = state.map("shelves", {expires = true})
local books = state.map("books", {of = shelves, order = "value"})
local tags = state.map("tags", {of = shelves})
local function all(key)
  return shelves:has(key) and {books:of(key):keys{by = "value"}, tags:of(key):keys()} or nil
end
return { name = "shelves", version = 1,
  commands = {
    make = function(key, ms) shelves:set(key, true) shelves:expire(key, ctx.time() + ms) end,
    free = function(key) shelves:delete(key) end,
    move = function(a, b) return shelves:rename(a, b) end,
    put = function(key, k, v)
      if not shelves:has(key) then return end
      books:of(key):set(k, v)
      tags:of(key):set(v, k)
    end,
    take = function(key, k) if shelves:has(key) then books:of(key):delete(k) end end,
    fails = function(key, k)
      shelves:set(key, 1) books:of(key):set(k, 1) shelves:delete(key) fail("no", "no")
    end,
    all = all,
  },
  queries = { all = all },
}`

func shelvesSource() Source { return Source{Name: "shelves.lua", Text: []byte(shelves)} }

// shelf is what the model knows of a row.
type shelf struct {
	until       int64
	books, tags map[int64]int64
}

func (s *shelf) all() any {
	if s == nil {
		return nil
	}
	books, tags := []any{}, []any{}
	for v := range int64(20) {
		for k := range int64(20) {
			if got, ok := s.books[k]; ok && got == v {
				books = append(books, k)
			}
		}
		if _, ok := s.tags[v]; ok {
			tags = append(tags, v)
		}
	}
	return []any{books, tags}
}

// TestRowsWithinRowsEqualTheModel makes, moves, removes and forgets rows that own others. What they
// owned is freed in the end.
func TestRowsWithinRowsEqualTheModel(t *testing.T) {
	rng, model := rand.New(rand.NewPCG(9, 9)), map[int64]*shelf{}
	m, index, now := newMachine(t, shelvesSource()), int64(0), int64(1000)
	enter := func(name string, args ...any) core.Result {
		index++
		return apply(t, m, []core.Entry{timedEntry(index, now, encode(t, name, args...))})[0]
	}
	for i := range 4000 {
		now += int64(rng.IntN(2))
		for key, s := range model {
			if s.until <= now {
				delete(model, key)
			}
		}
		a, b, k, v := int64(rng.IntN(6)), int64(rng.IntN(6)), int64(rng.IntN(20)), int64(rng.IntN(20))
		switch rng.IntN(12) {
		case 0, 1:
			if model[a] == nil {
				model[a] = &shelf{books: map[int64]int64{}, tags: map[int64]int64{}}
			}
			model[a].until = now + 1 + k*10
			enter("make", a, 1+k*10)
		case 2:
			delete(model, a)
			enter("free", a)
		case 3:
			if s := model[a]; s != nil {
				delete(model, a)
				model[b] = s
			}
			enter("move", a, b)
		case 4:
			enter("fails", a, k)
		case 5:
			if s := model[a]; s != nil {
				delete(s.books, k)
			}
			enter("take", a, k)
		case 6:
			m = restoredFrom(t, m, shelvesSource())
		default:
			if s := model[a]; s != nil {
				s.books[k], s.tags[v] = v, k
			}
			enter("put", a, k, v)
		}
		if got, _ := DecodeValue(enter("all", b).Value); !reflect.DeepEqual(got, model[b].all()) {
			t.Fatalf("%d: a command sees %v, want %v", i, got, model[b].all())
		}
		got, _ := DecodeValue(m.Query(encode(t, "all", a)).Value)
		if !reflect.DeepEqual(got, model[a].all()) {
			t.Fatalf("%d: a query sees %v, want %v", i, got, model[a].all())
		}
	}
	now += 1000
	for range 50 {
		enter("all", 1)
	}
	for _, c := range m.Collections() {
		if c.Items > 0 {
			t.Errorf("%d items of %s are left", c.Items, c.Name)
		}
	}
}

// TestWhatARowOwnedIsFreedLittleByLittle in version 6 of the language, and is out of sight at once.
func TestWhatARowOwnedIsFreedLittleByLittle(t *testing.T) {
	m := machineIn(t, shelvesSource(), 6)
	call := func(index int64, name string, args ...any) {
		t.Helper()
		entry := timedEntry(index, 1, encode(t, name, args...))
		if r := apply(t, m, []core.Entry{entry})[0]; r.Failure != nil {
			t.Fatal(r.Failure)
		}
	}
	call(1, "make", 1, 1000)
	const books = 3 * rowsFreed
	for k := range int64(books) {
		call(2+k, "put", 1, k, 0)
	}
	call(books+2, "free", 1)
	call(books+3, "make", 1, 1000)
	for i, want := range []int{books - rowsFreed, books - 2*rowsFreed, 0, 0, 0} {
		if got := m.Collections()[1].Items; i < 2 && got != want || i == 4 && got != 0 {
			t.Errorf("%d entries later %d books are left, want %d", i+1, got, want)
		}
		if got, _ := DecodeValue(m.Query(encode(t, "all", 1)).Value); !reflect.DeepEqual(got,
			[]any{[]any{}, []any{}}) {
			t.Errorf("the new row shows %v", got)
		}
		call(books+4+int64(i), "all", 1)
	}
}

// TestNoScriptLosesRowsWithinRows: one that would is refused, unless they are gone.
func TestNoOldScriptLosesRowsWithinRows(t *testing.T) {
	m := machineIn(t, shelvesSource(), oldLanguage)
	index := int64(0)
	enter := func(data []byte) core.Result {
		index++
		return apply(t, m, []core.Entry{timedEntry(index, 1, data)})[0]
	}
	push := func(declarations string) string {
		t.Helper()
		running, _ := m.Running()
		src := Source{Name: "shelves.lua", Text: []byte(declarations + `
return {name = "shelves", version = 2, commands = {f = function() end}}`)}
		data, err := EncodePushIn(src, running.Hash, oldLanguage)
		if err != nil {
			t.Fatal(err)
		}
		if f := enter(data).Failure; f != nil {
			return f.Message
		}
		return ""
	}
	enter(encode(t, "make", 1, 1000))
	enter(encode(t, "put", 1, 2, 3))
	for declarations, want := range map[string]string{
		`state.map("shelves")`: "rows of 'shelves' have rows in 'books'",
		`state.map("books")`:   "'books' has rows already",
		`local s, o = state.map("shelves"), state.map("o")
state.map("books", {of = o}) state.map("tags", {of = s})`: "rows of 'shelves' have rows",
	} {
		if got := push(declarations); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", declarations, got, want)
		}
	}
	enter(encode(t, "free", 1))
	if got := push(`state.map("shelves")`); got != "" {
		t.Errorf("got %q, want none", got)
	}
	if restoredFrom(t, m, shelvesSource()).Version() != 2 {
		t.Error("another script was restored")
	}
}
