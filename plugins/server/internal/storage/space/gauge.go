package space

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

const (
	// lastingCollections is the number of collections that memory must survive to count as lasting.
	lastingCollections = 5
	// After a collection that it has started, a gauge pauses for minCollectPause, or for
	// collectPauseRatio times as long as the collection took.
	minCollectPause   = time.Second
	collectPauseRatio = 20
	// limitReadings is the number of readings after which a gauge looks for the limit again.
	limitReadings = 10
	// A gauge starts a collection when the Lua machines have freed minFreed bytes, and 1/freedShare of
	// what they held. An idle node allocates too little for the runtime to start one.
	minFreed   = 8 << 20
	freedShare = 16
)

// Gauge measures the memory of a node. Only a Keeper uses it.
type Gauge interface {
	// read returns a reading, given what the Lua machines hold.
	read(held int64) capacity.Reading
	// hardLimit returns the limit without a reading, or zero.
	hardLimit() int64
	// refresh asks for a garbage collection, so that a later reading is exact. It does not block.
	refresh()
	// run does the work of refresh until ctx ends.
	run(ctx context.Context)
}

// FixedGauge is a Gauge for a node that shares its process. It returns the limit, or zero, and the
// memory in use beside the Lua machines.
type FixedGauge func() (limit, used int64)

func (g FixedGauge) read(int64) capacity.Reading {
	limit, used := g()
	return capacity.Reading{Limit: limit, Lasting: used, Current: used, Most: used}
}

func (g FixedGauge) hardLimit() int64 { return g.read(0).Limit }

func (FixedGauge) refresh()            {}
func (FixedGauge) run(context.Context) {}

// processGauge measures the process. The runtime knows the live heap only as of its last
// collection, but the Lua machines know theirs at any time. So the gauge takes only the rest from
// the runtime, and growth and deletions show at once.
type processGauge struct {
	softLimit int64
	clients   func() int64
	wake      chan struct{}

	limit    garbage.Limit
	least    int64 // of all limits, which holds even if neighbours have freed their memory
	readings int

	cycles     int64   // the number of collections at the last reading
	heldBefore int64   // by the Lua machines then
	heldMost   int64   // by them since the gauge last collected what they had freed
	current    int64   // of the heap; see capacity.Reading
	samples    []int64 // current without the clients, for the last collections
}

// ProcessGauge returns the Gauge of this process. clients returns the bytes that requests and
// replies hold.
func ProcessGauge(clients func() int64) Gauge {
	g := &processGauge{clients: clients, wake: make(chan struct{}, 1)}
	if soft := debug.SetMemoryLimit(-1); os.Getenv("GOMEMLIMIT") != "" && soft < math.MaxInt64 {
		g.softLimit = soft
	}
	return g
}

// heap is what the runtime reports.
type heap struct {
	cycles   int64
	live     int64 // at the last collection
	objects  int64 // now, with garbage
	overhead int64 // stacks, metadata, and gaps between objects
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	n := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return heap{cycles: n(0), live: n(1), objects: n(2), overhead: n(3) - n(4) - n(5) - n(2)}
}

func (g *processGauge) read(held int64) capacity.Reading {
	r := g.divide(readHeap(), held)
	r.SoftLimit = g.softLimit
	if g.readings%limitReadings == 0 {
		g.limit, g.least = garbage.FindTightestLimit(), garbage.FindHardLimit().Bytes
	}
	g.readings++
	g.heldMost = max(g.heldMost, held)
	if g.heldMost-held >= max(minFreed, g.heldMost/freedShare) {
		g.heldMost = held
		g.refresh()
	}
	if g.limit.By != "" {
		r.Limit, r.LimitBy = min(g.limit.Available(), g.least, capacity.MaxMemoryBytes), g.limit.By
	}
	return r
}

func (*processGauge) hardLimit() int64 {
	if l := garbage.FindHardLimit(); l.By != "" {
		return min(l.Bytes, capacity.MaxMemoryBytes)
	}
	return 0
}

// divide returns the part of a heap that the Lua machines do not hold.
func (g *processGauge) divide(h heap, held int64) capacity.Reading {
	if h.cycles != g.cycles || len(g.samples) == 0 {
		// The collection ended between two readings. The lesser figure leaves more for the rest.
		g.cycles, g.current = h.cycles, max(h.live-min(held, g.heldBefore), 0)
		older := g.samples[max(len(g.samples)+1-lastingCollections, 0):]
		g.samples = append(older, max(g.current-g.clients(), 0))
	}
	g.heldBefore = held
	most := max(h.objects-held, 0)
	return capacity.Reading{
		Lasting: h.overhead + min(slices.Min(g.samples), most),
		Current: h.overhead + min(g.current, most), Most: h.overhead + most,
	}
}

func (g *processGauge) refresh() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

func (g *processGauge) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.wake:
		}
		began := time.Now()
		runtime.GC()
		if sleep.For(ctx, max(minCollectPause, collectPauseRatio*time.Since(began))) != nil {
			return
		}
	}
}
