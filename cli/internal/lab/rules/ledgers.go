package rules

import (
	"context"
	"math/rand/v2"
)

// rushClients write without a pause during a Rush, each at most rushWrites times.
const rushClients, rushWrites = 6, 25

// Add starts clients on a new machine.
func (l *Ledgers) Add(name string) {
	c := l.config
	c.Seed = l.seeds.Uint64()
	l.startOn(name, c, l.period().Truth)
}

// Has reports whether clients write to a machine.
func (l *Ledgers) Has(name string) bool { return l.all[name] != nil }

// Follow makes the clients of all machines use the members of t.
func (l *Ledgers) Follow(t Truth) {
	for _, w := range l.all {
		w.Tell(t)
	}
}

// Rush adds clients that write to a machine without a pause, until stop is called.
func (l *Ledgers) Rush(name string) (stop func()) {
	w, rush := l.all[name], new(crew)
	for range rushClients {
		w.start(rush, func(w *Workload, ctx context.Context, r *rand.Rand) {
			c := w.newCaller(r)
			defer c.close()
			at := pick(r, w.period().Nodes)
			for i := 0; i < rushWrites && ctx.Err() == nil; i++ {
				c.call(Native, at, w.write("0"))
			}
		})
	}
	return rush.stop
}

// End ends the clients of a machine, and returns the verdict on their writes. If the machine works,
// the verdict also covers its ledger.
func (l *Ledgers) End(name string, works bool) Verdict {
	w := Writer{l.all[name]}
	delete(l.all, name)
	return w.End(works)
}
