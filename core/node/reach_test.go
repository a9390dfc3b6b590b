package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// withReach returns a world whose nodes are cut off after 10 s, and its leader.
func withReach(t *testing.T, nodes int) (*world, *host) {
	w := newWorld(t, 5, nodes)
	for _, h := range w.hosts {
		h.handler.config.CutOffAfter, h.handler.greetAt = int64(10*second), w.now
	}
	leader := w.awaitLeader()
	w.sleep(minute)
	return w, leader
}

func (h *host) isCutOff() bool { return (&Node{handler: h.handler}).IsCutOff(core.DefaultGroup) }

// isolate cuts all links of a host.
func (h *host) isolate() {
	for _, other := range h.w.hosts {
		h.w.cut[[2]core.NodeID{h.id, other.id}], h.w.cut[[2]core.NodeID{other.id, h.id}] = true, true
	}
}

// wantNoCutOff lets time pass in which no host is cut off.
func (w *world) wantNoCutOff(d core.Instant) {
	w.t.Helper()
	for end := w.now + d; w.now < end; w.sleep(tick) {
		for _, h := range w.hosts {
			if h.isCutOff() {
				w.t.Fatalf("node %d is cut off at %d ms", h.id, w.now/1e6)
			}
		}
	}
}

func TestNodeIsCutOffUntilItHearsAQuorum(t *testing.T) {
	w, leader := withReach(t, 3)
	leader.isolate()
	w.wantNoCutOff(10 * second)
	w.run(second, "cut-off node", leader.isCutOff)
	clear(w.cut)
	heard := func() bool { return !(&Node{handler: leader.handler}).IsSilent(leader.id%3 + 1) }
	w.run(second, "contact", heard)
	w.wantNoCutOff(minute)
}

func TestPauseDoesNotCountAsSilence(t *testing.T) {
	w, leader := withReach(t, 3)
	leader.isolate()
	w.sleep(2 * second)
	for i := range w.queue {
		w.queue[i].at += minute
	}
	w.now += minute
	w.wantNoCutOff(9 * second)
	w.run(2*second, "cut-off node", leader.isCutOff)
}

func TestEndlessElectionCutsNoNodeOff(t *testing.T) {
	w, _ := withReach(t, 4)
	w.administer(core.RequestChange, core.Change{
		Steps: []core.ChangeStep{{Op: core.ChangeDemote, Node: 4}},
	})
	w.sleep(minute)
	w.tamper = func(m core.Message) []core.Message {
		if m.Kind == core.MsgAppend || m.Kind == core.MsgVoteReply {
			return nil
		}
		return []core.Message{m}
	}
	w.wantNoCutOff(5 * minute)
	if w.leader() != nil {
		t.Error("the election has ended")
	}
}
