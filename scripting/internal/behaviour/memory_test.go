package behaviour

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// The rows of stocked.
const stockedRows, stockedBytes = 200, 100 << 10

// stocked returns a machine kv with large rows, and a function that calls a command for each.
func stocked(t *testing.T) (*Machine, func(command string, args ...any)) {
	m, err := New(NewestKV(), Config{Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	var index core.Index
	forAll := func(command string, args ...any) {
		for i := range stockedRows {
			index++
			e := core.Entry{Position: core.Position{Term: 1, Index: index}, Kind: core.EntryCommand}
			e.Data, _ = EncodeCall(command, append([]any{fmt.Sprint(i)}, args...)...)
			if results, err := m.Apply(nil, []core.Entry{e}); err != nil || results[0].Failure != nil {
				t.Fatal(results, err)
			}
		}
	}
	forAll("put", strings.Repeat("x", stockedBytes))
	return m, forAll
}

func TestRowsDeletedDuringASnapshotAreFreedWithoutCommands(t *testing.T) {
	const all = stockedRows * stockedBytes
	m, forAll := stocked(t)
	held, idle, past, perEntry := m.MemoryUse()
	if held < all || held > all+all/16 || idle > all/16 || past != 0 || perEntry < stockedBytes-1 {
		t.Errorf("got %d held, %d idle, %d past, and %d for an entry", held, idle, past, perEntry)
	}
	snapshot, _ := m.Snapshot()
	forAll("del")
	m.Reclaim()
	if held, _, past, _ = m.MemoryUse(); held < all || past < all-all/16 {
		t.Errorf("got %d held and %d past beside a snapshot", held, past)
	}
	snapshot.Release()
	digest := m.Digest()
	m.Reclaim()
	if held, _, past, _ = m.MemoryUse(); held > all/16 || past != 0 || m.Digest() != digest {
		t.Errorf("got %d held and %d past afterwards", held, past)
	}
}

func TestDiscardedStateIsFreedWithItsLastSnapshot(t *testing.T) {
	liveHeap := func() int64 {
		var s runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&s)
		return int64(s.HeapAlloc)
	}
	m, _ := stocked(t)
	digest := m.Digest()
	snapshot, _ := m.Snapshot()
	m.Discard()
	var body bytes.Buffer
	if _, err := snapshot.WriteTo(&body); err != nil {
		t.Fatal(err)
	}
	before := liveHeap()
	snapshot.Release()
	if freed := before - liveHeap(); freed < stockedRows*stockedBytes/2 {
		t.Errorf("%d bytes were freed", freed)
	}
	runtime.KeepAlive(snapshot)
	if err := m.Restore(&body); err != nil || m.Digest() != digest {
		t.Errorf("got the digest %x and %v, want %x", m.Digest(), err, digest)
	}
}

func TestCompactFreesGapsAndChangesNothingElse(t *testing.T) {
	const rows = 6000
	l := installedIn(t, Source{Name: "gaps.lua", Text: []byte(`local rows = state.map("rows")
return { name = "gaps", version = 1, commands = {
  add = function(lo, hi) for k = lo, hi do rows:set(k, ("x"):rep(1000)) end end,
  thin = function(lo, hi) for k = lo, hi do if k % 5 > 0 then rows:delete(k) end end end,
} }`)}, NewestLanguage)
	for _, command := range []string{"add", "thin"} {
		for lo := 0; lo < rows; lo += 1000 {
			l.want(encode(t, command, lo, lo+999), "null")
		}
	}
	held, idle, past, _ := l.MemoryUse()
	if !l.NeedsCompaction() || past < held*3/4 || idle > held/16 {
		t.Errorf("got %d held, %d idle and %d past, want most as past", held, idle, past)
	}
	digest := l.Digest()
	for l.NeedsCompaction() {
		l.Compact()
	}
	if held, _, past, _ = l.MemoryUse(); held > rows*1000/4 || past != 0 || l.Digest() != digest {
		t.Errorf("got %d held and %d past afterwards", held, past)
	}
}
