package core

// LogClock computes the time of a log: the Entry.Time of an entry proposed now.
//
// That is the wall clock, unless the time of an earlier entry is ahead of it. Then the time of the
// log continues from that entry, a tenth slower than the monotonic clock, until the wall clock has
// caught up. So it never goes back, and never stands still, which would delay the timers of a
// machine. The zero LogClock has seen no entry.
type LogClock struct {
	time  int64   // Unix ns, at the instant since
	since Instant // the instant at which time was read
}

// MaxClockError is how far the wall clock of a leader may differ from the time of the majority, in
// nanoseconds: 5 s. Beyond it, entries get the time of the majority.
const MaxClockError = 5_000_000_000

// IsFreshClock reports whether a voter's clock, of which a report arrived at an instant, still
// counts. Nobody would notice that the clock of a silent voter has been corrected.
func IsFreshClock(at, now Instant) bool { return now-at <= freshClockAge }

// freshClockAge is the age up to which the report of a clock counts, in nanoseconds: 3 s.
const freshClockAge = 3_000_000_000

// logClockSlew: while it is ahead, the time of a log runs 1/logClockSlew slower than the clock.
const logClockSlew = 10

// Saw records that an entry has this time, at the instant now.
func (c *LogClock) Saw(now Instant, time int64) {
	if time > c.ahead(now) {
		c.time, c.since = time, now
	}
}

// Read returns the time of the log at the instant now, when the wall clock shows wall.
func (c *LogClock) Read(now Instant, wall int64) int64 {
	c.Saw(now, wall)
	return c.ahead(now)
}

// ahead returns the time of the log without the wall clock.
func (c *LogClock) ahead(now Instant) int64 {
	passed := int64(max(now-c.since, 0))
	return c.time + passed - passed/logClockSlew
}
