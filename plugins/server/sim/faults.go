package sim

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// FaultKind is the kind of a fault.
type FaultKind uint8

// The kinds of fault, with the fields that each uses besides At and Until. Network faults apply to
// the link from Node to Peer, where zero means any host. All others apply to Node, where zero means
// the leader at that instant.
const (
	FaultDelay    FaultKind = iota + 1 // frames are delayed: by Span on average, with a long tail
	FaultLoss                          // frames are lost: Rate
	FaultRepeat                        // frames arrive twice: Rate
	FaultReplay                        // old frames arrive again: Rate
	FaultReorder                       // frames overtake each other: Rate, delayed by up to Span
	FaultCut                           // all frames from Node to Peer are lost
	FaultIsolate                       // all frames from and to Node are lost
	FaultSplit                         // frames between the hosts in Number and the others are lost
	FaultBridge                        // as FaultSplit, but Peer reaches both sides
	FaultRing                          // hosts reach only their two neighbours
	FaultClog                          // frames wait until the end, then arrive in random order
	FaultNarrow                        // links carry Rate bytes per second
	FaultReset                         // chunks of snapshots are lost: Rate
	FaultCorrupt                       // a bit of a frame flips: Rate
	FaultLate                          // frames are delayed by up to Span, even beyond a restart: Rate
	FaultStranger                      // messages of unknown groups or from unknown nodes arrive: Rate

	FaultKill        // the process is killed
	FaultKillInside  // the process is killed in the disk operation Number, counted from At
	FaultPower       // the power is cut
	FaultPowerInside // the power is cut in the disk operation Number, counted from At
	FaultPowerTwice  // the power is cut, and again in the disk operation Number of the next start
	FaultPowerAll    // the power of the hosts in Number is cut
	FaultPause       // the process is stopped and continued
	FaultSlowApply   // each job of the machine takes Span longer
	FaultDrift       // the clock runs fast or slow by Rate
	FaultJump        // the time of day changes by Span
	FaultSuspend     // the computer is suspended: the process and the monotonic clock stop
	FaultReadError   // reads fail: Rate
	FaultWriteError  // writes fail: Rate
	FaultSyncError   // the next sync fails and loses its writes, later ones succeed
	FaultShort       // the next write fails after Number bytes
	FaultFull        // the disk is full
	FaultLatency     // disk operations take Span longer on average
	FaultStall       // disk operations wait until the end of the fault
	FaultHang        // as FaultStall, and the end is a power cut
	FaultRot         // the process is killed, and a durable bit flips: Number
	FaultMisread     // reads return the data of another offset: Rate
	FaultFlip        // reads return a flipped bit: Rate
	FaultMissing     // the process is killed, and a file disappears: Number
	FaultWipe        // the process is killed, and its disk is lost: Number selects if it returns
	FaultLostWrite   // the process is killed, and a sector loses its last write: Number
	FaultStrayWrite  // the process is killed, and a sector has the data of another one: Number

	FaultJoin     // a node joins as a voter or as a learner: Number
	FaultPromote  // a learner becomes a voter
	FaultDemote   // a voter becomes a learner: Number says whether it is forced
	FaultRemove   // a node is removed: Number says whether it is forced
	FaultReplace  // a node is lost permanently, and a new one replaces it: Number selects its address
	FaultMove     // a node changes its address
	FaultTransfer // the leader transfers its leadership: Number selects the target

	FaultForeign // messages of a cluster with another history arrive: Rate
	FaultReturn  // a host gets its previous disk back

	FaultCrawl // each write to the log takes Span longer, which makes a leader hand over

	// FaultNoMemory brakes the replica after Number commands of other leaders. If Span is set, the
	// replica asks for a snapshot at that interval.
	FaultNoMemory
	faultKinds = iota + 1
)

// Fault is one fault of a run, as data: it can be printed, left out and repeated.
type Fault struct {
	Kind   FaultKind
	At     core.Instant // start
	Until  core.Instant // end: links work again, a host that is down is started
	Node   core.NodeID
	Peer   core.NodeID
	Rate   float64
	Span   core.Instant
	Number uint64
}

// String prints the fault as in "3.500-4.200 s loss rate=0.2".
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%.3f-%.3f s %v", seconds(f.At), seconds(f.Until), f.Kind)
	if f.Node != 0 {
		fmt.Fprintf(&b, " node=%d", f.Node)
	}
	if f.Peer != 0 {
		fmt.Fprintf(&b, " peer=%d", f.Peer)
	}
	if f.Rate != 0 {
		fmt.Fprintf(&b, " rate=%.4g", f.Rate)
	}
	if f.Span != 0 {
		fmt.Fprintf(&b, " span=%.4fs", seconds(f.Span))
	}
	if f.Number != 0 {
		fmt.Fprintf(&b, " number=%#x", f.Number)
	}
	return b.String()
}

func seconds(t core.Instant) float64 { return float64(t) / float64(Second) }

// String returns the name of the kind.
func (k FaultKind) String() string {
	if k == 0 || int(k) >= len(classes) {
		return fmt.Sprintf("fault(%d)", uint8(k))
	}
	return classes[k].name
}

// class describes a kind of fault.
type class struct {
	name string
	// perMinute is the largest number of such faults in a minute. Zero: at most one, which can last
	// for the whole run.
	perMinute float64
	// minSpan and maxSpan limit the duration. Zero: 0.1 and 10 s.
	minSpan, maxSpan core.Instant
	// draw sets the fields besides the times. Default: drawHost.
	draw func(d *drawer, f *Fault)
	// begin and end are called at the start and at the end of the fault, if set.
	begin, end func(w *World, a *activeFault)
	// frame, if set, is called for each frame during the fault, and can change it.
	frame func(n *Network, a *activeFault, f *frame)
	// operation, if set, is called for each disk operation of the host during the fault. Its error
	// becomes the result of the operation.
	operation func(h *Host, a *activeFault, op vfs.Op) error
}

// classes holds the class of each FaultKind.
var classes [faultKinds]class

func register(k FaultKind, c class) { classes[k] = c }

// activeFault is a fault that has begun and not ended.
type activeFault struct {
	Fault
	clogged []frame               // frames that wait for the end
	free    map[link]core.Instant // when narrow links are free again
	count   uint64                // disk operations since the start
	spent   bool                  // a fault that happens once has happened
}

// on reports whether a network fault applies to the link.
func (a *activeFault) on(l link) bool {
	return (a.Node == 0 || a.Node == l.from) && (a.Peer == 0 || a.Peer == l.to)
}

// Inflict schedules faults.
func (w *World) Inflict(faults ...Fault) {
	for _, f := range faults {
		w.After(max(f.At-w.now, 0), func() { w.begin(f) })
	}
}

func (w *World) begin(f Fault) {
	c := &classes[f.Kind]
	a := &activeFault{Fault: f}
	if f.Node != 0 {
		a.Node = w.target(f.Node).ID
	}
	if f.Peer != 0 {
		a.Peer = w.target(f.Peer).ID
	}
	if a.Node == 0 && c.frame == nil || f.Kind == FaultIsolate && a.Node == 0 {
		leader := w.Leader()
		if leader == nil {
			leader = w.Hosts[w.schedule.IntN(len(w.Hosts))]
		}
		a.Node = leader.ID
	}
	w.record(traceFault, a.Node, uint64(f.Kind))
	w.active = append(w.active, a)
	if c.begin != nil {
		c.begin(w, a)
	}
	w.After(max(f.Until-w.now, 0), func() { w.end(a) })
}

// end ends a fault that is active.
func (w *World) end(a *activeFault) {
	at := -1
	for i := range w.active {
		if w.active[i] == a {
			at = i
		}
	}
	if at < 0 {
		return
	}
	w.active = append(w.active[:at], w.active[at+1:]...)
	if end := classes[a.Kind].end; end != nil {
		end(w, a)
	}
}

// EndFaults ends all active faults.
func (w *World) EndFaults() {
	for len(w.active) > 0 {
		w.end(w.active[0])
	}
}

// countFault counts a fault that had an effect.
func (w *World) countFault(k FaultKind) { w.Coverage.addFaults(k, 1) }
