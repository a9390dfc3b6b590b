package capacitysim

import (
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// Units of time and space.
const (
	millisecond = virtual.Millisecond
	second      = virtual.Second

	kib int64 = 1 << 10
	mib       = kib << 10
)

const (
	// lookEvery is the time between two looks of the checkers at all hosts.
	lookEvery = 100 * millisecond
	// patience is the manual's "within seconds". It begins anew when a node leaves or returns.
	patience = 6 * second
)

// scale has the least memory and disk of a host in three kinds of worlds: the memory runs out
// first, or the disk, or either may.
type scale [3][2]int64

// The clients are equally fast at both scales. In a tight world they fill a disk within 3 s, and a
// segment of the log is as long as the guard's last margin, so the guard does not always keep up.
var (
	usual = scale{{2 * mib, 12 * mib}, {12 * mib, 6 * mib}, {4 * mib, 6 * mib}}
	tight = scale{{2 * mib, 12 * mib}, {8 * mib, 3 * mib}, {2 * mib, 3 * mib}}
)

// world is a simulated cluster with its environment.
type world struct {
	*virtual.World
	hosts    []*host // the host with id n is hosts[n-1]; all are voters of all machines
	machines []*machine
	coverage coverage

	isEqual   bool // all hosts have the same memory and the same disk
	hasFaults bool // or a neighbour
	isAimed   bool // the first host is small, and the faults follow its stalls
	isHealed  bool // no fault begins any more

	phase      phase
	longestRow int64
	struckAt   core.Instant // when the last fault of a process or a link began or ended
}

// run runs the world of a seed up to its end, or to a violation.
func run(seed uint64, sizes scale, log io.Writer) *world {
	return newWorld(seed, sizes, log).run()
}

func (w *world) run() *world {
	if !w.Until(10*second, w.isReady) {
		w.Fail(virtual.RuleRuns, "the machines do not reach the newest feature level")
		return w
	}
	w.look()
	w.serve()
	if w.isAimed {
		w.strikeAfterStalls()
	} else if w.hasFaults {
		w.strike()
	}
	w.enter(filling, w.Span(4*second, 9*second))
	w.enter(draw(w, churning, emptying, emptying), w.Span(second, 4*second))
	w.enter(draw(w, filling, hoarding, resting), w.Span(3*second, 8*second))
	w.isHealed = true // the faults that have begun end by themselves
	w.enter(draw(w, hoarding, churning, resting), w.Span(second, 9*second))
	w.enter(ending, 0)
	w.checkDeletionsFree()
	w.checkReplicasEndEqual()
	return w
}

// newWorld draws the hosts and the machines, and starts the nodes.
func newWorld(seed uint64, sizes scale, log io.Writer) *world {
	w := &world{World: virtual.NewWorld(seed, log)}
	w.Network.IsOrdered = true
	w.isEqual = w.Chance(0.4)
	w.hasFaults = w.Chance(0.8) && (!w.isEqual || w.Chance(0.6))
	for i := range draw(w, 1, 2, 2, 3, 6) {
		w.machines = append(w.machines, &machine{w: w, group: core.DefaultGroup + core.GroupID(i)})
	}
	least := draw(w, sizes[:]...)
	if w.isAimed = seed%10 == 9; w.isAimed {
		least, w.isEqual, w.hasFaults = sizes[0], false, true
	}
	least[0] += int64(len(w.machines)) * 128 * kib // for the blocks that are partly used
	w.longestRow = draw(w, 6*kib, 14*kib, 40*kib)
	if least[1] < sizes[0][1] {
		w.longestRow = min(w.longestRow, 20*kib)
	}
	var memory, disk int64
	for i := range draw(w, 3, 3, 3, 3, 5) {
		if i == 0 || !w.isEqual {
			memory, disk = w.between(least[0], 2*least[0]), w.between(least[1], 2*least[1])
		}
		if i == 0 && !w.isEqual && (seed%3 == 0 || w.isAimed) { // one host is much smaller
			memory, disk = least[0], least[1]
			least = [2]int64{memory * 3 / 2, disk * 3 / 2}
		}
		w.addHost(memory, disk)
	}
	w.Logf("%d machines, rows of up to %d KiB, faults: %t", len(w.machines), w.longestRow/kib,
		w.hasFaults)
	for _, h := range w.hosts {
		h.start()
	}
	return w
}

// isReady reports whether all replicas are at the newest feature level.
func (w *world) isReady() bool {
	return !slices.ContainsFunc(w.hosts, func(h *host) bool {
		return h.process == nil || slices.ContainsFunc(h.process.Status().Groups,
			func(s core.GroupStatus) bool { return s.FeatureLevel < core.NewestFeatureLevel() })
	})
}

// look lets the checkers look at all hosts, from now on.
func (w *world) look() {
	for _, m := range w.machines {
		m.observe()
	}
	for _, h := range w.hosts {
		h.observe()
		h.checkDisk()
		h.checkCatchUp()
		h.checkEqualNodes()
	}
	w.After(lookEvery, w.look)
}

// between draws a number from lo up to hi.
func (w *world) between(lo, hi int64) int64 { return lo + w.Rand.Int64N(hi-lo) }

// draw draws one of the choices.
func draw[T any](w *world, choices ...T) T { return choices[w.Rand.IntN(len(choices))] }
