package sim

import "github.com/tidelock-raft/tidelock/core"

// Clock models the clocks of a host: a monotonic one and the time of day. The zero Clock is exact.
type Clock struct {
	Drift float64 // relative error of the rate: 0.05 runs 5 % fast
	Jump  int64   // offset of the time of day, ns

	base  core.Instant // monotonic time at since
	since core.Instant // start of the current rate, or the end of a suspension
	back  core.Instant // when the time of day was last set back
}

// epoch is the time of day at the start of a world, Unix ns.
const epoch = 1_700_000_000e9

func (c Clock) now(at core.Instant) core.Instant {
	passed := max(at-c.since, 0)
	return c.base + passed + core.Instant(float64(passed)*c.Drift)
}

func (c Clock) wall(at core.Instant) int64 { return epoch + int64(c.now(at)) + c.Jump }

// span converts a duration of this clock to virtual time.
func (c Clock) span(d core.Instant) core.Instant {
	return core.Instant(float64(d) / (1 + c.Drift))
}

// pace changes the drift from now on. The monotonic time never decreases.
func (c *Clock) pace(at core.Instant, drift float64) {
	c.base, c.since, c.Drift = c.now(at), at, drift
}

// suspend stops the monotonic clock for a span, as a suspended computer does. The time of day
// continues. It reports whether the suspension may be invisible on both clocks: see jump.
func (c *Clock) suspend(at, span core.Instant) (hidden bool) {
	c.base, c.since = c.now(at), at+span
	c.Jump += int64(span)
	return c.back > 0 && at < c.back+Second
}

// jump changes the time of day. It reports whether that may hide a suspension from a node that
// compares two readings: the time of day was set back during the suspension or within a second of
// it, which is longer than any lease.
func (c *Clock) jump(at, span core.Instant) (hidden bool) {
	c.Jump += int64(span)
	if span >= 0 {
		return false
	}
	c.back = at
	return c.since > 0 && at < c.since+Second
}
