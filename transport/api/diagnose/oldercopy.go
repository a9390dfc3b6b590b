package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// olderCopyOf returns the evidence that the data directory of a member is an older copy, or zero.
// It ignores that of a node which has missed the cure.
func (v *View) olderCopyOf(r *Replica) (found core.OlderCopy) {
	var newest core.PeerStatus
	for _, o := range v.answered() {
		if p := o.peer(r.ID); p != nil && p.Incarnation > newest.Incarnation {
			newest = *p
		}
	}
	if r.Group != nil {
		newest.Disk = r.Node.Status.DiskID
	}
	for _, o := range v.answered() {
		if p := o.peer(r.ID); p != nil && r.Member != nil && p.OlderCopy.Node == r.ID &&
			p.OlderCopy.Disk == newest.Disk && !found.LostEntries &&
			(p.OlderCopy.LostEntries || r.Group == nil && !r.Member.Alive) {
			found = p.OlderCopy
		}
	}
	return found
}

// olderCopy detects a member whose data directory other nodes know to be an older copy.
func olderCopy(v *View, r *Replica) *Finding {
	c := v.olderCopyOf(r)
	if c.Node == 0 {
		return nil
	}
	f := r.finding(Error, causeSetBack, "the data directory of node %d is an older copy: the other "+
		"nodes refuse it", r.ID)
	f.saw("%s", c.String())
	newAdviser(v, &f).adviseOnOlderCopy(r.ID, c.LostEntries)
	return &f
}

// adviseOnOlderCopy adds the remedies for a node on an older copy of its directory. After the copy
// has lost entries, even the newest one needs a rejoin.
func (a adviser) adviseOnOlderCopy(id core.NodeID, hasLostEntries bool) {
	f, at := a.finding, []core.NodeID{id}
	var save []Step
	loss := a.view.lossOfOlderCopy(id)
	if loss != nil {
		save = []Step{run("tidelock log replay DIR --on-machine NAME --to-end --save FILE").
			as(actCopyData).at(id).saying("stop the node, keep a copy of DIR, and save each named " +
			"machine that has its only replica there")}
	}
	halt := do(actStop, "stop node %d if it runs", id).at(id)
	var c *Condition
	if hasLostEntries {
		halt.Text += "; if there is a newer copy of its data directory, put that back"
	} else {
		f.Advise(Remedy{If: when(ifChosen, at, "a copy from the end of its last run exists"),
			Loses: loss, Steps: append(save, putBack(id))})
		c = when(ifChosen, at, "no such copy exists")
	}
	f.Advise(Remedy{If: c, Loses: loss,
		Steps: append(save, halt, run("tidelock rejoin DIR").at(id), start(id))})
	f.adviseIf(when(ifDirGone, at, "the data directory of node %d is gone", id), a.view.startEmpty(id))
}

// lossOfOlderCopy returns the writes that a node may have acknowledged on an older copy before a
// peer refused it, or nil. A machine of one replica serves while the peers are silent, and an older
// copy may still have a replica that has moved since.
func (v *View) lossOfOlderCopy(id core.NodeID) *Loss {
	if v.surveyErr != nil || !v.worksWithout(id) { // its machines may be unknown
		return &Loss{Nodes: []core.NodeID{id}}
	}
	_, lost := v.placedOn(id)
	for _, m := range v.machines {
		if g := m.group; g.Epoch > 1 && len(g.Replicas) == 1 && !isHolder(g, id) {
			lost = append(lost, g.Name)
		}
	}
	if lost == nil {
		return nil
	}
	return &Loss{lost, []core.NodeID{id}}
}

var causeUnconfirmed = declareCause(cause{
	name: "unconfirmed", severity: Warning, subject: subjectDamage,
	page: "docs/operate/recover.md#an-older-copy-of-its-directory",
	meaning: "A node serves the only replica of a machine before any other node has reached it, " +
		"so its directory could be an older copy.",
})

// unconfirmed detects a node that serves machines by itself, although no other node could tell it
// yet whether its data directory is an older copy.
func unconfirmed(_ *View, r *Replica) *Finding {
	names := r.Node.Status.Unconfirmed
	if len(names) == 0 {
		return nil
	}
	f := r.finding(Warning, causeUnconfirmed, "node %d serves %s from a data directory that no other "+
		"node has confirmed", r.ID, machineNames(names))
	f.saw("no other node has reached it since its start; only they can tell whether the directory " +
		"is an older copy, which lacks acknowledged writes")
	f.advise(do(actSeeOthers, "fix the other findings; if the directory was restored from a copy, "+
		"stop the clients of these machines until another node has reached node %d", r.ID))
	return &f
}

// adviseOnOtherDirectory adds the remedy that gives running nodes the directories that they had
// before. That gives up the replicas in the present ones, if their machines depend on them.
func (a adviser) adviseOnOtherDirectory(nodes []core.NodeID) {
	v, loss := a.view, Loss{Nodes: nodes}
	needs := func(g *View) bool {
		return slices.ContainsFunc(nodes, func(id core.NodeID) bool {
			r := g.find(id)
			return r != nil && r.hasData() && !g.worksWithout(id)
		})
	}
	if needs(v) {
		loss.Machines = []string{core.DefaultMachine}
	}
	for _, m := range v.machines {
		if needs(m.View) {
			loss.Machines = append(loss.Machines, m.group.Name)
		}
	}
	c := when(ifChosen, nodes, "an earlier data directory of %s exists, from after the last recovery "+
		"or restore", nodeNames(nodes))
	switch {
	case v.surveyErr != nil: // its machines are unknown
		a.finding.adviseLoss(c, Loss{Nodes: nodes}, putBack(nodes...))
	case loss.Machines == nil:
		a.finding.adviseIf(c, putBack(nodes...))
	default:
		a.finding.adviseLoss(c, loss, putBack(nodes...))
	}
}
