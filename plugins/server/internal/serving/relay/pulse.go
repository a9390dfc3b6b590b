package relay

import "sync/atomic"

// hangTicks is how long Config.Ping may take before the node counts as hung.
const hangTicks = 10

// pulse tracks whether the event loop of this node runs. The relay has its own goroutine, so it
// would keep sessions alive in which no request is ever answered. While the loop hangs, the relay
// therefore ignores the asking nodes, which turn to other replicas after Config.Silence.
type pulse struct {
	isPending atomic.Bool // Config.Ping has not returned
	ticks     int         // since it was called
}

func (p *pulse) isHung() bool { return p.ticks >= hangTicks && p.isPending.Load() }

// tick calls Config.Ping of a relay at intervals while other nodes have sessions.
func (p *pulse) tick(r *Relay) {
	p.ticks++
	if r.config.Ping == nil || len(r.inbound) == 0 || p.isPending.Load() || p.ticks < resendTicks {
		return
	}
	p.ticks = 0
	p.isPending.Store(true)
	r.running.Go(func() { // ends once the loop runs, or has ended
		r.config.Ping()
		p.isPending.Store(false)
	})
}
