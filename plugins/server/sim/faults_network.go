package sim

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// frame is an encoded message in transit.
type frame struct {
	link
	kind        core.MessageKind
	bytes       []byte
	incarnation uint32 // of the receiver when the frame was sent
	change      bool   // the message requests another membership or leader
	delay       core.Instant
	lost        bool
	repeated    bool
	corrupt     bool
}

func init() {
	register(FaultDelay, class{name: "delay", maxSpan: Minute, draw: drawDelay, frame: delay})
	register(FaultLoss, class{name: "loss", maxSpan: Minute, draw: rated(0.30), frame: lose})
	register(FaultRepeat, class{name: "repeat", maxSpan: Minute, draw: rated(0.20), frame: repeat})
	register(FaultReplay, class{name: "replay", maxSpan: Minute, draw: rated(0.05), frame: replay})
	register(FaultReorder, class{name: "reorder", maxSpan: Minute, draw: drawReorder, frame: reorder})
	register(FaultCut, class{name: "one-way cut", perMinute: 6, draw: drawCut, frame: lose})
	register(FaultIsolate, class{name: "isolation", perMinute: 8, draw: drawHost, frame: isolate})
	register(FaultSplit, class{name: "partition", perMinute: 4, draw: drawSides, frame: split})
	register(FaultBridge, class{name: "bridge", perMinute: 3, draw: drawBridge, frame: split})
	register(FaultRing, class{name: "ring", perMinute: 2, draw: drawNothing, frame: ring})
	register(FaultClog, class{name: "clog", perMinute: 6, draw: drawCut, frame: clog, end: unclog})
	register(FaultNarrow, class{name: "bandwidth", perMinute: 3, draw: drawNarrow, frame: narrow})
	register(FaultReset, class{name: "snapshot reset", maxSpan: Minute, draw: rated(0.5),
		frame: reset})
	register(FaultCorrupt, class{name: "corrupted frame", maxSpan: Minute, draw: rated(0.01),
		frame: corrupt})
	register(FaultLate, class{name: "late frame", maxSpan: Minute, draw: drawLate, frame: late})
	register(FaultStranger, class{name: "stranger", maxSpan: Minute, draw: rated(0.01),
		frame: stranger})
	register(FaultForeign, class{name: "another history", maxSpan: Minute, draw: rated(0.05),
		frame: foreign})
}

// exponential draws from an exponential distribution, and multiplies one value in twenty by ten.
func (n *Network) exponential(mean core.Instant) core.Instant {
	d := -math.Log(1-n.w.network.Float64()) * float64(mean)
	if n.w.network.IntN(20) == 0 {
		d *= 10
	}
	return core.Instant(d)
}

func (n *Network) chance(p float64) bool { return n.w.network.Float64() < p }

func drawDelay(d *drawer, f *Fault) { f.Span = d.span(Millisecond, 100*Millisecond) }

func delay(n *Network, a *activeFault, f *frame) {
	f.delay += n.exponential(a.Span)
	n.w.countFault(a.Kind)
}

// lose drops frames of a link, all of them if Rate is zero.
func lose(n *Network, a *activeFault, f *frame) {
	if a.on(f.link) && (a.Rate == 0 || n.chance(a.Rate)) {
		f.lost = true
		n.w.countFault(a.Kind)
	}
}

func repeat(n *Network, a *activeFault, f *frame) {
	if n.chance(a.Rate) {
		f.repeated = true
		n.w.countFault(a.Kind)
	}
}

// replay sends an old frame again.
func replay(n *Network, a *activeFault, _ *frame) {
	if len(n.past) > 0 && n.chance(a.Rate) {
		n.carry(n.past[n.w.network.IntN(len(n.past))])
		n.w.countFault(a.Kind)
	}
}

func drawReorder(d *drawer, f *Fault) {
	f.Rate, f.Span = d.rate(0.3), d.span(Millisecond, 200*Millisecond)
}

func reorder(n *Network, a *activeFault, f *frame) {
	if n.chance(a.Rate) {
		f.delay += core.Instant(n.w.network.Int64N(int64(a.Span)))
		n.w.countFault(a.Kind)
	}
}

func drawCut(d *drawer, f *Fault) { f.Node, f.Peer = d.link() }

func isolate(n *Network, a *activeFault, f *frame) {
	if f.from == a.Node || f.to == a.Node {
		f.lost = true
		n.w.countFault(a.Kind)
	}
}

// drawSides draws one side of a partition: any set of hosts but none and all.
func drawSides(d *drawer, f *Fault) {
	f.Number = 1 + d.rng.Uint64N(max(uint64(1)<<d.options.Nodes-2, 1))
}

func drawBridge(d *drawer, f *Fault) {
	drawSides(d, f)
	f.Peer = d.host()
}

// split drops frames between the sides. The bridge belongs to both.
func split(n *Network, a *activeFault, f *frame) {
	side := func(id core.NodeID) uint64 { return n.w.inSet(a.Number, id) }
	if side(f.from) != side(f.to) && f.from != a.Peer && f.to != a.Peer {
		f.lost = true
		n.w.countFault(a.Kind)
	}
}

func ring(n *Network, a *activeFault, f *frame) {
	far := max(f.from, f.to) - min(f.from, f.to)
	if far != 1 && int(far) != len(n.w.Hosts)-1 {
		f.lost = true
		n.w.countFault(a.Kind)
	}
}

// clog keeps frames back until unclog delivers them in random order.
func clog(n *Network, a *activeFault, f *frame) {
	if !a.on(f.link) {
		return
	}
	if !f.lost && len(a.clogged) < maxClogged {
		a.clogged = append(a.clogged, *f)
		n.w.countFault(a.Kind)
	}
	f.lost = true
}

func unclog(w *World, a *activeFault) {
	w.network.Shuffle(len(a.clogged), func(i, k int) {
		a.clogged[i], a.clogged[k] = a.clogged[k], a.clogged[i]
	})
	for _, f := range a.clogged {
		w.Net.carry(f)
	}
}

func drawNarrow(d *drawer, f *Fault) { f.Rate = 2000 * math.Pow(500, d.rng.Float64()) }

// narrow delays frames as a slow link does, and drops those that would wait for too long, as a full
// queue does.
func narrow(n *Network, a *activeFault, f *frame) {
	if a.free == nil {
		a.free = map[link]core.Instant{}
	}
	start := max(a.free[f.link], n.w.now)
	if start-n.w.now > 2*Second {
		f.lost = true
	} else {
		a.free[f.link] = start + core.Instant(float64(len(f.bytes))/a.Rate*float64(Second))
		f.delay += a.free[f.link] - n.w.now
	}
	n.w.countFault(a.Kind)
}

func reset(n *Network, a *activeFault, f *frame) {
	if (f.kind == core.MsgSnapshotChunk || f.kind == core.MsgSnapshotAck) && n.chance(a.Rate) {
		f.lost = true
		n.w.countFault(a.Kind)
	}
}

// corrupt flips a bit of a frame. The receiver must reject it.
func corrupt(n *Network, a *activeFault, f *frame) {
	if !n.chance(a.Rate) {
		return
	}
	f.bytes = slices.Clone(f.bytes)
	bit := n.w.network.IntN(8 * len(f.bytes))
	f.bytes[bit/8] ^= 1 << (bit % 8)
	f.corrupt = true
}

func drawLate(d *drawer, f *Fault) { f.Rate, f.Span = d.rate(0.05), d.span(Second, 20*Second) }

func late(n *Network, a *activeFault, f *frame) {
	if n.chance(a.Rate) {
		f.delay += core.Instant(n.w.network.Int64N(int64(a.Span)))
	}
}

// stranger sends an additional message of an unknown group, or a request for a vote from an unknown
// node, as a removed node does.
func stranger(n *Network, a *activeFault, f *frame) {
	if !n.chance(a.Rate) {
		return
	}
	n.inject(a, f, func(m *core.Message) bool {
		if m.Kind == core.MsgPreVote || m.Kind == core.MsgVote {
			m.From = core.NodeID(len(n.w.Hosts) + 1 + n.w.network.IntN(3))
			m.Term += core.Term(n.w.network.IntN(3))
		} else {
			m.Group += 98
		}
		return true
	})
}

// foreign sends an additional message as from a node of another cluster with the same id. The
// receiver must know the history of its own cluster.
func foreign(n *Network, a *activeFault, f *frame) {
	if !n.chance(a.Rate) || n.w.Host(f.to).history.ID == 0 {
		return
	}
	n.inject(a, f, func(m *core.Message) bool {
		if m.History() == 0 {
			return false
		}
		m.SetHistory(m.History() + 1)
		m.Term += core.Term(n.w.network.IntN(3))
		for i := range m.Entries {
			m.Entries[i].Term = m.Term
		}
		return true
	})
}

// inject sends the message of a frame once more, with a change. change reports whether the message
// is suitable.
func (n *Network) inject(a *activeFault, f *frame, change func(m *core.Message) bool) {
	messages, _, err := codec.Limits{}.DecodeFrame(nil, f.bytes)
	if err != nil || len(messages) != 1 || !change(&messages[0]) {
		return // the frame is corrupt, or the message not suitable
	}
	other := *f
	if other.bytes, err = (codec.Limits{}).AppendFrame(nil, messages); err == nil {
		n.carry(other)
		n.w.countFault(a.Kind)
	}
}
