package engine

import "github.com/tidelock-raft/tidelock/core"

// overlap decides whether a read of raft may begin while others are in progress. Its queries then
// save half a round trip on average, but share their messages with fewer others. That pays only if
// the network is the limit, and not the processor. So reads overlap after a long run of reads that
// were all slow, with few queries waiting. One fast read shows that the others have only waited for
// a processor. Where processors are so busy that no read is fast, queries pile up.
type overlap struct {
	run int // consecutive slow reads with few queries waiting, at most minOverlapRun
}

const (
	// minOverlapTrip is the time that a slow read waits for its index at least, in nanoseconds.
	minOverlapTrip core.Instant = 500e3
	// maxOverlapQueries is the number of waiting queries that still counts as few.
	maxOverlapQueries = 6
	// minOverlapRun is the length of the run after which reads overlap.
	minOverlapRun = 64
	// maxOverlapped limits the reads in progress.
	maxOverlapped = 4
)

// confirmed records how long a read has waited for its index, and how many queries were waiting.
func (o *overlap) confirmed(took core.Instant, queries int) {
	if took < minOverlapTrip || queries > maxOverlapQueries {
		o.run = 0
		return
	}
	o.run = min(o.run+1, minOverlapRun)
}

// allows reports whether a read may begin beside this many others.
func (o *overlap) allows(others int) bool {
	return o.run == minOverlapRun && others < maxOverlapped
}

// unconfirmedQueries returns the number of queries that wait for a read index.
func (g *group) unconfirmedQueries() int {
	n := len(g.gathered)
	for i := range g.asked.Len() {
		n += len(g.asked.At(i).requests)
	}
	return n
}
