package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// A node has room for a replica if it can hold it, and its other machines still grow afterwards:
//
//	        it can hold it       its other machines grow
//	memory  used + need ≤ Stall  used + need ≤ GrowthCeiling(largest of them) − Resume
//	disk    need ≤ RoomBytes     need ≤ RoomBytes − GrowthBytes
//
// The names are those of package capacity. The figures of a node include the replicas that it is to
// get. Only the first column holds
//   - on a node without other machines, so that a full machine fits an equal node; a small default
//     machine does not count;
//   - on a successor of a drained node, for all replicas of that drain; see findSuccessors;
//   - for a replica that IsRebuilt, because a lost replica is worse than refused growth;
//   - for a replica that is negligible.
//
// An empty replica fits everywhere, except that a new machine does not fit a node above Peak: each
// takes memory for its script, so that enough of them would end the node.

const (
	// negligibleShare: replicas that together take at most this fraction of the memory of a node, or
	// of its GrowthBytes, do not decide whether its machines grow.
	negligibleShare = 1024
	// equalShare: a node that lacks at most this fraction of the memory of another is as large.
	equalShare = 32
	// restoreTime is how long a cluster with only restored machines counts as empty.
	restoreTime = time.Hour
	// maxExplained is the number of nodes whose figures an error states.
	maxExplained = 3
)

// IsNegligible reports whether a replica with so much memory need not be among the facts that
// place another machine on a node with this limit, which may be zero.
func IsNegligible(memory, limit int64) bool {
	return memory <= cmp.Or(limit/negligibleShare, replicaCost)
}

// tenants describes the machines of a node whose growth a replica must not stop.
type tenants struct {
	exist   bool
	largest int64 // in memory
	added   Share // by the negligible replicas of this placement
}

// tenantsOf returns those that a node has now.
func tenantsOf(d *directory.Directory, o Offer) (t tenants) {
	for id, held := range o.Held {
		if g := d.Group(id); g != nil && g.State != directory.Dropped ||
			id == core.DefaultGroup && !o.hasSmallDefault() {
			t.exist, t.largest = true, max(t.largest, held.Memory)
		}
	}
	return t
}

// hasSmallDefault judges by the memory or, if the limit of that is unknown, by the disk.
func (o Offer) hasSmallDefault() bool {
	held := o.Held[core.DefaultGroup]
	if o.MemoryLimit == 0 {
		return held.Bytes <= capacity.SmallDefault.Of(max(o.RoomBytes, 0))
	}
	return held.Memory <= capacity.SmallDefault.Of(o.MemoryLimit)
}

// IsEmpty reports whether a cluster has no machine but a small default, and none is being placed.
// With a backup that keeps its name, those that are being restored, or were within restoreTime, do
// not count: they come one by one.
func IsEmpty(d *directory.Directory, f Facts, keepsName bool, now time.Time) bool {
	for _, o := range f.Offers {
		if !o.hasSmallDefault() {
			return false
		}
	}
	for _, need := range f.Needs {
		if need.IsUnplaced && !keepsName {
			return false
		}
	}
	return !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
		return g.State != directory.Dropped && !(keepsName && isJustRestored(d, g, now))
	})
}

// isJustRestored reports whether a group was made from a backup within restoreTime. A recovered one
// also continues a history, and has Replaces only until it is Ready. Then it is known by the group
// that it has replaced, which was dropped later and stays until its nodes are back or removed.
func isJustRestored(d *directory.Directory, g *directory.Group, now time.Time) bool {
	return g.History.After != 0 && g.Epoch == 1 && g.Replaces == 0 &&
		now.Sub(time.Unix(0, g.Changed)) < restoreTime &&
		!slices.ContainsFunc(d.Groups, func(old *directory.Group) bool {
			return old.History.ID == g.History.After && old.Name == g.Name && old.Changed > g.Changed
		})
}

// RoomOn returns a function that fails, with the figures, unless a node has room for a replica.
func RoomOn(d *directory.Directory, f Facts, id core.NodeID) func(Need) error {
	l := newLayout(d, f)
	l.expect(d.Plan)
	return l.node(id).checkRoom
}

// checkRoom is fits with the figures. n may be nil.
func (n *node) checkRoom(need Need) error {
	if n == nil || n.fits(need) {
		return nil
	}
	return fmt.Errorf("the replica needs at least %s", explain([]*node{n}, need))
}

// fits reports whether a node may have the space and the memory for a replica.
func (n *node) fits(need Need) bool { return n.hasMemory(need) && n.hasSpace(need) }

func (n *node) hasMemory(need Need) bool {
	if n.MemoryLimit == 0 {
		return true
	}
	if need.Memory == 0 {
		return !need.isNew || !n.isNearlyOutOfMemory()
	}
	return need.Memory <= n.spareMemory(need)
}

func (o Offer) isNearlyOutOfMemory() bool {
	return o.MemoryLimit > 0 && o.MemoryUsed > capacity.Peak.Of(o.MemoryLimit)
}

func (n *node) hasSpace(need Need) bool {
	return !n.hasAnswered || need.Bytes == 0 || need.Bytes <= n.spareBytes(need)
}

// spareMemory returns the memory that a node can give to a replica.
func (n *node) spareMemory(need Need) int64 {
	if n.guardsMemory(need) {
		return n.growthCeiling() - capacity.Resume.Of(n.MemoryLimit) - n.MemoryUsed
	}
	return capacity.Stall.Of(n.MemoryLimit) - n.MemoryUsed
}

// spareBytes returns the space that a node can give to a replica.
func (n *node) spareBytes(need Need) int64 {
	if n.guardsSpace(need) {
		return n.RoomBytes - n.GrowthBytes
	}
	return n.RoomBytes
}

// guards reports whether a replica must let the machines of a node grow, unless it is negligible.
func (n *node) guards(need Need) bool {
	return n.tenants.exist && !n.isSuccessor && !need.IsRebuilt
}

// guardsMemory reports whether a replica must leave the machines of a node the memory to grow.
func (n *node) guardsMemory(need Need) bool {
	return n.guards(need) && n.tenants.added.Memory+need.Memory > n.MemoryLimit/negligibleShare
}

// guardsSpace is guardsMemory for the disk. A small machine grows within the reserve, so it has no
// GrowthBytes.
func (n *node) guardsSpace(need Need) bool {
	return n.guards(need) && n.GrowthBytes > 0 &&
		n.tenants.added.Bytes+need.Bytes > n.GrowthBytes/negligibleShare
}

func (n *node) growthCeiling() int64 {
	return capacity.GrowthCeiling(n.MemoryLimit, n.tenants.largest)
}

// crowds reports whether a replica fits a node only because it IsRebuilt, or the node is a
// successor.
func (n *node) crowds(need Need) bool {
	guarded := *n
	guarded.isSuccessor, need.IsRebuilt = false, false
	return !guarded.fits(need)
}

// isShort reports whether a node would be short of space or memory with a replica.
func (n *node) isShort(need Need) bool {
	return n.isShortOfSpace(need) || n.isShortOfMemory(need.Memory)
}

// isShortOfSpace reports whether a node would have no space for the next snapshot of a replica,
// which is written beside the old one.
func (n *node) isShortOfSpace(need Need) bool {
	return n.hasAnswered && n.RoomBytes <= 2*need.Bytes
}

// isShortOfMemory reports whether a node would warn of its memory after this placement, with so
// many more bytes.
func (n *node) isShortOfMemory(more int64) bool {
	return n.MemoryLimit > 0 && n.MemoryUsed-n.leaving+more > capacity.Warning.Of(n.MemoryLimit)
}

// usedShare returns the fraction of its memory that a node would then use.
func (n *node) usedShare(more int64) float64 {
	return float64(n.MemoryUsed-n.leaving+more) / float64(max(n.MemoryLimit, 1))
}

// reserve adds a replica that a node is to get to its figures, less what it holds of it already.
func (n *node) reserve(need Need, held Share) {
	bytes, memory := max(need.Bytes-held.Bytes, 0), max(need.Memory-held.Memory, 0)
	n.RoomBytes, n.MemoryUsed = n.RoomBytes-bytes, n.MemoryUsed+memory
	n.expected = Share{n.expected.Bytes + bytes, n.expected.Memory + memory}
	if n.Held != nil {
		n.tenants.exist, n.tenants.largest = true, max(n.tenants.largest, need.Memory)
		n.GrowthBytes = max(n.GrowthBytes, need.Bytes)
	}
}

// add is reserve for a replica that this placement gives to the node.
func (n *node) add(need Need) {
	n.reserve(need, Share{})
	if need.Bytes <= n.GrowthBytes/negligibleShare {
		n.tenants.added.Bytes += need.Bytes
	}
	if need.Memory <= n.MemoryLimit/negligibleShare {
		n.tenants.added.Memory += need.Memory
	}
}

// expectReplicas reserves what the nodes of a group do not show yet.
func (g *group) expectReplicas() {
	for _, n := range g.on {
		mayArrive := g.IsMoving() && !slices.Contains(g.From, n.ID) // without From, any replica may
		switch held, isListed := n.Held[g.ID]; {
		case g.State == directory.Creating || mayArrive:
			n.reserve(g.need, held)
		case !isListed && n.StatesMemory > 0 && IsNegligible(g.need.Memory, n.MemoryLimit): // omitted
		case !isListed && n.Held != nil: // it has moved there since the node answered
			n.reserve(g.need, held)
		case n.Held != nil: // it may lag, or not have measured the state yet; logs differ in any case
			n.reserve(Need{Memory: g.need.Memory}, held)
		}
	}
}

// expectUnplaced reserves the machines that other requests are placing on all nodes.
func (l *layout) expectUnplaced(d *directory.Directory, f Facts) {
	for id, need := range f.Needs {
		if need.IsUnplaced && d.Group(id) == nil {
			for _, n := range l.nodes {
				n.reserve(need, Share{})
			}
		}
	}
}

// expect reserves the replicas of moves that have not begun, and adds them to the loads.
func (l *layout) expect(plan []directory.Move) {
	for _, m := range plan {
		if n := l.node(m.To); n != nil {
			n.reserve(l.needs[m.Group], Share{})
			n.weight += l.needs[m.Group].weight()
		}
		if n := l.node(m.From); n != nil {
			n.weight -= l.needs[m.Group].weight()
		}
	}
}

// explain returns what a replica needs, why it does not fit some nodes, and what to do.
func explain(nodes []*node, need Need) string {
	var needs, lacking, reasons []string
	if slices.ContainsFunc(nodes, func(n *node) bool { return !n.hasMemory(need) }) {
		memory := inUnits(cmp.Or(need.Memory, replicaCost))
		needs, lacking = append(needs, memory+" of memory"), append(lacking, "memory")
	}
	if slices.ContainsFunc(nodes, func(n *node) bool { return !n.hasSpace(need) }) {
		needs, lacking = append(needs, inUnits(need.Bytes)+" of disk"), append(lacking, "disk space")
	}
	for _, n := range nodes[:min(len(nodes), maxExplained)] {
		reasons = append(reasons, n.figures(need))
	}
	if rest := len(nodes) - maxExplained; rest > 0 {
		reasons = append(reasons, fmt.Sprintf("%d more of the nodes lack free capacity", rest))
	}
	return fmt.Sprintf("%s, but %s. Give the nodes more %s, delete data, or drop a machine",
		strings.Join(needs, " and "), strings.Join(reasons, "; "), strings.Join(lacking, " and "))
}

// figures returns why a replica does not fit a node.
func (n *node) figures(need Need) string {
	var has, bound string
	isExpecting := n.expected.Bytes > 0
	spare := n.spareBytes(need)
	if n.hasMemory(need) {
		has = fmt.Sprintf("has %s free on its disk beyond the reserve", inUnits(n.RoomBytes))
		if n.guardsSpace(need) {
			bound = ", and its other machines stop growing below " + inUnits(n.GrowthBytes)
		}
	} else {
		has = fmt.Sprintf("uses %s of its %s of memory", inUnits(n.MemoryUsed), inUnits(n.MemoryLimit))
		spare, isExpecting = n.spareMemory(need), n.expected.Memory > n.MemoryLimit/negligibleShare
		bound = ", and stalls at " + inUnits(capacity.Stall.Of(n.MemoryLimit))
		if need.Memory == 0 {
			bound = ", and takes no new machine above " + inUnits(capacity.Peak.Of(n.MemoryLimit))
		} else if n.guardsMemory(need) {
			bound = ", and its other machines stop growing at " + inUnits(n.growthCeiling())
		}
	}
	if isExpecting {
		has += " with the replicas that it is to get"
	}
	return fmt.Sprintf("node %d %s%s, so it can take %s", n.ID, has, bound, inUnits(spare))
}

// inUnits has three digits; the usual two hide that a replica needs more than a node can take.
func inUnits(bytes int64) string { return humanize.IBytesN(uint64(max(bytes, 0)), 3) }
