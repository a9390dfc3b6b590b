package state

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// cutOrders are the orders of a queue, of a map with columns, and of a map within rows.
var cutOrders = [][]string{
	nil, {ByHash, ByFields([]string{"n"}, false)}, {ByValue}, nil,
	{ByHash, "n", ByFields([]string{"n"}, true), ByEach([]string{"l"}, 0, false)},
}

const stampedMap, ownedMap = 1, 4

// cutTwins are a Space that cuts ranges, and one that deletes their rows one by one.
type cutTwins struct {
	t     *testing.T
	rng   *rand.Rand
	both  [2]*Space
	views [][2]*View
	marks [][2]int
	keys  int
}

func newCutTwins(t *testing.T, seed uint64, keys int) *cutTwins {
	w := &cutTwins{t: t, rng: rand.New(rand.NewPCG(seed, 2)), keys: keys}
	for i := range w.both {
		w.both[i] = New([]string{"q", "a", "a" + ExpiresColumn, "a" + ChangedColumn, "in"})
		w.both[i].Reorder(cutOrders)
	}
	return w
}

func ownerOf(n int) string { return string(AppendRow(nil, fmt.Appendf(nil, "%012d", n))) }

func (w *cutTwins) key(number, n int) []byte {
	if number == ownedMap {
		return IntegerKey([]byte(ownerOf(n%2)), int64(n))
	}
	return IntegerKey(nil, int64(n))
}

func (w *cutTwins) write(number, rows int) {
	for n := w.rng.IntN(w.keys); rows > 0; n, rows = n+1, rows-1 {
		key, x := w.key(number, n), w.rng.IntN(4*w.keys)
		val, err := value.FromAny(nil, map[string]any{"n": x, "l": []any{x % 3, x % 5},
			"pad": make([]byte, x%4/3*maxShort)})
		if err != nil {
			w.t.Fatal(err)
		}
		for _, s := range w.both {
			if x%9 == 0 {
				deleteRow(s, number, key)
				continue
			}
			s.Set(number, key, val)
			if number == stampedMap {
				s.Set(number+1+x%2, key, value.AppendNumber(nil, float64(x)))
			}
		}
	}
}

func deleteRow(s *Space, number int, key []byte) {
	if number == stampedMap {
		s.Set(number+1, key, nil)
		s.Set(number+2, key, nil)
	}
	s.Set(number, key, nil)
}

func (w *cutTwins) cut(number int) {
	orders := append([]string{""}, cutOrders[number]...)
	r, live := Range{Order: Order{number, orders[w.rng.IntN(len(orders))]}}, w.both[1].Live()
	if number == ownedMap {
		r.Row = ownerOf(w.rng.IntN(2))
	}
	prefix := r.Row
	if isEach(r.By) {
		rank, _ := Rank(raw(prefix), value.Token{Kind: value.Number, Number: 1})
		prefix = string(rank)
	}
	lo, _ := live.Place(r.Order, prefix)
	hi, _ := live.Place(r.Order, prefix+beyond)
	r.Lo = lo + w.rng.IntN(hi-lo+1)*w.rng.IntN(2)/2
	r.Hi = hi - w.rng.IntN(hi-r.Lo+1)*w.rng.IntN(2)
	for _, p := range live.Slice(nil, r.Order, r.Lo, r.Hi-r.Lo, false) {
		deleteRow(w.both[1], number, raw(p.Key))
	}
	w.both[0].Cuts.Cut(r)
}

func (w *cutTwins) step() {
	number := []int{0, stampedMap, ownedMap}[w.rng.IntN(3)]
	a, b := w.both[0], w.both[1]
	switch n := w.rng.IntN(12); {
	case n < 4:
		w.write(number, 1+w.rng.IntN(w.keys)>>w.rng.IntN(4))
	case n < 7:
		w.cut(number)
	case n == 7:
		w.marks = append(w.marks, [2]int{a.Mark(), b.Mark()})
	case n == 8 && len(w.marks) > 0:
		mark := w.marks[0]
		a.Rollback(mark[0])
		b.Rollback(mark[1])
		w.marks = w.marks[1:1]
	case n == 9 && len(w.views) > 0:
		w.release()
	default:
		w.equal("writes", writtenRows(a), writtenRows(b))
		a.Commit()
		b.Commit()
		w.marks = nil
		if n == 10 && len(w.views) < 2 {
			w.views = append(w.views, [2]*View{a.View(), b.View()})
		}
	}
}

func (w *cutTwins) release() {
	w.compare(w.views[0])
	w.views[0][0].Release()
	w.views[0][1].Release()
	w.views = w.views[1:]
}

func writtenRows(s *Space) map[string]string {
	rows := map[string]string{}
	s.Written(func(collection, key, val string) {
		if collection != "a"+ExpiresColumn && collection != "a"+ChangedColumn {
			rows[collection+key] = val
		}
	})
	return rows
}

func (w *cutTwins) equal(what string, got, want any) {
	w.t.Helper()
	if !reflect.DeepEqual(got, want) {
		w.t.Fatalf("%s: got %.300s, want %.300s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (w *cutTwins) compare(views [2]*View) {
	w.t.Helper()
	for number, orders := range cutOrders {
		var seen [2][]any
		from := w.rng.IntN(w.keys)
		for i, v := range views {
			last, _ := v.Last(number)
			seen[i] = []any{v.Len(number), last, v.Page(nil, number, "", "", 1<<30)}
			for _, by := range orders {
				seen[i] = append(seen[i], v.Slice(nil, Order{number, by}, 0, 1<<30, false))
			}
			for n := from; n < from+20; n++ {
				sought := []Sought{{Number: number, Key: w.key(number, n)}}
				v.GetAll(sought)
				val, _ := v.Get(number, sought[0].Key)
				seen[i] = append(seen[i], val, sought[0].Val)
			}
		}
		w.equal(fmt.Sprint("collection ", number), seen[0], seen[1])
	}
}

func cellsOf(s *Space) (n int) {
	for _, b := range s.slab.blocks {
		n += int(b.used)
	}
	return n
}

func TestCutEqualsDeletingEachRow(t *testing.T) {
	for seed, keys := range []int{20, 20, 20, 20, 150, 150, 150, 400} {
		w := newCutTwins(t, uint64(seed), keys)
		a, b := w.both[0], w.both[1]
		unique := Order{ownedMap, cutOrders[ownedMap][2]}
		for step := range 150 {
			w.step()
			w.equal("digest, size and fault", []any{a.Digest(), a.Size(cutOrders), a.Fault(unique)},
				[]any{b.Digest(), b.Size(cutOrders), b.Fault(unique)})
			if step%5 == 0 {
				w.compare([2]*View{a.Live(), b.Live()})
				for _, c := range a.all() {
					c.order.valid(t)
				}
			}
		}
		for len(w.views) > 0 {
			w.release()
		}
		a.Cuts.Free(1 << 30)
		a.Cuts.Free(1 << 30)
		w.equal("unfreed", a.Cuts.Unfreed(), 0)
		b.Cuts.Free(1 << 30)
		w.equal("cells in use", cellsOf(a), cellsOf(b))
	}
}

func TestPruneKeepsTheInvariantsOfDeepTrees(t *testing.T) {
	rng, x := rand.New(rand.NewPCG(3, 3)), newTreed()
	for i := range 3 * fan * fan {
		x.load(x.item(orderedKey(i)))
	}
	for want := slices.Collect(x.all()); len(want) > 0; {
		lo := rng.IntN(len(want))
		hi := lo + 1 + rng.IntN(len(want)-lo)>>rng.IntN(8)
		var got []cell
		for _, leaf := range x.prune(lo, hi) {
			for _, s := range leaf.slots {
				got = append(got, s.cell())
			}
		}
		isRight := slices.Equal(got, want[lo:hi])
		if want = slices.Delete(want, lo, hi); !isRight || !slices.Equal(slices.Collect(x.all()), want) {
			t.Fatalf("ranks %d to %d: other items were removed", lo, hi)
		}
		x.valid(t)
	}
}

func TestJournalTakesWhatAWriteIsCharged(t *testing.T) {
	if got := unsafe.Sizeof(change{}) + unsafe.Sizeof(itemRef{}); got > 64 {
		t.Errorf("got %d bytes for a deletion, want at most 64", got)
	}
}

func TestStackKeepsItsElementsAcrossChunks(t *testing.T) {
	var s stack[int]
	for _, n := range []int{5, stackChunk, 3*stackChunk + 1, 2 * stackChunk, 2*stackChunk + 1, 7, 0} {
		for s.len() < n {
			s.push(s.len())
		}
		s.truncate(n)
		for i := range s.len() {
			if *s.at(i) != i || s.len() != n {
				t.Fatalf("element %d of %d is %d, want %[1]d of %[4]d", i, s.len(), *s.at(i), n)
			}
		}
	}
}
