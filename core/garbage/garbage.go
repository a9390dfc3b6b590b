// Package garbage tunes the garbage collector of a program that runs nodes.
//
// By default the runtime lets garbage grow as large as the live heap. But the cost of a collection
// depends on the memory with pointers, and the state of a Lua machine has none. So this package
// allows less garbage beside a large state, and more beside a small one. That bounds memory; it is
// not faster than GOGC=100.
package garbage

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// The allowed garbage is max(nodeGarbage for each node, live/liveShare, scanned), where scanned is
// the memory with pointers.
const (
	nodeGarbage = 32 << 20
	liveShare   = 8
	// leastLive is the heap that the runtime applies the percentage to if less is live.
	leastLive = 4 << 20
)

// limitPercent is the runtime's memory limit in percent of what the program may use. The rest is
// for memory that the runtime does not count, and for what is allocated during a collection.
const limitPercent = 80

// limitPeriod is the least time between two readings of the limit.
const limitPeriod = time.Second

// Tend adjusts the garbage collector until stop is called, which restores the settings. Call it
// once per program; nodes is the number of its nodes.
//
// The memory that the program may use is that of FindLimit, which is read again while the program
// runs. If GOGC is set, Tend leaves the garbage to the runtime; if GOMEMLIMIT is set, it does not
// change the memory limit.
func Tend(nodes int) (stop func()) {
	t := &tuner{
		nodes: uint64(max(nodes, 1)), setsLimit: os.Getenv("GOMEMLIMIT") == "",
		setsPercent: os.Getenv("GOGC") == "",
	}
	limit, percent := debug.SetMemoryLimit(-1), 0
	if t.setsPercent {
		percent = debug.SetGCPercent(100)
	}
	t.adjust()
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.stopped = true
		if t.setsPercent {
			debug.SetGCPercent(percent)
		}
		if t.setsLimit {
			debug.SetMemoryLimit(limit)
		}
	}
}

// tuner holds the state of Tend.
type tuner struct {
	nodes                  uint64
	setsLimit, setsPercent bool

	mu      sync.Mutex
	stopped bool
	found   time.Time // when the limit was last read
	limit   int64     // what was last set; the program may have set another since
}

// adjust sets the limit and the percentage, and schedules itself to run again after the next
// collection.
func (t *tuner) adjust() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	if t.setsLimit && time.Since(t.found) >= limitPeriod {
		t.found = time.Now()
		if limit := FindLimit(); limit.Bytes < none && hasChanged(t.limit, limit.Bytes) {
			t.limit = limit.Bytes
			debug.SetMemoryLimit(limit.Bytes / 100 * limitPercent)
		}
	}
	if t.setsPercent {
		heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(heap)
		debug.SetGCPercent(t.percent(heap[0].Value.Uint64(), heap[1].Value.Uint64()))
	}
	runtime.AddCleanup(new(*int), (*tuner).adjust, t)
}

// hasChanged ignores the small changes by which a limit of ulimit follows the threads' stacks.
func hasChanged(was, is int64) bool { return max(is-was, was-is) > was/32 }

// percent returns the allowed garbage in percent of the live heap.
func (t *tuner) percent(live, scanned uint64) int {
	return int(100 * max(nodeGarbage*t.nodes, live/liveShare, scanned) / max(live, leastLive))
}
