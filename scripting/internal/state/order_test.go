package state

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// all are the collections and their other orders.
func (s *Space) all() []*collection { return slices.Collect(s.parts()) }

// ranked puts pairs into an order, by values as Go compares them.
func ranked(all []Pair, by string) []Pair {
	token := func(p Pair) value.Token {
		if by == ByHash {
			return value.Token{Kind: value.Number, Number: HashOf(p.Key)}
		}
		if isIndex(by) { // of one field
			return fieldOf(p.Val, strings.TrimSuffix(by[len(byIndex):], "\x00"))
		}
		r := value.NewReader(raw(p.Val))
		t, _ := r.Next()
		if t.Kind == value.Map {
			t, _ = r.Field(t.Len, by)
		} else if by != ByValue {
			t = value.Token{}
		}
		return t
	}
	all = slices.DeleteFunc(slices.Clone(all), func(p Pair) bool {
		kind := token(p).Kind
		return kind != value.Number && kind != value.String && (kind != value.Bool || !isIndex(by))
	})
	slices.SortFunc(all, func(a, b Pair) int {
		x, y := token(a), token(b)
		return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Number, y.Number),
			strings.Compare(string(x.Bytes), string(y.Bytes)), strings.Compare(a.Key, b.Key))
	})
	return all
}

// checkOrder compares places and slices of an order with a list.
func checkOrder(tb testing.TB, v *View, o Order, want []Pair, rng *rand.Rand) {
	tb.Helper()
	if v.Count(o) != len(want) {
		tb.Fatalf("%+v: %d items, want %d", o, v.Count(o), len(want))
	}
	from, n, back := rng.IntN(len(want)+1), rng.IntN(12), rng.IntN(2) == 0
	part := want[from:min(len(want), from+n)]
	if back {
		part = slices.Clone(want[:min(from+1, len(want))])
		slices.Reverse(part)
		part = part[:min(n, len(part))]
		if from == len(want) {
			part = nil
		}
	}
	if got := v.Slice(nil, o, from, n, back); !slices.Equal(got, part) {
		tb.Fatalf("%+v: %d from place %d, back %t: got %q, want %q", o, n, from, back, got, part)
	}
	for i, p := range want {
		key := p.Key
		if o.By != "" {
			k, _ := RankOf(nil, o.By, p.Key, p.Val)
			key = string(k)
		}
		if at, found := v.Place(o, key); at != i || !found {
			tb.Fatalf("%+v: %q is at %d, %t; want %d", o, key, at, found, i)
		}
		if at, found := v.Place(o, key+"\x00"); at != i+1 || found {
			tb.Fatalf("%+v: behind %q is %d, %t; want %d", o, key, at, found, i+1)
		}
	}
}

// TestReorder gives a collection one set of orders after the other, some of them taken back.
func TestReorder(t *testing.T) {
	s, rng := New([]string{"a", "b"}), rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		val := value.AppendString(value.AppendMap(nil, 2), "age")
		val = value.AppendNumber(val, float64(i%40))
		val = value.AppendString(value.AppendString(val, "name"), fmt.Sprint(i%70))
		if i%9 == 0 {
			val = value.AppendNumber(nil, float64(i%5))
		}
		s.Set(0, IntegerKey(nil, int64(i)), val)
	}
	s.Commit()
	digest := s.Digest()
	all := s.Live().Page(nil, 0, "", "", 1000)
	var views []*View
	var was []string
	for i, by := range [][]string{{"age"}, {"name"}, nil, {ByValue, "age"}, {"name", ByHash, "age"},
		{"age", "name"}, {"none"}, {"age"}} {
		undo := s.Reorder([][]string{by})
		if i%3 == 1 {
			undo()
			s.Rollback(0)
			by = was
		}
		s.Commit()
		was = by
		if len(s.collections[0].orders) != len(by) || s.Digest() != digest {
			t.Fatalf("%d orders, want %q; digest %x, want %x", len(s.collections[0].orders), by,
				s.Digest(), digest)
		}
		for _, by := range by {
			checkOrder(t, s.Live(), Order{0, by}, ranked(all, by), rng)
		}
		views = append(views, s.View())
	}
	got := views[0].Slice(nil, Order{0, "age"}, 0, 999, false)
	if !slices.Equal(got, ranked(all, "age")) {
		t.Error("a view shows another order than when it was made")
	}
	for _, v := range views {
		v.Release()
	}
	checkForgotten(t, s)
}

func TestRanksOrderNumbersBeforeStrings(t *testing.T) {
	last := ""
	for _, x := range []any{-1e300, -2.5, -1, -0.25, 0, 1e-300, 1, 1.5, 1 << 53, 1e300,
		"", "\x00", "\x00a", "\x00\xff", "\x01", "a", "a\x00", "a\x00\x00", "a\x01", "ab", "\xff"} {
		val, err := value.FromAny(nil, x)
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"\x01", "\x02\xff"} {
			got, ok := RankOf(nil, ByValue, key, string(val))
			if !ok || string(got) <= last {
				t.Errorf("%v, %q: got %x, which is not behind %x", x, key, got, last)
			}
			last = string(got)
		}
	}
	for _, x := range []any{true, []any{}, strings.Repeat("x", MaxRanked+1)} {
		val, _ := value.FromAny(nil, x)
		if _, ok := RankOf(nil, ByValue, "\x01", string(val)); ok {
			t.Errorf("%.20v has a place", x)
		}
	}
}

// BenchmarkPlaces looks for places among 200,000 items, and takes 100 from there.
func BenchmarkPlaces(b *testing.B) {
	const items = 200_000
	s := New([]string{"a"})
	s.Reorder([][]string{{ByValue}})
	for i := range items {
		s.Set(0, IntegerKey(nil, int64(i)), value.AppendNumber(nil, float64(even(uint64(i))%1e6)))
		s.Commit()
	}
	v, o := s.Live(), Order{0, ByValue}
	b.Run("rank", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			key := IntegerKey(nil, int64(i%items))
			val, _ := v.Get(0, key)
			k, _ := RankOf(nil, ByValue, string(key), val)
			v.Place(o, text(k))
		}
	})
	b.Run("top", func(b *testing.B) {
		b.ReportAllocs()
		var page []Pair
		for b.Loop() {
			page = v.Slice(page[:0], o, items-1, 100, true)
		}
	})
}
