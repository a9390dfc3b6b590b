package placement

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Starts checks and places the moves that begin while some facts are recent. It reads all groups
// once, and then accounts for each move that begins, so no two moves count on the same room.
type Starts struct {
	layout  *layout
	drained *node                          // the node whose successors are marked
	begun   map[core.GroupID][]core.NodeID // the nodes that were last reserved for each group
}

// NewStarts returns the Starts for a directory. It is outdated once the nodes of that change.
func NewStarts(d *directory.Directory, f Facts) *Starts {
	return &Starts{layout: newLayout(d, f), begun: map[core.GroupID][]core.NodeID{}}
}

// Check fails, with the figures, if the target of a planned move has no room for it any more. The
// other planned moves do not count: each is checked when it begins.
func (s *Starts) Check(d *directory.Directory, m directory.Move) error {
	if slices.Contains(s.begun[m.Group], m.To) { // an earlier attempt has reserved the room
		return nil
	}
	from := s.layout.node(m.From)
	if from != nil && !from.Draining {
		from = nil
	}
	s.markSuccessors(d, from)
	return s.layout.node(m.To).checkRoom(s.layout.needs[m.Group])
}

// markSuccessors marks those of a drained node, which may be nil, and no others.
func (s *Starts) markSuccessors(d *directory.Directory, drained *node) {
	if drained == s.drained {
		return
	}
	for _, n := range s.layout.nodes {
		n.isSuccessor = false
	}
	s.drained = drained
	if drained != nil {
		s.layout.findSuccessors(d, drained)
	}
}

// Repair returns the nodes and the leader for a group with replicas on nodes that were removed.
func (s *Starts) Repair(g *directory.Group) ([]core.NodeID, core.NodeID, error) {
	return s.rebuild(g, len(g.Replicas))
}

// Complete returns the nodes and the leader for a group that Grows.
func (s *Starts) Complete(g *directory.Group) ([]core.NodeID, core.NodeID, error) {
	return s.rebuild(g, g.Wanted)
}

func (s *Starts) rebuild(g *directory.Group, replicas int) ([]core.NodeID, core.NodeID, error) {
	need := s.layout.needs[g.ID]
	need.IsRebuilt = true
	return s.layout.fill(g, s.layout.among(g.Replicas), replicas, need)
}

// Begin accounts for the move of a group to some nodes. It may be repeated.
func (s *Starts) Begin(g *directory.Group, on []core.NodeID, leader core.NodeID) {
	need := s.layout.needs[g.ID]
	for _, n := range s.layout.among(on) {
		if !slices.Contains(g.Replicas, n.ID) && !slices.Contains(s.begun[g.ID], n.ID) {
			n.reserve(need, Share{})
			n.count(need, 1)
		}
	}
	if n := s.layout.node(leader); n != nil && leader != g.Leader && s.begun[g.ID] == nil {
		n.leaders++
	}
	s.begun[g.ID] = on
}
