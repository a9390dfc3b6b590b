package virtual

import (
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// MaxDelay bounds the delay of a late message. It is longer than a move and the move back.
const MaxDelay = 8 * Second

// Network holds the faults of the links between hosts. The zero value has none, but lets messages
// overtake each other.
type Network struct {
	Loss, Repeated, Late float64 // probabilities for each message
	IsOrdered            bool    // all messages take the same time, unless they are repeated

	Drops func(from, to core.NodeID) bool // selects links that fail in one direction; nil: none

	cuts []*cut
}

// cut separates some hosts from the others.
type cut struct {
	side  []core.NodeID
	stops func(core.GroupID) bool // selects the groups whose messages are lost
}

// EveryGroup makes Separate stop all messages.
func EveryGroup(core.GroupID) bool { return true }

// Address returns the address of a host.
func Address(id core.NodeID) core.Addr { return core.Addr(strconv.Itoa(int(id))) }

// HostAt returns the host that has an address.
func HostAt(addr core.Addr) (core.NodeID, bool) {
	id, err := strconv.Atoi(string(addr))
	return core.NodeID(id), err == nil
}

// Separate adds a cut, and returns the function that removes it.
func (n *Network) Separate(stops func(core.GroupID) bool, side ...core.NodeID) (join func()) {
	c := &cut{side, stops}
	n.cuts = append(n.cuts, c)
	return func() { n.cuts = slices.DeleteFunc(n.cuts, func(o *cut) bool { return o == c }) }
}

// Links reports whether the messages of a group pass between two hosts.
func (n *Network) Links(a, b core.NodeID, g core.GroupID) bool {
	return !slices.ContainsFunc(n.cuts, func(c *cut) bool {
		return c.stops(g) && slices.Contains(c.side, a) != slices.Contains(c.side, b)
	})
}

// Transmit encodes a message, draws its fate, and calls arrive with each copy that arrives.
func (w *World) Transmit(from, to core.NodeID, m core.Message, arrive func([]core.Message)) {
	n := &w.Network
	if !n.Links(from, to, m.Group) || n.Drops != nil && n.Drops(from, to) || w.Chance(n.Loss) {
		return
	}
	frame, err := codec.Limits{}.AppendFrame(nil, []core.Message{m})
	w.Must(err)
	w.Trace = (w.Trace ^ uint64(w.now) ^ uint64(crc32.ChecksumIEEE(frame))) * 0x9e3779b97f4a7c15
	decode := func() {
		messages, _, err := codec.Limits{}.DecodeFrame(nil, frame)
		w.Must(err)
		arrive(messages)
	}
	if n.IsOrdered {
		w.After(Millisecond/2, decode)
	} else {
		w.After(w.Delay(w.Chance(n.Late)), decode)
	}
	if w.Chance(n.Repeated) {
		w.After(w.Delay(w.Chance(0.5)), decode)
	}
}

// Delay draws the latency of a message.
func (w *World) Delay(isLate bool) core.Instant {
	if isLate {
		return w.Span(Millisecond, MaxDelay)
	}
	return w.Span(Millisecond/10, Millisecond)
}
