package faults

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// transportSwaps changes the transport of the cluster, by one restart of each node.
func transportSwaps() whole.Part {
	return swaps("transport", func(w *whole.World, to *whole.Plugins) {
		to.Transport = pickOther(w, to.Transport, whole.TCP, whole.GRPC, whole.HTTP)
	})
}

// storeSwaps does the same for the store.
func storeSwaps() whole.Part {
	p := swaps("store", func(w *whole.World, to *whole.Plugins) {
		to.Store = pickOther(w, cmp.Or(to.Store, "wal"), "wal", "pebble", "bbolt")
	})
	p.Claims, p.Breaks = []string{"the store"}, []whole.Trait{whole.WAL}
	return p
}

func pickOther(w *whole.World, present string, all ...string) string {
	return whole.Pick(w, slices.DeleteFunc(all, func(name string) bool { return name == present })...)
}

// swaps returns the part that swaps one kind of plugin. choose changes the present plugins.
func swaps(kind string, choose func(*whole.World, *whole.Plugins)) whole.Part {
	var m *whole.Machine
	name := kind + "-swaps"
	return whole.Part{
		Name: name, Kind: whole.Command, Odds: 15, Needs: []whole.Trait{whole.Kept},
		Prepare: func(w *whole.World) { m = w.PlaceNamed(name, rules.Counter) },
		Start: func(w *whole.World) whole.Load {
			w.Create(m)
			return whole.Load{}
		},
		Strikes: []whole.Strike{{
			Name: "swap the " + kind, Weight: 3, AtRest: true,
			Begin: func(w *whole.World) bool {
				s := swap{w, m.Name, w.Plugins()}
				choose(w, &s.to)
				s.begin()
				return true
			},
		}},
	}
}

// swap is a change of the plugins.
type swap struct {
	*whole.World
	machine string // has the script rules.Counter
	to      whole.Plugins
}

// begin restarts all nodes or, half of the time, only the first few. Then the other faults of the
// round strike a mixture, and the swap ends after them.
func (s swap) begin() {
	ids := s.Shuffled()
	first := whole.Pick(s.World, len(ids), 1+s.Rand.IntN(len(ids)))
	s.Note("swap %v for %v", s.Plugins(), s.to)
	s.restart(ids[:first])
	s.Round.Admitted = []string{"crashes", "hangs", "cuts", "delays", "gateway"}
	s.AfterHeal(func() {
		s.restart(ids[first:])
		s.end()
	})
}

func (s swap) judge() *rules.Judge {
	return s.Judge("swap", "No write fails because of a swap of the store or the transport, and "+
		"afterwards each member runs the new one.")
}

// restart restarts some nodes of a cluster without faults with the new plugins, while a client
// writes.
func (s swap) restart(ids []core.NodeID) {
	s.Rest()
	if !s.Truth.MayHinder(s.IDs()[0]) { // a load may have used up the disks or the memory
		defer rules.WriteSteadily(s.Clients(), s.Truth, s.machine, s.judge())()
	}
	for _, id := range ids {
		s.Pass(s.Between(2*time.Second, 3*time.Second)) // a watch asks for the members each second
		End(s.World, fmt.Sprint("restart with ", s.to), rules.Stopped, id)
		s.Pass(s.Between(0, time.Second))
		s.Host(id).Swapped = s.to
		Restart(s.World, id)
		s.Rest()
	}
}

// end checks the plugins of the members, and makes them those of all later starts.
func (s swap) end() {
	s.SetPlugins(s.to)
	for _, id := range s.IDs() {
		got := s.Host(id).Status()
		isNew := got.Transport == s.to.Transport && got.Store == cmp.Or(s.to.Store, got.Store)
		s.judge().Holds("plugins", isNew, "node %d runs %s and %s, want %v", id, got.Transport,
			got.Store, s.to)
	}
}
