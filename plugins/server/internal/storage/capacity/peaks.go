package capacity

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// peakShare: amounts of memory that differ by less than this fraction count as equal.
const peakShare = 32

// peaks tells how much memory a replica needs to follow the log from a snapshot on.
type peaks struct {
	since core.Index // see order
	most  int64

	last  int64  // the need in the last round
	marks []mark // of the entries after the newest snapshot; each needs less than the one before
}

// mark is the most memory that the entries up to an index have needed, after the mark before it.
type mark struct {
	index core.Index
	bytes int64
}

// notePeak adds a round to the peaks. They begin anew at a snapshot if the entries after it have
// needed less. The snapshot may have been begun long before it is seen. A replica that is behind
// must then fetch that snapshot, so the peaks begin anew only if they may not fit some node.
func (r *replica) notePeak(mayNotFit bool) {
	p, now := &r.peaks, r.footprint()
	need := now + max(r.Peak-r.size, 0)
	next := mark{r.Applied, max(need, p.last)} // the last round may have seen entries after its index
	p.last, p.most = need, max(p.most, next.bytes)
	for n := len(p.marks); n > 0 && !isClearlyLess(next.bytes, p.marks[n-1].bytes); n-- {
		next.bytes, p.marks = max(next.bytes, p.marks[n-1].bytes), p.marks[:n-1]
	}
	if n := len(p.marks); n == 0 || p.marks[n-1].index != next.index {
		p.marks = append(p.marks, next)
	}
	p.marks = slices.DeleteFunc(p.marks, func(m mark) bool { return m.index <= r.SnapshotIndex })
	if len(p.marks) > 0 {
		now = p.marks[0].bytes
	}
	if mayNotFit && isClearlyLess(now, p.most) {
		p.since, p.most = r.SnapshotIndex, now
	}
}

func isClearlyLess(a, b int64) bool { return a < b-b/peakShare }
