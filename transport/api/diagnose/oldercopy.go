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
	_, atRisk := v.placedOn(r.ID)
	if atRisk != nil {
		f.saw("without this node, there is no majority for %s: only a newer copy may have the last "+
			"writes, and a recovery must follow the rejoin", machineNames(atRisk))
	}
	if !v.worksWithout(r.ID) {
		atRisk = slices.Insert(atRisk, 0, core.DefaultMachine)
	}
	halt := do(actStop, "stop node %d if it runs", r.ID)
	var rejoin Remedy
	if c.LostEntries {
		if v.lossOfPutBack(r.ID) != nil {
			rejoin.Steps = []Step{saveOlderCopy(r.ID)}
		}
		halt.Text += "; if there is a newer copy of its data directory, put that back"
	} else {
		newAdviser(v, &f).adviseToPutBack(r.ID,
			when(ifChosen, f.Nodes, "a copy from the end of its last run exists"))
		rejoin.If = when(ifChosen, f.Nodes, "no such copy exists")
	}
	if moved := v.movedElsewhere(r.ID); moved != nil {
		atRisk = append(atRisk, moved...)
		rejoin.Steps = []Step{saveOlderCopy(r.ID).saying("stop the node, and save each named machine "+
			"whose only replica is in DIR: if %s has moved away since this copy, the next start deletes "+
			"the writes that the node has acknowledged on it", machineNames(moved))}
	}
	if atRisk != nil {
		rejoin.Loses = &Loss{atRisk, f.Nodes}
	}
	rejoin.Steps = append(rejoin.Steps, halt.at(r.ID), run("tidelock rejoin DIR").at(r.ID),
		start(r.ID))
	f.Advise(rejoin)
	f.adviseIf(when(ifDirGone, f.Nodes, "the data directory of node %d is gone", r.ID),
		v.startEmpty(r.ID))
	newAdviser(v, &f).adviseToRemove(r.ID)
	return &f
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

// adviseOnOtherDirectory adds the remedy that gives a running node a directory that it had before.
// That gives up the replicas in the present one, which matters if their machines depend on them.
func adviseOnOtherDirectory(a adviser, id core.NodeID, c *Condition) {
	v, loss := a.view, Loss{Nodes: []core.NodeID{id}}
	if r := v.find(id); r != nil && r.hasData() && !v.worksWithout(id) {
		loss.Machines = []string{core.DefaultMachine}
	}
	for _, m := range v.machines {
		if r := m.find(id); r != nil && r.hasData() && !m.worksWithout(id) {
			loss.Machines = append(loss.Machines, m.group.Name)
		}
	}
	switch {
	case v.surveyErr != nil: // its machines are unknown
		loss.Machines = nil
	case loss.Machines == nil:
		a.finding.adviseIf(c, putBack(id))
		return
	}
	a.finding.adviseLoss(c, loss, putBack(id))
}

// adviseToPutBack adds the remedy that replaces an older copy by the newest one.
func (a adviser) adviseToPutBack(id core.NodeID, c *Condition) {
	if loss := a.view.lossOfPutBack(id); loss != nil {
		a.finding.adviseLoss(c, *loss, saveOlderCopy(id), putBack(id))
		return
	}
	a.finding.adviseIf(c, putBack(id))
}

// lossOfPutBack returns the writes that a node may have acknowledged on an older copy before a peer
// refused it, or nil. A machine that needs no other node serves while the peers are silent.
func (v *View) lossOfPutBack(id core.NodeID) *Loss {
	if v.surveyErr != nil || !v.worksWithout(id) { // its machines may be unknown
		return &Loss{Nodes: []core.NodeID{id}}
	}
	_, dependent := v.placedOn(id)
	if lost := append(dependent, v.movedElsewhere(id)...); lost != nil {
		return &Loss{lost, []core.NodeID{id}}
	}
	return nil
}

// movedElsewhere returns the machines of one replica that have moved, and are on another node. An
// older copy of the node's directory may still have that replica, and serve it alone.
func (v *View) movedElsewhere(id core.NodeID) (names []string) {
	for _, m := range v.machines {
		if g := m.group; g.Epoch > 1 && len(g.Replicas) == 1 && !isHolder(g, id) {
			names = append(names, g.Name)
		}
	}
	return names
}

// saveOlderCopy returns the act of keeping the writes that only an older copy has.
func saveOlderCopy(id core.NodeID) Step {
	return run("tidelock log replay DIR --on-machine NAME --to-end --save FILE").as(actCopyData).
		at(id).saying("stop the node and keep a copy of DIR; the newest copy lacks the writes that it " +
		"has acknowledged on this older one, so save each such named machine first, if there is any")
}

// adviseOnCopies adds the remedy for a cluster whose directories were all copied or moved, to the
// first finding that this may explain. Only the operator can know whether they were.
func (v *View) adviseOnCopies(findings []Finding) {
	at := slices.IndexFunc(findings, func(f Finding) bool { return f.cause().fitsCopies })
	isEmpty := func(r *Replica) bool { return r.Group.LastIndex == 0 }
	isExplained := slices.ContainsFunc(findings, func(f Finding) bool {
		return f.cause().excludesCopies
	})
	if at < 0 || v.isLed() || isExplained ||
		slices.ContainsFunc(v.answered(), isEmpty) ||
		findings[at].Cause == causeNotCounted.name && len(v.silent()) > 0 {
		return
	}
	text := "all nodes run on copies of their directories"
	if !v.discovers(0) { // discovery finds new addresses
		text = "the hosts have new addresses, or " + text
	}
	findings[at].adviseIf(when(ifAllCopied, nil, "%s", text),
		run("tidelock recover --all DIRS --plan").as(actPlan).saying("stop all nodes, and run"))
}
