package cluster

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// SplitMembers returns the members of the cluster in two lists. The dead ones are silent learners
// without replicas, which replaced hosts leave behind. No request asks them or waits for them.
func (s *State) SplitMembers() (present, dead []core.NodeID) {
	var missing []core.NodeID
	if s.config.Missing != nil {
		missing = s.config.Missing()
	}
	return splitMembers(s.config.Node, s.Group(core.DefaultGroup).Members, s.Directory(), missing)
}

// Holders returns the nodes that a named machine needs, in ascending order.
func (s *State) Holders() []core.NodeID { return holdersIn(s.Directory()) }

// Keepers returns the members that may have the data of a group on their disks. These include the
// nodes that the group has left, until they have deleted their replicas.
func (s *State) Keepers(id core.GroupID) []core.NodeID { return keepersIn(s.Directory(), id) }

func keepersIn(d *directory.Directory, id core.GroupID) []core.NodeID {
	g, ids := d.Group(id), []core.NodeID{}
	if g == nil {
		return ids
	}
	for _, n := range d.Nodes {
		if _, isRemoved := g.Removal(n.ID); isRemoved || slices.Contains(g.Holders, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func splitMembers(
	self core.NodeID, members []core.MemberStatus, d *directory.Directory, missing []core.NodeID,
) (present, dead []core.NodeID) {
	var holders []core.NodeID
	if len(missing) > 0 {
		holders = holdersIn(d)
	}
	for _, m := range members {
		n, isKnown := d.Node(m.ID)
		isListedUp := isKnown && !n.Down
		answersLeader := m.Alive || isListedUp
		isSilent := m.ID != self && slices.Contains(missing, m.ID) && !answersLeader
		isIdle := m.Role == "learner" && !m.Outgoing && !slices.Contains(holders, m.ID)
		if isSilent && isIdle {
			dead = append(dead, m.ID)
		} else {
			present = append(present, m.ID)
		}
	}
	return present, dead
}

// holdersIn returns the nodes with a replica that is in use, or that a drop has to wait for.
func holdersIn(d *directory.Directory) []core.NodeID {
	holders := map[core.NodeID]bool{}
	for _, g := range d.Groups {
		for _, id := range g.Holders {
			holders[id] = true
		}
		if g.State == directory.Dropped && g.MayAdmit() {
			for _, r := range g.Removed {
				holders[r.Node] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(holders))
}
