package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// compactAll compacts until there is no work, or views prevent it.
func compactAll(s *Space) {
	for _, hasWork := s.Memory().Plan(false); hasWork; _, hasWork = s.Memory().Plan(false) {
		if !s.Memory().Compact(1000) && len(s.views) > 0 {
			return
		}
	}
}

// forceStep takes a step of a pass that begins whatever the gaps, and moves as much as it can.
func forceStep(s *Space, work int) {
	if s.compaction.phase == resting {
		s.survey(0)
		s.Memory().Compact(1 << 30)
		for class := range uint32(classes) {
			for _, i := range slices.Collect(s.withRoom(int(class))) {
				s.relink(i, true)
			}
			if i := s.sparse[class]; i != 0 {
				s.addShared(class, s.blocks[i-1].size, fullBlock)
			}
		}
	}
	s.Memory().Compact(work)
}

// overwriteFreeCells makes a use of a cell after it was freed show.
func overwriteFreeCells(s *Space) {
	for i, b := range s.blocks {
		for next := b.free; next != 0; {
			at := cell(i)<<(lengthBits+granuleBits) | cell(next-1)<<lengthBits
			next = *(*uint32)(s.at(at))
			clear(raw(s.text(at.withLen(s.sizeOf(at))))[4:])
		}
	}
}

// TestSpaceThatCompactsEqualsOneThatDoesNot has views, rollbacks, cuts, columns and all orders.
func TestSpaceThatCompactsEqualsOneThatDoesNot(t *testing.T) {
	vacated := 0
	for seed, keys := range []int{20, 20, 20, 60, 60, 150, 150, 400} {
		w := newCutTwins(t, uint64(seed), keys)
		a, b := w.both[0], w.both[1]
		if seed%3 == 0 {
			a.spread = 7 << 61 // most items are in index.others
		}
		unique := Order{ownedMap, cutOrders[ownedMap][2]}
		read := map[*View][2][]Pair{}
		for range 150 {
			w.step()
			for _, v := range w.views {
				if _, ok := read[v[0]]; !ok {
					page := func(v *View) []Pair { return v.Page(nil, stampedMap, "", "", keys) }
					read[v[0]] = [2][]Pair{page(v[0]), page(v[1])}
				}
			}
			if a.Mark() > 0 {
				continue
			}
			for range w.rng.IntN(12) {
				forceStep(a, 1+w.rng.IntN(20*keys))
			}
			overwriteFreeCells(a)
			vacated += a.compaction.vacated.cells
			w.equal("digest, size and fault", []any{a.Digest(), a.Size(cutOrders), a.Fault(unique)},
				[]any{b.Digest(), b.Size(cutOrders), b.Fault(unique)})
			w.compare([2]*View{a.Live(), b.Live()})
			for _, v := range w.views {
				w.compare(v)
				w.equal("what a view has read", read[v[0]][0], read[v[0]][1])
			}
			a.slab.valid(t)
			for c := range a.parts() {
				c.order.valid(t)
			}
		}
		for len(w.views) > 0 {
			w.release()
		}
		for _, s := range w.both {
			s.Cuts.Free(1 << 30)
			s.Cuts.Free(1 << 30)
			compactAll(s)
		}
		w.equal("cells in use", cellsOf(a), cellsOf(b))
		w.equal("bytes of the past", a.Memory().Past(), int64(0))
	}
	if vacated < 1000 {
		t.Errorf("only %d cells were moved beside views", vacated)
	}
}

// footprint returns the bytes of the blocks, trees and hash tables of a Space.
func footprint(s *Space) int64 {
	bytes := s.held
	for c := range s.parts() {
		bytes += int64(len(c.items.parts)) * partSize * cacheLine
		if c.order.root != nil {
			bytes += int64(c.order.leaves()) * leafBytes
		}
	}
	return bytes
}

func TestMemoryFollowsTheContents(t *testing.T) {
	orders := [][]string{{ByHash, ByFields([]string{"n"}, true), ByEach([]string{"l"}, 0, false)}}
	for _, c := range []struct {
		name         string
		orders       [][]string
		rows, length int
		later        int // the length of the rows that change; zero: they are deleted
		hasView      bool
	}{
		{name: "short rows", rows: 60_000},
		{name: "indexes", orders: orders, rows: 15_000, length: 10},
		{name: "entries, beside a view", orders: orders, rows: 8000, length: 300, hasView: true},
		{name: "longer rows", rows: 8000, length: 500, later: 600},
		{name: "shorter rows, beside a view", rows: 8000, length: 1000, later: 100, hasView: true},
		{name: "long rows", rows: 1000, length: 6500},
	} {
		s, rng := New([]string{"a"}), rand.New(rand.NewPCG(1, 2))
		s.Reorder(c.orders)
		set := func(i, length int) {
			val := value.AppendArray(value.AppendString(value.AppendMap(nil, 3), "l"), 1)
			val = value.AppendString(value.AppendNumber(val, float64(i%7)), "n")
			val = value.AppendString(value.AppendNumber(val, float64(-i)), "p")
			s.Set(0, IntegerKey(nil, int64(i)), value.AppendString(val, make([]byte, length)))
		}
		for i := range c.rows {
			set(i, c.length)
			s.Commit()
		}
		view := s.View()
		if !c.hasView {
			view.Release()
		}
		for i := range c.rows {
			if isChanged := rng.IntN(10) > 0; isChanged && c.later == 0 {
				s.Set(0, IntegerKey(nil, int64(i)), nil)
			} else if isChanged || c.hasView {
				set(i, map[bool]int{true: c.later, false: c.length}[isChanged])
			}
			s.Commit()
		}
		compactAll(s)
		view.Release()
		digest := s.Digest()
		compactAll(s)
		loaded := s.Live().Copy()
		loaded.Reorder(c.orders)
		if got, want := footprint(s), footprint(loaded); got > want+want/8+minGaps+fullBlock {
			t.Errorf("%s: got %d bytes, and %d after a restart", c.name, got, want)
		}
		if s.Digest() != digest || loaded.Digest() != digest {
			t.Errorf("%s: the digest has changed", c.name)
		}
		checkForgotten(t, s)
	}
}

func TestRowsWithPastVersionsAreMovedLater(t *testing.T) {
	s, key := New([]string{"a", "a" + ExpiresColumn}), func(i int) []byte {
		return IntegerKey(nil, int64(i))
	}
	const rows = 4000
	for i := range rows {
		s.Set(0, key(i), value.AppendString(nil, make([]byte, 1000)))
	}
	for i := range rows {
		if i%40 != 0 {
			s.Set(0, key(i), nil)
		}
	}
	s.Commit()
	view := s.View()
	for i := 0; i < rows; i += 40 {
		s.Set(1, key(i), value.AppendNumber(nil, 1))
	}
	s.Commit()
	compactAll(s)
	view.Release()
	compactAll(s)
	if held, inUse := s.Memory().Bytes(); held > inUse+minGaps {
		t.Errorf("%d bytes are held for %d", held, inUse)
	}
}

func TestSmallGapsAreClosedOnlyWhenMemoryIsShort(t *testing.T) {
	s := New([]string{"a"})
	const rows = 10_000
	for i := range int64(rows) {
		s.Set(0, IntegerKey(nil, i), value.AppendString(nil, make([]byte, 1000)))
	}
	for i := int64(0); i < rows; i += 25 {
		s.Set(0, IntegerKey(nil, i), nil)
	}
	s.Commit()
	if gaps, hasWork := s.Memory().Plan(false); gaps != 0 || hasWork {
		t.Errorf("got %d bytes to free, and %v, want none", gaps, hasWork)
	}
	before, _ := s.Memory().Bytes()
	gaps, _ := s.Memory().Plan(true)
	compactAll(s)
	if after, _ := s.Memory().Bytes(); gaps < rows*1000/40 || before-after < gaps {
		t.Errorf("%d bytes were freed, and %d announced", before-after, gaps)
	}
}

func TestClassesThatFewRowsHaveGetSmallBlocks(t *testing.T) {
	s := New([]string{"a"})
	key := func(length, i int) []byte { return StringKey(nil, fmt.Sprint(length, "-", i)) }
	for length := 100; length < 1000; length += 30 {
		n := 3 * fullBlock / length
		for i := range n {
			s.Set(0, key(length, i), value.AppendString(nil, strings.Repeat("x", length)))
		}
		for i := range n - 1 {
			s.Set(0, key(length, i), nil)
		}
	}
	s.Commit()
	compactAll(s)
	if held, _ := s.Memory().Bytes(); held > 40*firstBlock {
		t.Errorf("30 rows hold %d bytes", held)
	}
}

func TestIndexShrinksBetweenWrites(t *testing.T) {
	const most = 6000
	rng := rand.New(rand.NewPCG(1, 2))
	x := newIndexed(0, func(n uint64) uint64 { return fold(n^mixC, mixA) ^ fold(n, mixB) })
	for _, percent := range []int{100, 60, 90, 10, 100, 1, 0, 50} {
		for n := range uint64(most) {
			if (x.twin[n] != 0) != (rng.IntN(100) < percent) {
				x.toggle(n)
			}
			if x.x.spare() > 0 && n%2 == 0 {
				x.x.shrink()
			}
			if n%500 == 0 {
				x.check(t, most)
			}
		}
		for x.x.spare() > 0 {
			x.x.shrink()
		}
		x.check(t, most)
		if n := len(x.twin); x.parts() > n/3/partSize+2 || len(x.x.others) > n/10+10 {
			t.Errorf("%d items have %d parts and %d others", n, x.parts(), len(x.x.others))
		}
	}
}

func TestPackKeepsTheInvariantsOfDeepTrees(t *testing.T) {
	rng, s := rand.New(rand.NewPCG(3, 3)), New([]string{"a"})
	const rows = 5 * fan * fan
	for i := range int64(rows) {
		s.Set(0, IntegerKey(nil, i), value.AppendBool(nil, true))
	}
	tree := &s.collections[0].order
	for range 4 {
		for i := range int64(rows) {
			if rng.IntN(3) > 0 {
				s.Set(0, IntegerKey(nil, i), nil)
			}
		}
		s.Commit()
		view := s.View()
		want := view.Slice(nil, Order{}, 0, rows, false)
		for rank := 0; rank < tree.count(); tree.valid(t) {
			rank, _ = tree.pack(rank)
		}
		for _, v := range []*View{view, s.Live()} {
			if !slices.Equal(v.Slice(nil, Order{}, 0, rows, false), want) {
				t.Fatal("the rows have changed")
			}
		}
		if 100*len(want) < minFillPercent*fan*(tree.leaves()-1) {
			t.Errorf("%d rows have %d leaves", len(want), tree.leaves())
		}
		view.Release()
	}
}
