//go:build !race

package behaviour

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// TestLookupsHardlyAllocate, and their answers neither overlap nor change.
func TestLookupsHardlyAllocate(t *testing.T) {
	m := newMachine(t, Default())
	var requests []core.Request
	val := func(i int) string { return strings.Repeat(fmt.Sprint(i, " "), 30) }
	for i := range 100 {
		put := encode(t, "put", fmt.Sprint("key", i), val(i))
		apply(t, m, []core.Entry{commandEntry(core.Index(i+1), put)})
		requests = append(requests, core.Request{Data: encode(t, "get", fmt.Sprint("key", i))})
	}
	v, err := m.View()
	if err != nil {
		t.Fatal(err)
	}
	defer v.Release()
	results := make([]core.Result, len(requests))
	all := func() {
		v.(core.BatchView).QueryAll(requests, func(i int, r core.Result) { results[i] = r })
	}
	if n := testing.AllocsPerRun(100, all); n > 10 {
		t.Errorf("%v allocations for 100 queries, want 10 at most", n)
	}
	kept := results[0].Value
	all()
	if unsafe.SliceData(kept) == unsafe.SliceData(results[0].Value) {
		t.Error("two results are one")
	}
	for i, r := range results {
		_ = append(r.Value, "overwritten?"...)
		if got, _ := DecodeValue(r.Value); got != val(i) {
			t.Fatalf("key %d: got %q", i, got)
		}
	}
}

// TestPutHardlyAllocates bounds what a command costs the garbage collector: less than one
// allocation, for 16 strings share one.
func TestPutHardlyAllocates(t *testing.T) {
	m := newMachine(t, Default())
	batch := []core.Entry{commandEntry(1, encode(t, "put", "key", strings.Repeat("v", 128)))}
	results := apply(t, m, batch)
	if n := testing.AllocsPerRun(100, func() { results, _ = m.Apply(results[:0], batch) }); n > 0 {
		t.Errorf("%v allocations per put, want less than 1", n)
	}
}

// TestPutAllHardlyAllocates bounds what a command of 64 puts costs the garbage collector.
func TestPutAllHardlyAllocates(t *testing.T) {
	m, items := newMachine(t, Default()), map[string]any{}
	for i := range 64 {
		items[fmt.Sprint("key", i)] = strings.Repeat("v", 128)
	}
	entries := []core.Entry{commandEntry(1, encode(t, "put_all", items))}
	var results []core.Result
	put := func() {
		var err error
		if results, err = m.Apply(results[:0], entries); err != nil || results[0].Failure != nil {
			t.Fatal(results, err)
		}
	}
	put()
	if n := testing.AllocsPerRun(100, put); n > 1 {
		t.Errorf("%v allocations for 64 puts, want 1 at most", n)
	}
}

// TestComparedLoadsHardlyAllocate bounds the allocations of the loads of BenchmarkCompared and
// BenchmarkOrders.
func TestComparedLoadsHardlyAllocate(t *testing.T) {
	bank, orders := newMachine(t, comparedSource(t)), one(t, orderBook)
	accounts := slices.Repeat([]any{"ann", "bob"}, 10)
	for _, c := range []struct {
		m       *Machine
		call    []byte
		isQuery bool
		most    float64
	}{
		{bank, encode(t, "transfer", "ann", "bob", 1), false, 0},
		{bank, encode(t, "total", accounts), true, 3},
		{orders, encode(t, "place", "ann", "tea", 1), false, 0},
		{orders, encode(t, "newest", "ann"), true, 9}, // none for a row
	} {
		batch, results := make([]core.Entry, 1), make([]core.Result, 1)
		n := testing.AllocsPerRun(200, func() {
			if c.isQuery {
				results[0] = c.m.Query(c.call)
				return
			}
			batch[0] = commandEntry(batch[0].Index+1, c.call)
			results, _ = c.m.Apply(results[:0], batch)
		})
		if n > c.most || results[0].Failure != nil {
			t.Errorf("%.12q: got %v allocations and %v, want at most %v", c.call, n, results[0].Failure,
				c.most)
		}
	}
}
