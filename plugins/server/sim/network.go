package sim

import (
	"hash/crc32"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// Network carries frames between hosts. Its exported fields can change at any time.
type Network struct {
	w    *World
	cut  map[link]bool
	held []frame // frames that Hold has kept back
	past []frame // a sample of earlier frames, for FaultReplay
	// older has bit i set if host i acts like versions up to 0.7, which neither set nor read the
	// disk of a MsgReadIndex.
	older uint64

	// Delay draws the latency of a frame. Loss and Repeat are probabilities.
	Delay  func() core.Instant
	Loss   float64
	Repeat float64
	// Hold, if set, selects messages that wait until Release.
	Hold func(m *core.Message) bool
}

// link is one direction between two hosts.
type link struct{ from, to core.NodeID }

const (
	maxClogged = 10_000 // frames that a FaultClog keeps back
	maxPast    = 64     // frames in Network.past
)

func newNetwork(w *World) *Network {
	n := &Network{w: w, cut: map[link]bool{}}
	n.Delay = func() core.Instant { return 100_000 + core.Instant(w.network.Int64N(900_000)) }
	return n
}

// Cut drops all frames from one host to another.
func (n *Network) Cut(from, to core.NodeID) { n.cut[link{from, to}] = true }

// Join reverts Cut.
func (n *Network) Join(from, to core.NodeID) { delete(n.cut, link{from, to}) }

// Isolate cuts all links from and to a host.
func (n *Network) Isolate(id core.NodeID) {
	for _, h := range n.w.Hosts {
		if h.ID != id {
			n.Cut(h.ID, id)
			n.Cut(id, h.ID)
		}
	}
}

// Partition cuts all links between hosts that are not on the same side. A host on no side is
// isolated.
func (n *Network) Partition(sides ...[]core.NodeID) {
	n.Heal()
	side := map[core.NodeID]int{}
	for i, ids := range sides {
		for _, id := range ids {
			side[id] = i + 1
		}
	}
	for _, a := range n.w.Hosts {
		for _, b := range n.w.Hosts {
			if a != b && (side[a.ID] == 0 || side[a.ID] != side[b.ID]) {
				n.Cut(a.ID, b.ID)
			}
		}
	}
}

// Heal reverts every Cut.
func (n *Network) Heal() { clear(n.cut) }

// Release delivers the frames that Hold has kept back, in order, and resets Hold.
func (n *Network) Release() {
	n.Hold = nil
	for _, f := range n.held {
		n.carry(f)
	}
	n.held = nil
}

// send sends each message in a separate frame, so that faults apply to single messages.
func (n *Network) send(from *Host, to core.Addr, messages []core.Message) {
	receiver := n.w.byAddr[to]
	for i := range messages {
		m := &messages[i]
		if m.Kind == core.MsgReadIndex && n.older&(1<<m.From|1<<m.To) != 0 {
			m.SetDisk(0)
		}
		n.w.Report.Messages++
		n.w.tell(func(o Observer) { o.Sent(from, m) })
		data, err := codec.Limits{}.AppendFrame(nil, messages[i:i+1])
		if err != nil {
			n.w.Fail("wire", "host %d: encode %v to %d: %v", from.ID, m.Kind, m.To, err)
			return
		}
		n.w.record(traceMessage, from.ID, uint64(crc32.ChecksumIEEE(data)))
		if receiver == nil {
			continue
		}
		request := core.RequestKind(m.Round)
		f := frame{link: link{from.ID, receiver.ID}, kind: m.Kind, bytes: data,
			incarnation: receiver.incarnation,
			change:      request == core.RequestChange || request == core.RequestTransfer}
		if n.Hold != nil && n.Hold(m) {
			n.held = append(n.held, f)
			continue
		}
		n.dispatch(f)
	}
}

// dispatch applies the active faults to a frame and delivers it unless it is lost.
func (n *Network) dispatch(f frame) {
	for _, a := range n.w.active {
		if change := classes[a.Kind].frame; change != nil {
			change(n, a, &f)
		}
	}
	if f.lost && f.kind == core.MsgForward {
		n.w.countState(StateForwardLost)
	}
	if f.lost || n.cut[f.link] || n.w.network.Float64() < n.Loss {
		return
	}
	if !f.corrupt {
		n.remember(f)
	}
	n.carry(f)
	if f.repeated || n.w.network.Float64() < n.Repeat {
		n.carry(f)
	}
}

// remember adds a frame to the sample for FaultReplay.
func (n *Network) remember(f frame) {
	f.repeated, f.delay = false, 0
	if len(n.past) < maxPast {
		n.past = append(n.past, f)
	} else if n.w.network.IntN(16) == 0 {
		n.past[n.w.network.IntN(maxPast)] = f
	}
}

func (n *Network) carry(f frame) {
	n.w.After(n.Delay()+f.delay, func() { n.arrive(f) })
}

func (n *Network) arrive(f frame) {
	h := n.w.Host(f.to)
	late := n.w.lastChange != 0 && n.w.now > n.w.lastChange
	if f.incarnation < h.firstIncarnation || late && f.change && f.kind == core.MsgForward {
		return
	}
	messages, _, err := codec.Limits{}.DecodeFrame(nil, f.bytes)
	switch {
	case f.corrupt && err != nil:
		n.w.countFault(FaultCorrupt)
		return
	case f.corrupt:
		n.w.Fail("wire", "host %d accepted a frame with a flipped bit: %v", f.to, messages)
		return
	case err != nil:
		n.w.Fail("wire", "host %d: decode: %v", f.to, err)
		return
	}
	if h.incarnation != f.incarnation && h.Up() {
		n.w.countFault(FaultLate)
	}
	h.deliver(messages)
}
