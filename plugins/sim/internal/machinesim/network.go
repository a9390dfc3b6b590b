package machinesim

import (
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// maxDelay bounds the delay of a late message. It is longer than a move and the move back.
const maxDelay = 8 * second

// network holds the faults of the links between hosts.
type network struct {
	cuts                 []*cut
	loss, repeated, late float64 // probabilities for each message
}

// cut separates some hosts from the others.
type cut struct {
	side  []core.NodeID
	stops func(core.GroupID) bool // selects the groups whose messages are lost
}

func everyGroup(core.GroupID) bool      { return true }
func defaultGroup(g core.GroupID) bool  { return g == core.DefaultGroup }
func machineGroups(g core.GroupID) bool { return g != core.DefaultGroup }

func address(id core.NodeID) core.Addr { return core.Addr(strconv.Itoa(int(id))) }

// separate adds a cut, and returns the function that removes it.
func (n *network) separate(stops func(core.GroupID) bool, side ...core.NodeID) (join func()) {
	c := &cut{side, stops}
	n.cuts = append(n.cuts, c)
	return func() { n.cuts = slices.DeleteFunc(n.cuts, func(o *cut) bool { return o == c }) }
}

// links reports whether the messages of a group pass between two hosts.
func (n *network) links(a, b core.NodeID, g core.GroupID) bool {
	return !slices.ContainsFunc(n.cuts, func(c *cut) bool {
		return c.stops(g) && slices.Contains(c.side, a) != slices.Contains(c.side, b)
	})
}

// Send implements core.Transport. Each message has its own frame and fate.
func (p *process) Send(to core.Addr, messages []core.Message) {
	w, n := p.w, &p.w.network
	id, err := strconv.Atoi(string(to))
	if err != nil || !p.isRunning() {
		return
	}
	for i := range messages {
		m := &messages[i]
		if m.Kind == core.MsgAppend {
			w.ledger(m.Group).leads(p.id, m.Term, m.Commit)
		}
		if !n.links(p.id, core.NodeID(id), m.Group) || w.chance(n.loss) {
			continue
		}
		frame, err := codec.Limits{}.AppendFrame(nil, messages[i:i+1])
		w.must(err)
		w.trace = (w.trace ^ uint64(w.now) ^ uint64(crc32.ChecksumIEEE(frame))) * 0x9e3779b97f4a7c15
		recoveries := w.recoveries // one takes longer than any message
		arrive := func() {
			if w.recoveries == recoveries {
				w.host(core.NodeID(id)).receive(frame)
			}
		}
		w.after(w.delay(w.chance(n.late)), arrive)
		if w.chance(n.repeated) {
			w.after(w.delay(w.chance(0.5)), arrive)
		}
	}
}

// Close implements core.Transport.
func (p *process) Close() error { return nil }

// delay draws the latency of a message.
func (w *world) delay(isLate bool) core.Instant {
	if isLate {
		return w.span(millisecond, maxDelay)
	}
	return w.span(millisecond/10, millisecond)
}

func (h *host) receive(frame []byte) {
	if p := h.process; p != nil {
		var err error
		p.events.Messages, _, err = codec.Limits{}.DecodeFrame(p.events.Messages, frame)
		h.w.must(err)
		p.wake()
	}
}
