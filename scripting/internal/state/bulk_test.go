package state

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

var bulkOrders = [][]string{{
	ByFields([]string{"a", "b"}, false), ByFields([]string{"a"}, true), ByField("b"), ByHash,
	ByEach([]string{"l", "a"}, 0, true),
}, {ByValue}}

// writeBulkRow writes a row with a time of expiry. The seed decides how long the common parts of
// its keys are, and whether it may be a fault of an index.
func writeBulkRow(all [2]*Space, seed uint64, rng *rand.Rand) {
	stem := strings.Repeat("x", []int{0, 15, 40, 200}[seed%4])
	field := func(dst []byte) []byte {
		switch n := rng.IntN(1 << (2 + seed)); {
		case n%50 == 0 && seed%3 == 0:
			return value.AppendArray(dst, 0)
		case n%3 == 0:
			return value.AppendNumber(dst, float64(n-9))
		default:
			return value.AppendString(dst, stem+strconv.Itoa(n)+"\x00"[:n%7/6])
		}
	}
	val := field(value.AppendString(value.AppendMap(nil, 3), "a"))
	val = field(value.AppendString(val, "b"))
	val = field(field(value.AppendArray(value.AppendString(val, "l"), 2)))
	var key []byte
	if seed%5 == 0 {
		key = []byte(ownerOf(rng.IntN(3)))
	}
	key = StringKey(key, strconv.Itoa(rng.IntN(5000))+"\x00\x00"[:rng.IntN(3)])
	expires := value.AppendNumber(nil, float64(rng.IntN(1000)))
	for _, s := range all {
		s.Set(0, key, val)
		s.Set(1, key, expires)
		s.Commit()
	}
}

func TestOrderBuiltAtOnceEqualsOneBuiltRowByRow(t *testing.T) {
	for seed := range uint64(24) {
		rng, names := rand.New(rand.NewPCG(seed, 1)), []string{"m", "m" + ExpiresColumn}
		got, want := New(names), New(names)
		want.Reorder(bulkOrders)
		for range seed * seed * 3 {
			writeBulkRow([2]*Space{got, want}, seed, rng)
		}
		for number, orders := range bulkOrders {
			for _, by := range orders {
				got.build(got.collections[number], by, 0)
			}
		}
		for range 2 {
			for number, orders := range bulkOrders {
				for _, by := range orders {
					o := Order{number, by}
					rows := func(s *Space) []Pair { return s.Live().Slice(nil, o, 0, 1<<30, false) }
					if !slices.Equal(rows(got), rows(want)) || !slices.Equal(got.Fault(o), want.Fault(o)) {
						t.Fatalf("seed %d: the order %q differs", seed, by)
					}
				}
			}
			for i, c := range got.all() {
				c.order.valid(t)
				if w := want.all()[i]; c.bytes != w.bytes || c.live != w.live {
					t.Fatalf("seed %d, %q: got %d bytes and %d faults, want %d and %d", seed, c.by,
						c.bytes, c.live, w.bytes, w.live)
				}
			}
			if cellsOf(got) != cellsOf(want) {
				t.Fatalf("seed %d: got %d cells, want %d", seed, cellsOf(got), cellsOf(want))
			}
			for range 200 {
				writeBulkRow([2]*Space{got, want}, seed, rng)
			}
		}
	}
}

func TestSortBuildsANewOrderAtOnce(t *testing.T) {
	s := New([]string{"a"})
	for i := range int64(20 * packed) {
		s.Set(0, IntegerKey(nil, i), value.AppendNumber(nil, float64(i)))
	}
	s.Commit()
	s.Sort(Order{0, ByValue}, BehindRank)
	if got := s.collections[0].find(ByValue).order.leaves(); got != 20 {
		t.Errorf("got %d leaves, want 20; ascending rows that are entered one by one take 19", got)
	}
}
