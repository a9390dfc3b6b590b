package rules

import (
	"context"
	"math/rand/v2"
)

// rushClients write without a pause during a Rush, each at most rushWrites times.
const rushClients, rushWrites = 6, 25

// Rush adds clients that write without a pause, until stop is called.
func (w Writer) Rush() (stop func()) {
	rush := new(crew)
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
