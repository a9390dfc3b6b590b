package engine

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// The leader of a machine hands over if most commits of slowPeriod wait slowWait for its disk, and
// is not preferred for yieldTime. All are in nanoseconds.
const (
	slowWait   core.Instant = 100e6
	slowPeriod core.Instant = 10e9
	yieldTime  core.Instant = 600e9
)

// watchDisk fills in the fields of c that make a leader with a slow disk hand over.
func (e *Engine) watchDisk(c *raft.Config) {
	tick := core.Instant(e.config.Tick)
	ticks := func(d core.Instant) int { return int((d + tick - 1) / tick) }
	c.SlowWaitTicks = cmp.Or(c.SlowWaitTicks, ticks(slowWait))
	c.SlowPeriodTicks = cmp.Or(c.SlowPeriodTicks, ticks(slowPeriod))
	c.YieldTicks = cmp.Or(c.YieldTicks, ticks(yieldTime))
}
