package state

import (
	"bufio"
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// columned returns a Space with a map and its two columns. Without inRows, these are collections
// with items of their own.
func columned(inRows bool) *Space {
	s := New([]string{"a", "a" + ExpiresColumn, "a" + ChangedColumn})
	if !inRows {
		s.collections[1].host, s.collections[2].host = nil, nil
	}
	s.Reorder([][]string{nil, {ByValue}})
	return s
}

func randomInteger(rng *rand.Rand) int64 {
	edges := []int64{0, -40, 1 << 7, 1 << 8, 1 << 16, 1 << 20, 1 << 20, 1 << 32, 1<<53 - 2}
	return edges[rng.IntN(len(edges))] + rng.Int64N(4) - 2
}

// everything returns all that a view shows.
func everything(tb testing.TB, v *View, key string) (all []any) {
	for i := range 3 {
		last, _ := v.Last(i)
		val, _ := v.Get(i, []byte(key))
		n, ok := v.Integer(max(i, 1), []byte(key))
		all = append(all, v.Len(i), v.Page(nil, i, key, "", 3), last, val, ok && n > 1<<16, ok)
	}
	least, _ := v.Least(1)
	var buf bytes.Buffer
	if _, err := v.WriteTo(&buf); err != nil {
		tb.Fatal(err)
	}
	soonest := v.Slice(nil, Order{1, ByValue}, 0, 99, false)
	return append(all, least, soonest, v.DigestOf(4), buf.Bytes())
}

// columnTwins are a Space with columns and one without, and their views.
type columnTwins struct {
	spaces [2]*Space
	views  [][2]*View
	mark   [2]int
}

// step does the same random thing to both.
func (w *columnTwins) step(rng *rand.Rand) {
	op, number, n := rng.IntN(20), rng.IntN(3), randomInteger(rng)
	key, val := []byte(randomKey(rng)), []byte(randomValue(rng))
	key = key[:min(len(key), 2+7*int(key[0]&integerKey))] // few keys
	if number > 0 && len(val) > 0 {
		val = value.AppendNumber(nil, float64(n))
	}
	to := Stamping{Changed: 2 * rng.IntN(2), Expires: rng.IntN(2)}
	var views [2]*View
	for i, s := range w.spaces {
		if op < 6 {
			s.Commit()
			w.mark[i] = 0
		}
		switch q := (&Sought{Key: key, hash: s.keyHash(key)}); {
		case op == 1:
			views[i] = s.View()
		case op == 2 && len(w.views) > 0:
			w.views[int(n&0xff)%len(w.views)][i].Release()
		case op > 2 && op < 6 && len(val) > 0:
			s.PutStamped(q, val, to, n)
		case op == 6 && len(val) > 0:
			s.SetStamped(q, val, to, n)
		case op == 7:
			w.mark[i] = s.Mark()
		case op == 8:
			s.Rollback(w.mark[i])
		default:
			s.Set(number, key, val)
		}
	}
	w.views = slices.DeleteFunc(w.views, func(v [2]*View) bool { return v[0].released.Load() })
	if op == 1 {
		w.views = append(w.views, views)
	}
}

func (w *columnTwins) compare(t *testing.T, key string) {
	t.Helper()
	for _, v := range append(w.views, [2]*View{w.spaces[0].Live(), w.spaces[1].Live()}) {
		got, want := everything(t, v[0], key), everything(t, v[1], key)
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	var writes [2][]string
	for i, s := range w.spaces {
		s.Written(func(c, key, val string) { writes[i] = append(writes[i], c, key, val) })
	}
	if !slices.Equal(writes[0], writes[1]) {
		t.Fatalf("wrote %q, want %q", writes[0], writes[1])
	}
}

// TestColumnsAreCollections compares columns with collections that have items of their own: reads,
// views, rollbacks, digests and snapshots. In the end no memory may be lost.
func TestColumnsAreCollections(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 2))
		w := &columnTwins{spaces: [2]*Space{columned(true), columned(false)}}
		for i := range 1500 {
			w.step(rng)
			if i%16 == 0 {
				w.compare(t, randomKey(rng))
			}
		}
		for _, v := range w.views {
			v[0].Release()
		}
		s, want := w.spaces[0], everything(t, w.spaces[1].Live(), "")
		read, err := Read(bufio.NewReader(bytes.NewReader(want[len(want)-1].([]byte))))
		if err != nil {
			t.Fatal(err)
		}
		for _, again := range []*Space{read, s.Live().Copy()} {
			again.Reorder([][]string{nil, {ByValue}})
			if got := everything(t, again.Live(), ""); !reflect.DeepEqual(got, want) {
				t.Fatalf("loaded %q, want %q", got, want)
			}
			if again.collections[1].host == nil || again.collections[2].host == nil {
				t.Fatal("a column was loaded as a collection with items")
			}
		}
		for i := range 3 {
			for _, p := range s.Live().Page(nil, i, "", "", 1<<30) {
				s.Set(i, []byte(p.Key), nil)
			}
		}
		checkForgotten(t, s)
	}
}

// TestOneStampTakesNoCell: a row with either column is an item and a value. Both share a third.
func TestOneStampTakesNoCell(t *testing.T) {
	s := New([]string{"a"})
	if _, err := s.Arrange([]string{"a", "a" + ExpiresColumn, "a" + ChangedColumn}); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		s.Set(i, StringKey(nil, "k"), value.AppendNumber(nil, 7))
	}
	s.Commit()
	checkMemory(t, s, 3)
	for _, column := range []int{1, 2} {
		s.Set(column, StringKey(nil, "k"), nil)
		s.Set(3-column, StringKey(nil, "k"), value.AppendNumber(nil, rareMask))
		s.Commit()
		checkMemory(t, s, 2)
	}
}

func TestReadRefusesColumnOfText(t *testing.T) {
	s := columned(false)
	s.Set(2, StringKey(nil, "k"), value.AppendString(nil, "7"))
	var buf bytes.Buffer
	if _, err := s.Live().WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(bufio.NewReader(&buf)); !errors.Is(err, ErrFormat) {
		t.Errorf("got %v, want %v", err, ErrFormat)
	}
}
