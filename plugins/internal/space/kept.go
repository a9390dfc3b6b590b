package space

import (
	"fmt"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// The results that are kept for idempotency keys and sessions are in each snapshot. The log does
// not show their size, and no deletion frees them, so each disk limits them.
const (
	// maxKeptShare: keys take at most this fraction of a disk, and so do the replies of sessions.
	maxKeptShare = 8
	// minKeysShare: keys may take this fraction even of a full disk, because deletions have keys too.
	// In two snapshots, that is half of the default reserve.
	minKeysShare = 4 * reserveShare
	// minKeptLimit is the least of both limits, in bytes. It holds some thousand short results.
	minKeptLimit = 1 << 20
	// minNamedKept is the size from which a refusal may name kept results, in bytes.
	minNamedKept = 256 << 10
)

// newlyKept returns the bytes of kept results that the newest snapshot does not have.
func (g *group) newlyKept() int64 { return max(g.kept-g.keptThen, 0) }

// keptLimits returns the bytes of keys and of replies that the machines of this node may keep.
func (v *view) keptLimits() (keys, replies int64) {
	keys, replies = math.MaxInt64, math.MaxInt64
	keysOf, repliesOf := map[core.NodeID]int64{}, map[core.NodeID]int64{}
	for id, r := range v.rooms {
		if r.size > 0 {
			keysOf[id], repliesOf[id] = v.keysLimit(r), r.size/maxKeptShare
		}
	}
	for _, g := range v.groups {
		keys, replies = min(keys, g.agreed(keysOf)), min(replies, g.agreed(repliesOf))
	}
	return max(keys, minKeptLimit), max(replies, minKeptLimit)
}

// keysLimit returns the bytes of keys that leave a disk the room for its largest snapshot. A result
// needs space twice: in a snapshot, and in the next one.
func (v *view) keysLimit(r *room) int64 {
	var held, unsaved, largest int64
	for _, g := range v.groups {
		held += g.keys
		if slices.ContainsFunc(g.members, func(m core.Member) bool { return m.ID == r.node }) {
			unsaved, largest = unsaved+g.newlyKept(), max(largest, g.size)
		}
	}
	if !r.binds(largest) {
		return r.size / maxKeptShare
	}
	spare := r.free - unsaved - r.needs(grows, largest)
	return min(max(held+spare/2, r.size/minKeysShare), r.size/maxKeptShare)
}

// nameKept returns a sentence for a refusal if kept results are a quarter of a machine or more.
func nameKept(kept, size int64) string {
	if kept < max(minNamedKept, size/4) {
		return ""
	}
	return fmt.Sprintf("Results kept for idempotency keys and sessions take %s; no deletion frees "+
		"them, but they expire after an hour. ", inUnits(kept))
}
