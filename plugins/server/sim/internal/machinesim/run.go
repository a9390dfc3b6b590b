package machinesim

import (
	"io"
	"math/rand/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// turmoil is how long the operator, clients and faults act.
const turmoil = 25 * second

// draw returns the options of a seed.
func draw(seed uint64, log io.Writer) options {
	rng := rand.New(rand.NewPCG(seed, 0))
	o := options{seed: seed, nodes: 3 + rng.IntN(5), voters: 3, zones: 1 + rng.IntN(3), log: log}
	if o.nodes >= 5 && rng.IntN(2) == 0 {
		o.voters = 5
	}
	o.snapshotEntries = []int{8, 30, 100, 10_000}[rng.IntN(4)]
	o.replaceAfter = []core.Instant{0, 3 * second, 3 * second, 5 * second}[rng.IntN(4)]
	return o
}

// run runs the world of a seed up to its rest, or to a violation.
func run(seed uint64, log io.Writer) *world {
	w := newWorld(draw(seed, log))
	w.Logf("%d nodes, %d voters, %d zones, snapshots after %d entries, healing after %d s", w.nodes,
		w.voters, w.zones, w.snapshotEntries, w.replaceAfter/second)
	if !w.begin() {
		return w
	}
	for _, name := range names[:w.Rand.IntN(4)] {
		w.hosts[0].process.create(name, 3, nil, 0)
	}
	w.addUser()
	w.Pass(second / 2)
	if w.Chance(0.6) {
		w.enableAccess()
	}
	w.Pass(second / 2)
	level := func(most float64) float64 { return most * float64(w.Rand.IntN(3)) / 2 }
	w.crashes, w.hesitation, w.regret = level(0.15), level(0.05), level(0.5)
	w.act(operations, w.Span(second/5, second/2))
	w.act(faults, w.Span(second/2, 3*second))
	if w.replaceAfter > 0 {
		w.act(outages, w.Span(2*second, 8*second))
	}
	w.serve()
	if w.Chance(0.3) {
		w.After(w.Span(0, turmoil/2), w.setBack)
	}
	w.Pass(turmoil)
	w.heal()
	w.awaitHealing()
	w.rest()
	for _, epilogue := range []func(){w.replaceHosts, w.returnLate} {
		if w.replaceAfter > 0 && w.Violation == nil && w.Chance(0.5) {
			epilogue()
		}
	}
	return w
}

// begin enables the directory, and waits until all nodes are in it.
func (w *world) begin() bool {
	w.Repeat(second/4, func() bool {
		w.keepMembers()
		return true
	})
	ok := w.Until(restLimit, func() bool {
		if p := w.leader(core.DefaultGroup); p != nil && !w.truth.IsEnabled() {
			p.change(directory.Change{Op: directory.OpEnable})
		}
		return w.unrest() == nil
	})
	if !ok {
		w.Fail(ruleRest, "at the beginning: %v", w.unrest())
	}
	w.addUser()
	return ok
}

// serve makes clients send requests until all is healed.
func (w *world) serve() {
	w.Repeat(40*millisecond, func() bool {
		w.request()
		return !w.healed
	})
}

// act runs actions at a mean interval until all is healed. Each world has its own weights, so that
// some concentrate on a few actions.
func (w *world) act(actions []action, mean core.Instant) {
	var urn []action
	for _, a := range actions {
		for range a.weight * []int{1, 1, 2, 6}[w.Rand.IntN(4)] {
			urn = append(urn, a)
		}
	}
	w.Repeat(mean, func() bool {
		if h := pick(w, w.hosts, (*host).isUp); h != nil && !w.healed {
			urn[w.Rand.IntN(len(urn))].run(h.process)
		}
		return !w.healed
	})
}
