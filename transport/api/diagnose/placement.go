package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// How long a move, a creation or a drop may take before that is a finding.
const (
	blockedFor = 30 * time.Second // if a node that it needs takes no part
	slowFor    = 10 * time.Minute // otherwise: a large state has to be copied
)

func byName(a, b *directory.Group) int { return strings.Compare(a.Name, b.Name) }

// groups returns the groups of the directory in a state, in the order of their names.
func (v *View) groups(s directory.State) []*directory.Group {
	list := slices.DeleteFunc(slices.Clone(v.census.Directory.Groups),
		func(g *directory.Group) bool { return g.State != s })
	slices.SortStableFunc(list, byName)
	return list
}

// obstacle returns why a node cannot take or keep a replica of a group, or nothing.
func (v *View) obstacle(g *directory.Group, id core.NodeID) string {
	for _, h := range v.census.Nodes {
		if h.Node != id || h.Error != "" {
			continue
		}
		if r := v.find(id); r != nil && r.Group != nil {
			if d := r.Node.Status.Disk; d != nil && d.State != core.DiskOK {
				return fmt.Sprintf("the disk of node %d is %s", id, d.State)
			}
		}
		if r := v.surveyed[replicaID{g.ID, id}]; r != nil && r.Error != "" {
			return fmt.Sprintf("node %d: %s", id, r.Error)
		}
		return ""
	}
	return fmt.Sprintf("node %d does not answer", id)
}

// addIfStuck adds a group to a finding if its last change, which needs some nodes, is overdue.
func (v *View) addIfStuck(f *merged, g *directory.Group, what string, needs []core.NodeID) {
	age := time.Duration(v.now() - g.Changed).Round(time.Second)
	if age < blockedFor {
		return
	}
	for _, id := range needs {
		if why := v.obstacle(g, id); why != "" {
			f.add(g.Name, []core.NodeID{id}, "%s for %v; %s", what, age, why)
			return
		}
	}
	if age >= slowFor {
		f.add(g.Name, needs, "%s for %v", what, age)
	}
}

var causeMoveStuck = declareCause(cause{
	name: "move_stuck", severity: Warning, subject: subjectMachines,
	page:      "docs/operate/machines.md#placement",
	isSymptom: true,
	scope:     ofMachine,
	meaning:   "The move of a replica does not end.",
})

// stuckMoves detects moves that do not end, or cannot begin.
func stuckMoves(v *View) []Finding {
	f, d := newMerged(Warning, causeMoveStuck), v.census.Directory
	for _, m := range v.machines {
		switch g := m.group; {
		case !g.IsMoving():
		case g.Cancelled:
			v.addIfStuck(f, g, fmt.Sprintf("cancelled, and returning to the nodes %v", g.From),
				slices.Concat(g.From, g.Replicas))
		case m.Leader == nil: // it needs a majority of the old replicas
			v.addIfStuck(f, g, fmt.Sprintf("moving from the nodes %v without a leader", g.From),
				slices.Concat(g.From, g.Replicas))
		default:
			v.addIfStuck(f, g, fmt.Sprintf("moving to the nodes %v", g.Replicas), g.Replicas)
		}
	}
	for _, m := range d.Plan {
		if to, _ := d.Node(m.To); to.Down && d.Group(m.Group) != nil {
			why := "is down"
			if v.Runs(m.To) || v.isSurveyed(m.To) {
				why = "runs, but has not answered the leader of " + core.DefaultMachine
			}
			f.add(d.Group(m.Group).Name, []core.NodeID{m.To}, "waits for node %d, which %s", m.To, why)
		}
	}
	mayCancel := len(d.Plan) > 0 || slices.ContainsFunc(v.machines, func(m *machine) bool {
		return m.group.IsMoving() && !m.group.Cancelled && m.Leader != nil
	})
	return f.end("the move of %s is not finishing", func(name string) {
		f.advise(describe(name), seeOthers())
		if mayCancel {
			f.adviseIf(persists(), run("tidelock cluster rebalance --cancel"))
		}
	})
}

var causeCreateStuck = declareCause(cause{
	name: "create_stuck", severity: Warning, subject: subjectMachines,
	page:      "docs/operate/machines.md#what-can-go-wrong",
	isSymptom: true,
	scope:     ofMachine,
	meaning:   "The creation of a machine does not end.",
})

// stuckCreations detects machines that do not become ready.
func stuckCreations(v *View) []Finding {
	f := newMerged(Warning, causeCreateStuck)
	for _, g := range v.groups(directory.Creating) {
		if g.Seed != nil && v.history != 0 && g.Seed.History != v.history {
			f.add(g.Name, g.Replicas, "it began before the cluster was recovered, and will not continue")
		} else {
			v.addIfStuck(f, g, fmt.Sprintf("being created on the nodes %v", g.Replicas), g.Replicas)
		}
	}
	return f.end("the creation of %s is not finishing", func(name string) {
		f.advise(describe(name), seeOthers())
		f.adviseLoss(when(ifPersists, nil, "this persists, and its data are not needed"),
			Loss{Machines: []string{name}}, describe(name), dropMachine(name))
	})
}

var causeDropStuck = declareCause(cause{
	name: "drop_stuck", severity: Warning, subject: subjectMachines,
	page:      "docs/operate/machines.md#drop-a-machine",
	isSymptom: true,
	scope:     ofMachine,
	meaning:   "The drop of a machine does not end.",
})

// stuckDrops detects replicas of dropped machines that are not deleted.
func stuckDrops(v *View) []Finding {
	f := newMerged(Warning, causeDropStuck)
	for _, g := range v.groups(directory.Dropped) {
		var left []core.NodeID
		for _, r := range g.Removed {
			// The directory is about to forget a node that was given up.
			if !v.isGivenUp(r.Node) && !slices.Contains(ids(v.gone), r.Node) {
				left = append(left, r.Node)
			}
		}
		if left != nil {
			v.addIfStuck(f, g, fmt.Sprintf("dropped, and not deleted on the nodes %v", left), left)
		}
	}
	return f.end("old replicas of %s are not deleted", func(string) {
		f.advise(start(f.Nodes...))
		newAdviser(v, &f.Finding).adviseToRemove(f.Nodes[0])
	})
}

var causeUnknownReplica = declareCause(cause{
	name: "unknown_replica", severity: Warning, subject: subjectMachines,
	page:  "docs/operate/machines.md#what-can-go-wrong",
	scope: ofMachine, isTransient: true,
	meaning: "A node has a replica of a machine that the cluster does not list, as after a " +
		"restore. The node keeps it.",
})

// unknownReplicas detects replicas that the directory neither wants nor tells a node to delete.
func unknownReplicas(v *View) []Finding {
	f := newMerged(Warning, causeUnknownReplica)
	for _, h := range v.census.Nodes {
		for _, r := range h.Replicas {
			if g := v.census.Directory.Group(r.Group); g != nil {
				if _, isRemoved := g.Removal(h.Node); isRemoved || isHolder(g, h.Node) {
					continue
				}
			}
			if v.movedFrom(r.Group, h.Node) != nil {
				continue // the node is about to delete it
			}
			f.add(nameOf(r), []core.NodeID{h.Node}, "node %d has group %d, with entries up to %d", h.Node,
				r.Group, r.LastIndex)
		}
	}
	return f.end("the cluster does not list replicas of %s that nodes have; they are kept, and serve "+
		"no client", func(string) {
		f.saw("an earlier data directory may have been put back, or a restore or a recovery of the " +
			"cluster may have rolled the list of machines back")
		f.adviseToReplace()
	})
}

// adviseToReplace adds the remedy for replicas that no command deletes: their node leaves.
func (f *Finding) adviseToReplace() {
	id := f.Nodes[0]
	f.adviseIf(when(ifChosen, nil, "the space is needed"), addNode(),
		run("tidelock cluster drain %d", id), run("tidelock cluster remove %d", id),
		do(actRetire, "stop node %d, and keep its data directory if the data are needed", id).at(id))
}

// hasRoomFor reports whether there are as many nodes as a machine has replicas.
func (v *View) hasRoomFor(m *machine) bool { return v.room() >= len(m.group.Replicas) }

// room returns the number of nodes that can take a replica.
func (v *View) room() (n int) {
	for _, node := range v.census.Directory.Nodes {
		if !node.Draining && v.isMember(node.ID) && v.isSurveyed(node.ID) {
			n++
		}
	}
	return max(n, 1)
}

// placedOn returns the machines that have a replica on a node, and those of them that are not known
// to work without it.
func (v *View) placedOn(id core.NodeID) (all, dependent []string) {
	for _, m := range v.machines {
		if !isHolder(m.group, id) {
			continue
		}
		all = append(all, m.group.Name)
		if !m.worksWithout(id) {
			dependent = append(dependent, m.group.Name)
		}
	}
	return all, dependent
}

// movedFrom returns the machine of a group if its leader confirms that a node is not a member, and
// otherwise nil.
func (v *View) movedFrom(g core.GroupID, id core.NodeID) *machine {
	if m := v.byGroup[g]; m != nil && m.Leader != nil && !m.isMember(id) {
		return m
	}
	return nil
}

var causeSharedZone = declareCause(cause{
	name: "shared_zone", severity: Warning, subject: subjectMachines,
	page:    "docs/operate/machines.md#placement",
	scope:   ofMachine,
	meaning: "A machine's replicas could be in more zones.",
})

// sharedZones detects machines with a replica that could be in a zone with fewer of the others.
// A node without a zone is no alternative: its host may be in any.
func sharedZones(v *View) []Finding {
	f, d := newMerged(Warning, causeSharedZone), v.census.Directory
	if d.IsMoving() || v.Leader == nil && v.RemoteLeader == nil { // no move can begin
		return nil
	}
	counts := map[core.NodeID]int{}
	for _, m := range v.machines {
		for _, id := range m.group.Replicas {
			counts[id]++
		}
	}
	for _, m := range v.machines {
		zones, fullest := map[string][]core.NodeID{}, ""
		for _, id := range m.group.Replicas {
			if n, _ := d.Node(id); n.Zone != "" {
				if zones[n.Zone] = append(zones[n.Zone], id); len(zones[n.Zone]) > len(zones[fullest]) {
					fullest = n.Zone
				}
			}
		}
		if i := slices.IndexFunc(d.Nodes, func(n directory.Node) bool {
			return n.Zone != "" && !n.Down && !n.Draining &&
				counts[n.ID] < directory.MaxNodeReplicas &&
				!slices.Contains(m.group.Replicas, n.ID) && len(zones[n.Zone])+1 < len(zones[fullest])
		}); i >= 0 {
			f.add(m.group.Name, zones[fullest], "the nodes %v are in zone %s, and node %d is not",
				zones[fullest], fullest, d.Nodes[i].ID)
		}
	}
	return f.end("replicas of %s share a zone needlessly", func(string) {
		f.advise(rebalance()...)
	})
}
