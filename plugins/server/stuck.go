package server

import (
	"context"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// stopWait is how long a node that stops waits for a command or a query.
	stopWait = 10 * time.Second
	// stuckPoll is the time between two checks for such a call after stopWait.
	stuckPoll = 100 * time.Millisecond
)

// runUnlessStuck is run, but also returns once watchStop has given up. A goroutine cannot be ended
// from outside. So run then continues to wait, with the store open and the directory locked.
func runUnlessStuck(ctx context.Context, c Config, started func(core.Host, string)) error {
	ended := make(chan error, 2) // for watchStop and for run
	c.giveUp = func(err error) { ended <- err }
	go func() { ended <- run(ctx, c, started) }() // ends with the node
	return <-ended
}

// watchStop gives up on a node that has been stopping for stopWait, as soon as a long command or
// query runs. It returns early if ctx ends.
func (p *parts) watchStop(ctx context.Context) {
	select {
	case <-p.leading.ctx.Done(): // the node begins to stop
	case <-ctx.Done():
		return
	}
	for pause := stopWait; sleep.For(ctx, pause) == nil; pause = stuckPoll {
		if call := p.replicas.Blocking(); call != "" {
			p.config.giveUp(fmt.Errorf("server: the node has not stopped within %v: %s has not "+
				"returned. A machine must not call its own node. Acknowledged writes are durable, and %s "+
				"stays locked until that call returns or the process ends", stopWait, call, p.config.Dir))
			// A backup that waits for the machine may keep runPrepared from leaving the cluster.
			_ = p.node.Close() // runPrepared gets the same error
			return
		}
	}
}
