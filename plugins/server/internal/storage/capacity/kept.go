package capacity

import "github.com/tidelock-raft/tidelock/core"

// minKeptLimit is the least limit of keys and of replies, in bytes. It holds some thousand short
// results.
const minKeptLimit = 1 << 20

// keptLimits returns the bytes of results that the machines of this node may keep for idempotency
// keys and for sessions. These results are in each snapshot. The log does not show their size, and
// no deletion frees them, so each disk limits them.
func (g *Guard) keptLimits() (keys, replies int64) {
	type limits struct{ keys, replies int64 }
	ofDisk := map[core.NodeID]limits{}
	for _, n := range g.nodes {
		if n.disk != nil && n.disk.Size > 0 {
			ofDisk[n.id] = limits{g.keysLimit(n), mostKept.Of(n.disk.Size)}
		}
	}
	of := func(m *member) limits {
		if l, ok := ofDisk[m.id]; ok {
			return l
		}
		return limits{anyAmount, anyAmount}
	}
	keys, replies = anyAmount, anyAmount
	for _, r := range g.replicas {
		keys = min(keys, r.agreed(func(m *member) int64 { return of(m).keys }))
		replies = min(replies, r.agreed(func(m *member) int64 { return of(m).replies }))
	}
	return max(keys, minKeptLimit), max(replies, minKeptLimit)
}

// keysLimit returns the bytes of keys that leave the disk of a node the room for its largest
// snapshot. A result needs space twice: in a snapshot, and in the next one.
func (g *Guard) keysLimit(n node) int64 {
	var held, unsaved, largest int64
	for _, r := range g.replicas {
		held += r.KeyBytes
		if r.isAnyMember(func(m member) bool { return m.id == n.id }) {
			unsaved, largest = unsaved+r.next.newlyKept, max(largest, r.next.size)
		}
	}
	d := n.disk
	if !d.binds(largest) {
		return mostKept.Of(d.Size)
	}
	spare := d.Free - unsaved - d.needs(grows, largest)
	return min(max(held+spare/2, leastKeys.Of(d.Size)), mostKept.Of(d.Size))
}
