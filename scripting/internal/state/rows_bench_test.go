package state

import (
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

var (
	byCustomer = ByFields([]string{"customer", "placed"}, false)
	byRef      = ByFields([]string{"ref"}, true)
)

func orderRow(dst []byte, i, placed int) []byte {
	text := func(s string) { dst = value.AppendString(dst, s) }
	dst = value.AppendMap(dst, 5)
	text("cents")
	dst = value.AppendNumber(dst, float64(i%9999))
	text("customer")
	text("c" + strconv.Itoa(i%5000))
	text("placed")
	dst = value.AppendNumber(dst, float64(1700000000000+placed))
	text("ref")
	text("ref-" + strconv.Itoa(i))
	text("state")
	text("paid")
	return dst
}

// BenchmarkMillionRows reports the memory and the times of rows with two indexes. It needs
// -benchtime 1x.
func BenchmarkMillionRows(b *testing.B) {
	const rows = 1_000_000
	s := New([]string{"orders"})
	s.Reorder([][]string{{byCustomer, byRef}})
	var key, val []byte
	timed := func(unit string, n int, f func(i int)) {
		began := time.Now()
		for i := range n {
			f(i + 1)
		}
		b.ReportMetric(float64(time.Since(began))/float64(n), unit)
	}
	set := func(i, placed int) {
		key, val = IntegerKey(key[:0], int64(i)), orderRow(val[:0], i, placed)
		s.Set(0, key, val)
		s.Commit()
	}
	timed("ns/insert", rows, func(i int) { set(i, i) })
	b.ReportMetric(heapBytes()/rows, "B/row")
	live, page := s.Live(), []Pair(nil)
	timed("ns/get", rows, func(int) { live.Get(0, IntegerKey(key[:0], int64(1+rand.N(rows)))) })
	find := func(by, text string, n int) {
		key, _ = Rank(key[:0], value.Token{Kind: value.String, Bytes: []byte(text)})
		lo, _ := live.Place(Order{0, by}, string(key))
		hi, _ := live.Place(Order{0, by}, string(key)+BehindRank)
		if page = live.Slice(page[:0], Order{0, by}, hi-1, min(hi-lo, n), true); len(page) != n {
			b.Fatalf("%d rows for %s", len(page), text)
		}
	}
	timed("ns/lookup", rows/10, func(int) { find(byRef, "ref-"+strconv.Itoa(1+rand.N(rows)), 1) })
	timed("ns/page", rows/10, func(int) { find(byCustomer, "c"+strconv.Itoa(rand.N(5000)), 20) })
	timed("ns/rewrite", rows/5, func(int) { i := 1 + rand.N(rows); set(i, i) })
	timed("ns/move", rows/5, func(n int) { set(1+rand.N(rows), rows+n) })
}

// BenchmarkMillionPairs is like BenchmarkMillionRows, for keys of 16 bytes and values of 32.
func BenchmarkMillionPairs(b *testing.B) {
	b.ReportMetric(pairBytes(1_000_000), "B/pair")
}

// pairBytes returns the heap bytes for each of so many pairs.
func pairBytes(pairs int) float64 {
	before := heapBytes()
	s, val := New([]string{"kv", "kv" + ExpiresColumn, "kv" + ChangedColumn}), make([]byte, 32)
	val = value.AppendString(nil, val)
	var key []byte
	for i := range pairs {
		key = strconv.AppendInt(StringKey(key[:0], "k"), 1e14+int64(i), 10)
		s.PutStamped(&Sought{Key: key, hash: s.keyHash(key)}, val, Stamping{2, 1}, int64(i+1))
	}
	defer runtime.KeepAlive(s)
	return (heapBytes() - before) / float64(pairs)
}

func heapBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// TestRowsTakeLittleMemory has a tenth of the rows of the benchmarks, so that blocks in use count
// for a few bytes more.
func TestRowsTakeLittleMemory(t *testing.T) {
	const rows = 100_000
	if got := pairBytes(rows); got > 108 {
		t.Errorf("got %.0f bytes for a pair, want at most 108", got)
	}
	before, s := heapBytes(), New([]string{"orders"})
	s.Reorder([][]string{{byCustomer, byRef}})
	for i := range rows {
		s.Set(0, IntegerKey(nil, int64(i)), orderRow(nil, i, i))
		s.Commit()
	}
	if got := (heapBytes() - before) / rows; got > 155 {
		t.Errorf("got %.0f bytes for a row with two indexes, want at most 155", got)
	}
	checkMemory(t, s, 2*rows)
}
