// Package histogram counts durations in a fixed number of buckets. Up to 128 ns each duration has
// its own bucket; above that, the width of a bucket is less than 1/64 of its durations, so a
// quantile is at most 1/64 too large. The memory does not depend on the number of durations.
package histogram

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// fineBits is the number of bits after the highest bit that select the bucket of a duration.
	fineBits = 6
	// maxBits bounds durations: 2^maxBits ns is 18 minutes. Longer ones count as 18 minutes.
	maxBits = 40
	buckets = (maxBits - fineBits + 1) << fineBits
)

// Histogram counts durations. Its methods may be called from several goroutines; a read that
// overlaps with Add may or may not include the duration. The zero value is empty.
type Histogram struct {
	counts [buckets]atomic.Uint64
	max    atomic.Int64
}

// Add counts a duration; a negative one counts as 0.
func (h *Histogram) Add(d time.Duration) {
	d = min(max(d, 0), 1<<maxBits-1)
	h.counts[bucket(uint64(d))].Add(1)
	for seen := h.max.Load(); int64(d) > seen && !h.max.CompareAndSwap(seen, int64(d)); {
		seen = h.max.Load()
	}
}

// bucket returns the number of the bucket of a duration: the duration itself below 2·2^fineBits;
// above, a combination of the fineBits after the highest bit and of their shift.
func bucket(d uint64) int {
	shift := max(bits.Len64(d)-fineBits-1, 0)
	return shift<<fineBits + int(d>>shift)
}

// upper returns the longest duration in a bucket.
func upper(bucket int) time.Duration {
	shift := max(bucket>>fineBits-1, 0)
	return time.Duration((uint64(bucket-shift<<fineBits)+1)<<shift - 1)
}

// Merge adds the counts of another histogram.
func (h *Histogram) Merge(o *Histogram) {
	for i := range o.counts {
		if n := o.counts[i].Load(); n > 0 {
			h.counts[i].Add(n)
		}
	}
	if longest := o.max.Load(); longest > h.max.Load() {
		h.max.Store(longest)
	}
}

// Count returns the number of durations.
func (h *Histogram) Count() uint64 {
	var n uint64
	for i := range h.counts {
		n += h.counts[i].Load()
	}
	return n
}

// Max returns the longest duration, or 0 if the histogram is empty.
func (h *Histogram) Max() time.Duration { return time.Duration(h.max.Load()) }

// Quantile returns the duration that a share q of all, from 0 to 1, does not exceed; 0 if the
// histogram is empty.
func (h *Histogram) Quantile(q float64) time.Duration {
	rank := max(uint64(math.Ceil(q*float64(h.Count()))), 1)
	var n uint64
	for i := range h.counts {
		if n += h.counts[i].Load(); n >= rank {
			return min(upper(i), h.Max())
		}
	}
	return h.Max()
}
