package reconcile

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

const (
	// maxStuckGroups is the length of core.StuckReplicas.Groups at most.
	maxStuckGroups = 5

	millisecond core.Instant = 1e6
)

// Silent returns core.DiscoveryStatus.Silent as of the last Step.
func (r *Reconciler) Silent() (nodes []core.SilentNode) {
	for _, n := range r.healing.nodes {
		since, isSilent := r.silent[n.Node]
		if !isSilent || n.Replicas == 0 {
			continue
		}
		n.SilentMS, n.MovesInMS = int64((r.now-since)/millisecond), -1
		if r.heals() {
			left := max(r.config.ReplaceAfter-(r.now-since), 0)
			n.MovesInMS = int64((left + millisecond - 1) / millisecond)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// heals reports whether replicas leave silent nodes.
func (r *Reconciler) heals() bool { return r.config.ReplaceAfter > 0 }

// isGone reports whether a node has been silent for Config.ReplaceAfter while this one has led.
// Nothing in the directory marks such a node, so no further move begins once it answers.
func (r *Reconciler) isGone(id core.NodeID) bool {
	since, isSilent := r.silent[id]
	n, _ := r.directory.Node(id)
	return r.heals() && isSilent && n.Down && r.now-since >= r.config.ReplaceAfter
}

// downNodes returns an empty report for each node that is down and still silent.
func (r *Reconciler) downNodes() (nodes []core.SilentNode) {
	for _, n := range r.directory.Nodes {
		if _, isSilent := r.silent[n.ID]; isSilent && n.Down {
			nodes = append(nodes, core.SilentNode{Node: n.ID})
		}
	}
	return nodes
}

// tally adds a group to the report of a node. cause is empty unless the replica is stuck.
func tally(n *core.SilentNode, g *directory.Group, cause string) {
	n.Replicas++
	if cause == "" {
		if g.IsMoving() {
			n.Moving++
		}
		return
	}
	at, found := slices.BinarySearchFunc(n.Stuck, cause, func(s core.StuckReplicas, c string) int {
		return cmp.Compare(s.Cause, c)
	})
	if !found {
		n.Stuck = slices.Insert(n.Stuck, at, core.StuckReplicas{Cause: cause})
	}
	s := &n.Stuck[at]
	s.Count++
	if len(s.Groups) < maxStuckGroups {
		s.Groups = append(s.Groups, g.ID)
	}
}
