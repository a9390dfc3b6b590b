package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// This file has the remedies for a lost replica that no node can take.

// adviseToEndDrains adds a remedy for each drained node that answers, and has no replica of a
// group. It leaves out the nodes in the zones of the replicas that answer, if sparesZones is set.
func (v *View) adviseToEndDrains(f *Finding, g *directory.Group, sparesZones bool) {
	d := v.census.Directory
	for _, n := range d.Nodes {
		sharesZone := slices.ContainsFunc(g.Replicas, func(id core.NodeID) bool {
			other, _ := d.Node(id)
			return n.Zone != "" && other.Zone == n.Zone && !other.Down
		})
		isFree := v.isMember(n.ID) && v.isSurveyed(n.ID) && !isHolder(g, n.ID)
		isBarredByZone := sparesZones && sharesZone
		if !n.Draining || !isFree || isBarredByZone {
			continue
		}
		before := len(f.Remedies)
		f.adviseIf(when(ifChosen, []core.NodeID{n.ID}, "node %d may hold replicas again", n.ID),
			run("raft-client cluster drain %d --cancel", n.ID))
		if len(f.Remedies) > before {
			f.saw("node %d is drained, and has no replica of machine %s; a drain outlasts the "+
				"replacement of a host that keeps the id", n.ID, g.Name)
		}
	}
}

// adviseOnVacancy adds the remedies for a machine with a leader that lists a removed node, unless a
// move may be about to replace that node.
func (v *View) adviseOnVacancy(f *Finding, m *machine, removed core.NodeID) {
	d := v.census.Directory
	isUnplaced := v.Leader != nil && slices.Contains(m.group.Replicas, removed) && !d.IsAdvancing()
	switch {
	case !v.hasRoomFor(m):
		v.adviseToEndDrains(f, m.group, false)
		f.advise(addNode().saying("no node is left for its replica; add one, and start it as " +
			"this prints"))
	case isUnplaced:
		f.saw("%s: no move replaces the replica; unless the removal was seconds ago, no other node has "+
			"free capacity for it, or the libraries of its script", m.group.Name)
		v.adviseToEndDrains(f, m.group, false)
		step := addNode()
		if v.Leader.Node.discovery() != nil {
			step = startNew()
		}
		step.Text += "; choose a host with enough disk space and memory"
		f.adviseIf(persists(), step)
	}
}

// isRemovalFutile reports whether the leader has found no node for a replica of a silent member,
// and nothing else waits for that member. After its removal, the replica would still be missing.
func (v *View) isRemovalFutile(id core.NodeID) bool {
	lacksNode := func(s core.StuckReplicas) bool {
		return s.Cause == core.StuckNoNode || s.Cause == core.StuckNoRoom ||
			s.Cause == core.StuckNoLibrary
	}
	isStuck := func(n core.SilentNode) bool {
		return n.Node == id && slices.ContainsFunc(n.Stuck, lacksNode)
	}
	if v.census == nil || !slices.ContainsFunc(v.silentNodes(), isStuck) {
		return false
	}
	_, dependent := v.placedOn(id)
	return dependent == nil && v.dropsWaitingFor(id) == nil
}

// adviseOnGone adds the remedy for a member that is down, and will never run again.
func (v *View) adviseOnGone(f *Finding, id core.NodeID) {
	if v.isRemovalFutile(id) {
		f.adviseIf(hostsGone(id), do(actSeeOthers, "see cannot_heal: removing the node frees no place "+
			"for its replicas"))
		return
	}
	if waiting := v.dropsWaitingFor(id); waiting != nil {
		f.saw("the drop of %s waits for this node, until it returns or is removed", machineNames(waiting))
	}
	newAdviser(v, f).adviseToRemove(id)
}
