package capacitysim

import (
	"fmt"
	"strings"
)

// counter is a case that seeds have to reach.
type counter int

// The counters.
const (
	accepted counter = iota
	delayed
	refusedByMemory
	refusedByDisk
	stalledByMemory
	stalledByDisk
	braked
	barred
	fetched
	snapshotSent
	snapshotAsked
	caughtUp
	restarted
	separated
	paused
	memoryTaken
	limitLowered
	diskTaken
	counters // their number
)

var counterNames = [counters]string{
	"command accepted", "command answered with busy", "refusal by memory", "refusal by disk",
	"look at a stall by memory", "look at a stall by disk", "look at a braked replica",
	"leader barred", "snapshot fetched",
	"chunk of a snapshot sent", "snapshot taken early", "node caught up",
	"node restarted", "node cut off", "node paused", "memory taken", "limit lowered", "disk taken",
}

// coverage counts how often each case was reached.
type coverage [counters]int

func (w *world) count(c counter) { w.coverage[c]++ }

func (w *world) countIf(c counter, is bool) {
	if is {
		w.count(c)
	}
}

func (c coverage) String() string {
	var b strings.Builder
	for i, name := range counterNames {
		fmt.Fprintf(&b, "%9d %s\n", c[i], name)
	}
	return b.String()
}
