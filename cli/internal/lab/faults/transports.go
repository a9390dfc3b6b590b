package faults

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// transportSwaps changes the transport of the cluster by the steps of docs/operate/plugins.md.
func transportSwaps() whole.Part {
	var m *whole.Machine
	const name = "transport-swaps"
	return whole.Part{
		Name: name, Kind: whole.Command, Odds: 15, Needs: []whole.Trait{whole.Kept},
		Prepare: func(w *whole.World) { m = w.PlaceNamed(name, rules.Counter) },
		Start: func(w *whole.World) whole.Load {
			w.Create(m)
			return whole.Load{}
		},
		Strikes: []whole.Strike{{
			Name: "swap the transport", Weight: 3, AtRest: true,
			Begin: func(w *whole.World) bool {
				beginSwap(w, m.Name)
				return true
			},
		}},
	}
}

// swap is a change of the transport.
type swap struct {
	*whole.World
	machine string                         // has the script rules.Counter
	to      string                         // the new transport
	next    map[core.NodeID]whole.Listener // where each node listens by it
}

// beginSwap takes all steps of a swap or, half of the time, only the first few. Then the other
// faults of the round strike a cluster with two transports, and the swap ends after them.
func beginSwap(w *whole.World, machine string) {
	others := slices.DeleteFunc([]string{whole.TCP, whole.GRPC, whole.HTTP},
		func(name string) bool { return name == w.Transport() })
	s := swap{w, machine, whole.Pick(w, others...), map[core.NodeID]whole.Listener{}}
	var steps []func()
	for _, step := range []func(*whole.Host){s.runBoth, s.publish, s.runNew} {
		for _, id := range w.Shuffled() {
			steps = append(steps, func() { step(w.Host(id)) })
		}
	}
	first := whole.Pick(w, len(steps), 1+w.Rand.IntN(len(steps)))
	w.Note("swap the transport %s for %s", w.Transport(), s.to)
	s.take(steps[:first])
	w.Round.Admitted = []string{"crashes", "hangs", "cuts", "delays", "gateway"}
	w.AfterHeal(func() {
		s.take(steps[first:])
		s.end()
	})
}

func (s swap) judge() *rules.Judge {
	return s.Judge("swap", "No write fails because of a swap of the transport, and afterwards the "+
		"address of each member names the new one.")
}

// take takes some steps on a cluster without faults, while a client writes.
func (s swap) take(steps []func()) {
	s.Rest()
	if !s.Truth.MayHinder(s.IDs()[0]) { // a load may have used up the disks or the memory
		defer rules.WriteSteadily(s.Clients(), s.Truth, s.machine, s.judge())()
	}
	for _, step := range steps {
		step()
		s.Rest()
	}
}

// runBoth is step 1. The new transport gets the port to which the node would move next.
func (s swap) runBoth(h *whole.Host) {
	h.Moves++
	s.next[h.ID] = whole.Listener{Transport: s.to, Addr: h.PeerAddr()}
	h.Moves--
	s.restart(h, h.Listener(), s.next[h.ID])
}

// publish is step 2.
func (s swap) publish(h *whole.Host) {
	s.Must("cluster address", h.ID, s.next[h.ID])
}

// runNew is step 3.
func (s swap) runNew(h *whole.Host) { s.restart(h, s.next[h.ID]) }

func (s swap) restart(h *whole.Host, listeners ...whole.Listener) {
	s.Pass(s.Between(2*time.Second, 3*time.Second)) // a watch asks for the members each second
	End(s.World, fmt.Sprint("restart with ", listeners), rules.Stopped, h.ID)
	s.Pass(s.Between(0, time.Second))
	h.Listeners = listeners
	Restart(s.World, h.ID)
}

// end checks the addresses of the members, and makes the new transport that of all later starts.
func (s swap) end() {
	s.Rest()
	for _, id := range s.IDs() {
		m, err := s.Member(id)
		s.judge().Holds("addresses", err == nil && string(m.Addr) == s.next[id].String(),
			"node %d has the address %q (%v), want %s", id, m.Addr, err, s.next[id])
	}
	s.SetTransport(s.to)
	for _, id := range s.IDs() {
		h := s.Host(id)
		h.Listeners, h.Moves = nil, h.Moves+1
		h.Peers, h.Join = s.IDs(), true // a log that lacks the swap refuses other addresses in --peers
	}
}
