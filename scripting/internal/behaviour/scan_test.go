package behaviour

import (
	"math/rand/v2"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const scanned = `
local rows = state.map("rows", {scan = true, changes = true})
return { name = "scanned", version = 1,
  commands = {
    set = function(k) rows:set(k, k) return rows:changed(k) end,
    free = function(k) rows:delete(k) end,
  },
  queries = {
    scan = function(cursor, n) return {rows:scan(cursor, n)} end,
    changed = function(k) return rows:changed(k) end,
  },
}`

func scannedSource() Source { return Source{Name: "scanned.lua", Text: []byte(scanned)} }

// TestScanMissesNothingThatStays changes a map between the steps of scans, some of them on another
// machine: every row that is there from the beginning to the end is returned, and none twice.
func TestScanMissesNothingThatStays(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	m, index, there := newMachine(t, scannedSource()), int64(0), map[int64]int64{}
	change := func() {
		index++
		k := int64(rng.IntN(300))
		if _, ok := there[k]; ok && rng.IntN(3) > 0 {
			delete(there, k)
			apply(t, m, []core.Entry{timedEntry(index, 1, encode(t, "free", k))})
			return
		}
		there[k] = index
		apply(t, m, []core.Entry{timedEntry(index, 1, encode(t, "set", k))})
	}
	for range 400 {
		change()
	}
	for range 20 {
		stays, found := map[int64]bool{}, map[int64]bool{}
		for k := range there {
			stays[k] = true
		}
		for cursor := any(int64(0)); ; {
			answer, _ := DecodeValue(m.Query(encode(t, "scan", cursor, 1+rng.IntN(30))).Value)
			for _, row := range answer.([]any)[0].([]any) {
				k := row.([]any)[0].(int64)
				if found[k] {
					t.Fatalf("row %d comes twice", k)
				}
				found[k] = true
			}
			if cursor = answer.([]any)[1]; cursor == int64(0) {
				break
			}
			for range 5 {
				change()
				for k := range stays {
					if _, ok := there[k]; !ok {
						delete(stays, k)
					}
				}
			}
			m = restoredFrom(t, m, scannedSource())
		}
		for k := range stays {
			if !found[k] {
				t.Fatalf("row %d was there all the time, and is missing", k)
			}
		}
	}
	for k := range int64(300) {
		want := any(nil)
		if index, ok := there[k]; ok {
			want = index
		}
		if got, _ := DecodeValue(m.Query(encode(t, "changed", k)).Value); got != want {
			t.Fatalf("row %d was changed by entry %v, want %v", k, got, want)
		}
	}
}
