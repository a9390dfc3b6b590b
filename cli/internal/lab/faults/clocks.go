package faults

import (
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

const month = 30 * 24 * time.Hour

func clocks() whole.Part {
	return whole.Part{
		Name: "clocks", Kind: whole.Fault, Odds: 50, Breaks: []whole.Trait{whole.ExactClocks},
		Strikes: []whole.Strike{
			{Name: "step a clock", Weight: 4, Begin: stepClock},
			{Name: "step all clocks", Weight: 1, AtRest: true, Begin: stepAllClocks},
		},
	}
}

func hasWrongClock(w *whole.World) bool {
	return slices.ContainsFunc(w.Truth.Nodes, func(n rules.Node) bool { return n.Clock != 0 })
}

// stepClock sets one clock wrong, unless another is.
func stepClock(w *whole.World) bool {
	if hasWrongClock(w) {
		return false
	}
	id := w.Shuffled()[0]
	w.Node(id).Clock = whole.Pick(w, month, month, -month, time.Minute, -time.Minute, 8*time.Second)
	if w.Node(id).Clock > 0 && mayHaveFewReplicas(w) {
		w.Truth.MachineLogsMayBeAhead = true
	}
	w.Tell("step a clock")
	w.Host(id).SetClock(w.Node(id).Clock)
	return true
}

// mayHaveFewReplicas reports whether a named machine may have less than three replicas.
func mayHaveFewReplicas(w *whole.World) bool {
	isFew := func(n int) bool { return n < 3 }
	return slices.ContainsFunc(slices.Collect(maps.Values(w.Replicas)), isFew) ||
		slices.ContainsFunc([]string{"one-replica", "moves", "machines", "settings", "saving",
			"restore-all"}, w.Has)
}

// stepAllClocks leaves the time of the log ahead, by less than the hour for which the keys of
// commands are remembered.
func stepAllClocks(w *whole.World) bool {
	const step = 20 * time.Minute
	if hasWrongClock(w) {
		return false
	}
	for _, id := range w.IDs() {
		w.Node(id).Clock = step
	}
	w.Allow("log_ahead")
	w.Tell("step all clocks")
	for _, id := range w.IDs() {
		w.Host(id).SetClock(step)
	}
	w.Pass(w.Between(time.Second, 3*time.Second))
	w.Heal()
	return true
}
