package state

import (
	"encoding/binary"
	"iter"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

// all are the items, by key.
func (t *tree) all() iter.Seq[cell] {
	return func(yield func(cell) bool) {
		c := cursor{t: t}
		for in := c.goTo(0); in && yield(c.item()); in = c.move(forwards) {
		}
	}
}

// valid checks the invariants of a tree.
func (t *tree) valid(tb testing.TB) {
	tb.Helper()
	var leaves []*node
	depth := 0
	key := func(at cell) string { return t.key(new([rankRoom]byte), at) }
	var check func(n *node, above int)
	check = func(n *node, above int) {
		if n.n == 0 || n.n > fan || above+int(n.height) != depth {
			tb.Fatalf("a node of height %d at depth %d has %d items", n.height, above, n.n)
		}
		for _, s := range n.items() {
			if rest, ok := strings.CutPrefix(key(s.cell()), n.common()); !ok || hintOf(rest) != s.hint() {
				tb.Fatalf("%q has the prefix %q and hint %x", key(s.cell()), n.common(), s.hint())
			}
		}
		if !n.isBranch() {
			leaves = append(leaves, n)
			return
		}
		b := n.branch()
		isKid := func(kid *node) bool { return kid != nil }
		if b.total != sum(b.sizes[:b.n]) || slices.ContainsFunc(b.kids[b.n:], isKid) {
			tb.Fatalf("a branch with %d kids has the sizes %d and says %d", b.n, b.sizes, b.total)
		}
		for i, kid := range b.kids[:b.n] {
			check(kid, above+1)
			if b.slots[i].cell() != kid.slots[0].cell() || b.sizes[i] != kid.size() {
				tb.Fatalf("kid %d has %d items from %x on, its branch says %d and %x",
					i, kid.size(), kid.slots[0], b.sizes[i], b.slots[i])
			}
			if rest := key(b.slots[i].cell())[b.shared:]; b.more[i] != moreOf(rest) {
				tb.Fatalf("the branch has %x for %q", b.more[i], rest)
			}
			if i > 0 && b.kids[i-1].len()+kid.len() <= fan/2 {
				tb.Fatalf("kids of %d and %d items", b.kids[i-1].n, kid.n)
			}
		}
	}
	if t.root != nil {
		depth = 1 + int(t.root.height)
		check(t.root, 1)
	}
	count, last := 0, ""
	for _, leaf := range leaves {
		for _, s := range leaf.items() {
			at := s.cell()
			if key := key(at); count > 0 && key <= last {
				tb.Fatalf("%q after %q", key, last)
			}
			count, last = count+1, key(at)
		}
	}
	if count != t.count() || depth > maxDepth {
		tb.Fatalf("%d items of %d, depth %d", count, t.count(), depth)
	}
}

// treed is a tree and its twin, of items by key.
type treed struct {
	tree
	twin map[string]cell
}

func newTreed() *treed { return &treed{tree{space: new(Space)}, map[string]cell{}} }

func (t *treed) item(key string) cell {
	at := t.space.lay(raw(key))
	t.twin[key] = at
	return at
}

// toggle adds an item of a key if it is not there, else it removes it.
func (t *treed) toggle(key string) {
	at, ok := t.twin[key]
	if !ok {
		t.set(t.item(key))
		return
	}
	t.delete(key, at*cell(len(t.twin)%2))
	t.space.slab.free(at)
	delete(t.twin, key)
}

// check compares it with the sorted keys of its twin: from each of these keys on, and back.
func (t *treed) check(tb testing.TB, from ...string) {
	tb.Helper()
	t.valid(tb)
	var want []string
	for key := range t.twin {
		want = append(want, key)
	}
	slices.Sort(want)
	for _, lo := range append(from, "", beyond) {
		i, found := slices.BinarySearch(want, lo)
		c := cursor{t: &t.tree}
		in := c.seek(lo, forwards)
		for _, key := range want[i:] {
			if !in || c.key() != key || c.item() != t.twin[key] {
				tb.Fatalf("from %q on: %q is not there, or another item", lo, key)
			}
			in = c.move(forwards)
		}
		if in || c.move(forwards) {
			tb.Fatalf("from %q on: %q is too much", lo, c.key())
		}
		if found {
			i++
		}
		in = c.seek(lo, backwards)
		for _, key := range slices.Backward(want[:i]) {
			if !in || c.key() != key || c.item() != t.twin[key] {
				tb.Fatalf("back from %q: %q is not there, or another item", lo, key)
			}
			in = c.move(backwards)
		}
		if in || c.move(backwards) {
			tb.Fatalf("back from %q: %q is too much", lo, c.key())
		}
	}
}

func orderedKey(n int) string { return string(IntegerKey(nil, int64(n))) }

// TestTreeEqualsItsTwin as it grows and shrinks, at random and from its ends.
func TestTreeEqualsItsTwin(t *testing.T) {
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 7))
		x, most := newTreed(), 200<<seed
		for wave := range 12 {
			grow := wave%2 == 0
			for i := range most {
				n := rng.IntN(most)
				switch wave % 6 {
				case 2:
					n = i // ascending
				case 3, 4:
					n = most - i // descending
				}
				if _, is := x.twin[orderedKey(n)]; is == grow && rng.IntN(8) > 0 {
					continue
				}
				x.toggle(orderedKey(n))
				if i%61 == 0 {
					x.valid(t)
				}
			}
			x.check(t, orderedKey(rng.IntN(most)), orderedKey(rng.IntN(most)), orderedKey(most))
		}
		for key := range x.twin {
			x.toggle(key)
		}
		x.check(t, orderedKey(1))
		if x.root != nil {
			t.Fatal("an empty tree has a node")
		}
	}
}

// TestTreeThatIsLoaded goes on as any other; and its nodes are full, as those of one that is filled
// by ascending keys.
func TestTreeThatIsLoaded(t *testing.T) {
	for _, n := range []int{0, 1, fan, fan + 1, fan * fan, fan*fan + 1, 3*fan*fan + 5} {
		loaded, filled := newTreed(), newTreed()
		for i := range n {
			loaded.load(loaded.item(orderedKey(2 * i)))
			filled.set(filled.item(orderedKey(2 * i)))
		}
		loaded.check(t, orderedKey(n), orderedKey(n+1))
		filled.check(t)
		for _, x := range []*treed{loaded, filled} {
			if got, want := x.leaves(), (n+fan-1)/fan; got != want {
				t.Errorf("%d items are in %d leaves, want %d", n, got, want)
			}
		}
		for i := range n {
			loaded.toggle(orderedKey(i))
		}
		loaded.check(t, orderedKey(n))
	}
}

// TestLeavesAreMostlyFull however the keys arrive.
func TestLeavesAreMostlyFull(t *testing.T) {
	const items = 40_000
	for name, keyOf := range map[string]func(n int) int{
		"at random":                 func(n int) int { return int(even(uint64(n)) >> 12) },
		"descending":                func(n int) int { return -n },
		"ascending at many places":  func(n int) int { return n%100*items + n },
		"descending at many places": func(n int) int { return n%100*items - n },
	} {
		x := newTreed()
		for n := range items {
			x.toggle(orderedKey(keyOf(n)))
		}
		x.check(t)
		if percent := 100 * items / fan / x.leaves(); percent < 80 {
			t.Errorf("%s: leaves are %d %% full, want at least 80", name, percent)
		}
	}
}

func TestLeafFillsItsSizeClassWithoutPointers(t *testing.T) {
	if got := unsafe.Sizeof(node{}); got != 768 {
		t.Errorf("got %d bytes, want 768", got)
	}
	var check func(reflect.Type)
	check = func(of reflect.Type) {
		switch kind := of.Kind(); {
		case kind == reflect.Struct:
			for field := range of.Fields() {
				check(field.Type)
			}
		case kind == reflect.Array:
			check(of.Elem())
		case kind > reflect.Uint64:
			t.Errorf("a leaf has a field of type %v", of)
		}
	}
	check(reflect.TypeFor[node]())
}

func (t *tree) leaves() (n int) {
	if t.root != nil {
		t.root.visit(func(at *node) {
			if !at.isBranch() {
				n++
			}
		})
	}
	return n
}

func FuzzTree(f *testing.F) {
	f.Add([]byte("\x00\x01\x02\x03\x00\x01"), uint16(0), uint8(3))
	f.Fuzz(func(t *testing.T, numbers []byte, load uint16, repeat uint8) {
		x := newTreed()
		for i := range load % (2 * fan * fan) {
			x.load(x.item(orderedKey(int(i) * 16)))
		}
		for i := 0; i+1 < len(numbers); i += 2 {
			n := int(binary.LittleEndian.Uint16(numbers[i:]))
			for k := range int(repeat) + 1 { // runs of neighbours come and go
				x.toggle(orderedKey(n + k))
			}
		}
		x.check(t, orderedKey(int(load)), strings.Repeat("\x01", int(repeat)%4))
	})
}

func BenchmarkTree(b *testing.B) {
	for name, at := range map[string]func(n int) int{
		"ascending": func(n int) int { return n },
		"random":    func(n int) int { return int(even(uint64(n)) >> 12) },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var t *tree
			s := new(Space)
			for i := 0; b.Loop(); i++ {
				if i%1_000_000 == 0 {
					s = new(Space)
					t = &tree{space: s}
				}
				t.set(s.lay(raw(orderedKey(at(i % 1_000_000)))))
			}
		})
	}
}
