package stats

import (
	"math/bits"
	"time"
)

// Latency estimates how long calls run in the machine, from a sample of them. It leaves out the
// wait for the log and the network.
type Latency struct {
	// Counts[i] is the number of calls that took up to Bound(i), and longer than Bound(i-1). The last
	// one has all longer calls, too.
	Counts [24]uint64 `json:"counts"`
	NS     uint64     `json:"ns"` // of all these calls
	MaxNS  uint64     `json:"max_ns"`
}

// Bound returns 2^i µs.
func (*Latency) Bound(i int) time.Duration { return time.Microsecond << i }

func (l *Latency) add(took time.Duration, calls uint64) {
	i := bits.Len64(uint64(max(took-1, 0) / time.Microsecond))
	l.Counts[min(i, len(l.Counts)-1)] += calls
	l.NS, l.MaxNS = l.NS+calls*uint64(took), max(l.MaxNS, uint64(took))
}

func (l *Latency) merge(other *Latency) {
	for i, n := range other.Counts {
		l.Counts[i] += n
	}
	l.NS, l.MaxNS = l.NS+other.NS, max(l.MaxNS, other.MaxNS)
}

// Count returns the number of calls that the sample stands for.
func (l *Latency) Count() (n uint64) {
	for _, count := range l.Counts {
		n += count
	}
	return n
}

// quantile estimates a quantile by linear interpolation within its bucket. It is zero without
// calls.
func (l *Latency) quantile(q float64) uint64 {
	rank, lo := q*float64(l.Count()), 0.0
	for i, n := range l.Counts {
		hi := min(float64(l.Bound(i)), float64(l.MaxNS))
		if n > 0 && rank <= float64(n) {
			return uint64(lo + (hi-lo)*rank/float64(n))
		}
		rank, lo = rank-float64(n), hi
	}
	return l.MaxNS
}
