package state

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestIndexOfItemsEqualsItsTwin has branches, hints that tie, rows that gain and lose
// their entries, and views that sort by values which the rows no longer have.
func TestIndexOfItemsEqualsItsTwin(t *testing.T) {
	rng, o := rand.New(rand.NewPCG(5, 6)), Order{0, ByFields([]string{"f"}, false)}
	s, now := New([]string{"a", "b"}), newTwin()
	s.Reorder([][]string{{o.By}})
	write := func(to twin) {
		key := IntegerKey(nil, rng.Int64N(9000))
		field := strings.Repeat("x", rng.IntN(3)*rankRoom/2) + string(rune('a'+rng.IntN(3)))
		val, _ := value.FromAny(nil, map[string]any{
			"a": []any{1, 1, []any{}}[rng.IntN(3)], "f": field, "pad": make([]byte, rng.IntN(250)),
		})
		if rng.IntN(8) == 0 {
			val = nil
		}
		s.Set(0, key, val)
		to.set(0, string(key), string(val))
	}
	check := func(v *View, then twin) {
		t.Helper()
		checkOrder(t, v, o, ranked(then.pairs(0, "", "", 1<<30), o.By), rng)
	}
	for range 3 {
		v, then := s.View(), now.clone()
		for range 8000 {
			write(now)
		}
		mark, undone := s.Mark(), newTwin()
		for range 1000 {
			write(undone)
		}
		s.Rollback(mark)
		s.Commit()
		checkTrees(t, s)
		check(s.Live(), now)
		check(v, then)
		v.Release()
	}
	all := slices.Collect(s.collections[0].orders[0].order.all())
	if n := len(slices.DeleteFunc(all, isEntry)); n == 0 || n == len(now[0]) {
		t.Errorf("%d of %d rows have no entry, want some", n, len(now[0]))
	}

	v, then := s.View(), now.clone()
	s.DropOrders(nil)
	s.Commit()
	if len(s.dropped) == 0 {
		t.Error("one commit has freed the whole index")
	}
	for len(s.dropped) > 0 {
		for range 50 {
			write(now)
		}
		s.Commit()
	}
	check(v, then)
	v.Release()
	s.Cuts.Free(1 << 30)
	checkForgotten(t, s)
}

func TestRowsWhoseKeysAreSlowToComputeGetEntries(t *testing.T) {
	for name, row := range map[string]map[string]any{
		"a long row":       {"f": 1, "pad": make([]byte, maxShort)},
		"a long field":     {"f": strings.Repeat("x", rankRoom)},
		"zeros":            {"f": "\x00\x00"},
		"a table before f": {"a": []any{1}, "f": 1},
	} {
		val, err := value.FromAny(nil, row)
		if err != nil {
			t.Fatal(err)
		}
		s := New([]string{"a"})
		s.Reorder([][]string{{ByFields([]string{"f"}, false)}})
		s.Set(0, IntegerKey(nil, 1), val)
		if !isEntry(s.collections[0].orders[0].order.root.slots[0].cell()) {
			t.Errorf("%s: the index has the item, want an entry", name)
		}
	}
}
