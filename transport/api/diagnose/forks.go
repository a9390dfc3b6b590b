package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the findings about a history that has forked. That happens if a disk is replaced by
// an older copy of itself that no node detects, or if the nodes were not all restored from the same
// backup. Both sides may have acknowledged writes, and nothing can merge them. So each remedy keeps
// one side, names the other as its loss, and saves it first.

// differs reports whether the leader or the member itself has found that their committed entries
// differ.
func (r *Replica) differs() bool {
	return r.Member != nil && (r.Member.Differs || r.Group != nil && slices.ContainsFunc(
		r.Group.Members, func(m core.MemberStatus) bool { return m.ID == r.ID && m.Differs }))
}

// isForked reports whether a member has committed entries that the leader lacks. Its indexes and
// digests cannot be compared with those of the others.
func (v *View) isForked(r *Replica) bool { return v.Leader != nil && r != v.Leader && r.differs() }

// forked returns the members for which isForked holds, or nil.
func (v *View) forked() (list []*Replica) {
	for _, r := range v.Replicas {
		if v.isForked(r) {
			list = append(list, r)
		}
	}
	return list
}

// forkedOn returns the forked machines of which a node has a replica that the leader lacks.
func (v *View) forkedOn(id core.NodeID) (names []string) {
	for _, m := range v.machines {
		if slices.Contains(ids(m.forked()), id) {
			names = append(names, m.group.Name)
		}
	}
	return names
}

// membersBut returns the members other than one.
func (v *View) membersBut(id core.NodeID) (others []core.NodeID) {
	for _, r := range v.Replicas {
		if r.Member != nil && r.ID != id {
			others = append(others, r.ID)
		}
	}
	return others
}

// keeping returns the decision for the side of a node.
func keeping(id core.NodeID) *Condition {
	return when(ifChosen, []core.NodeID{id}, "you choose to keep the data of node %d", id)
}

var causeOtherEntries = declareCause(cause{
	name: "other_entries", severity: Error, subject: subjectDamage,
	page:           "docs/operate/recover.md#split-brain-two-histories",
	sparesReplicas: true,
	meaning: "A follower has committed entries that the leader lacks. Both sides may have " +
		"acknowledged writes.",
})

// otherEntries detects members whose committed entries differ from the leader's.
func otherEntries(v *View) (list []Finding) {
	for _, r := range v.forked() {
		why := "the data directory of a node was replaced by an older copy"
		if r.holdsOnlyABackup() {
			why = "the nodes were not all restored from the same backup"
		}
		f := r.finding(Error, causeOtherEntries, "node %d does not count, because its committed entries "+
			"differ from those of node %d, the leader: %s", r.ID, v.Leader.ID, why)
		v.describeFork(&f, r)
		if r.holdsOnlyABackup() {
			f.adviseLoss(when(ifChosen, nil, "nothing written since the restore is needed"), Loss{},
				restoreCluster())
		}
		newAdviser(v, &f).adviseToKeepOneSide(r)
		list = append(list, f)
	}
	return list
}

// holdsOnlyABackup reports whether a replica was restored, and has committed nothing since.
func (r *Replica) holdsOnlyABackup() bool {
	if r.Group == nil {
		return false
	}
	h := r.Node.Status.History
	return h != nil && h.After != 0 && h.From == 0 && r.Group.CommitIndex == r.Group.SnapshotIndex
}

// describeFork adds the evidence about a forked replica.
func (v *View) describeFork(f *Finding, r *Replica) {
	if r.Group != nil {
		f.saw("node %d knows entries up to %d to be committed, node %d up to %d",
			r.ID, r.Group.CommitIndex, v.Leader.ID, v.Leader.Group.CommitIndex)
	}
	if v.spare(v.Answers) >= 0 {
		f.saw("if clients keep writing, a snapshot of the leader will overwrite those of node %d", r.ID)
	}
}

// adviseToKeepOneSide adds the remedies for a forked member of the default machine.
func (a adviser) adviseToKeepOneSide(r *Replica) {
	v, f := a.view, a.finding
	recoverFrom := func(id core.NodeID) {
		f.adviseLoss(keeping(id), Loss{Nodes: v.membersBut(id)},
			do(actStop, "stop all nodes, and keep their data directories"),
			run("tidelock recover DIR --plan").as(actPlan).at(id))
	}
	switch leader := v.Leader.ID; {
	case v.spare(v.Answers) >= 0:
		a.adviseToEmptyForked(r.ID)
	case v.spare(v.isForked) >= 0: // they elect one of them, whose log is then the most recent
		f.adviseLoss(keeping(r.ID), Loss{Nodes: []core.NodeID{leader}}, stop(leader), copyData(leader),
			do(actWait, "wait a few seconds, until another node leads"), start(leader))
		recoverFrom(leader)
		return
	default:
		recoverFrom(leader)
	}
	recoverFrom(r.ID)
}

// adviseToEmptyForked adds the remedy that gives up the data directory of a forked member. The
// machines that have their only replica there are carried over.
func (a adviser) adviseToEmptyForked(id core.NodeID) {
	r, ok := a.emptying(keeping(a.view.Leader.ID), id)
	if !ok {
		return
	}
	var saves, restores []Step
	for _, m := range a.view.machines {
		isOnly := slices.Equal(m.group.Replicas, []core.NodeID{id})
		if isOnly || isHolder(m.group, id) && m.forked() != nil {
			saves = append(saves, saveStopped(id, m.group.Name))
		}
		if isOnly {
			restores = append(restores, a.replaceBySaved(m, id)...)
		}
	}
	if saves != nil {
		r.Steps = slices.Concat([]Step{stop(id)}, saves, r.Steps)
	}
	if restores != nil {
		r.Steps = slices.Concat(r.Steps, []Step{awaitNode(id)}, restores)
	}
	a.finding.Advise(r)
}

// forkedMachines is otherEntries for the named machines.
func forkedMachines(v *View) (list []Finding) {
	for _, m := range v.machines {
		forked := m.forked()
		if forked == nil {
			continue
		}
		f := finding(Error, causeOtherEntries, forked, "machine %s has two logs: the committed "+
			"entries of %s differ from those of node %d, the leader, as after a data directory was "+
			"replaced by an older copy", m.group.Name, names(forked), m.Leader.ID)
		f.Machines = []string{m.group.Name}
		for _, r := range forked {
			m.describeFork(&f, r)
		}
		if a := newAdviser(v, &f); len(list) < maxAdvised && a.canReplace(m) {
			a.adviseOnForkedMachine(m)
		} else {
			f.advise(askAgain("in a few seconds, when the other findings are fixed"))
		}
		list = append(list, f)
	}
	return list
}

// canReplace reports whether all copies of a machine are known, and its nodes would follow a change
// of the machine directory.
func (a adviser) canReplace(m *machine) bool {
	v := a.view
	return v.isLed() && v.Tolerance() >= 0 && v.forked() == nil && a.hasSeenAll(m) &&
		!slices.ContainsFunc(m.Replicas, func(r *Replica) bool {
			return v.isMember(r.ID) && !v.isSurveyed(r.ID)
		})
}

// adviseOnForkedMachine adds a remedy for each side, first for the one that has a majority. A
// resync would keep the forked log, and a recovery refuses a machine that has a leader.
func (a adviser) adviseOnForkedMachine(m *machine) {
	name, forked, leader := m.group.Name, ids(m.forked()), m.Leader.ID
	commits := m.spare(m.Answers) >= 0
	saves := []Step{do(actStopClients, "stop the clients of machine %s until it is restored", name)}
	for _, id := range forked {
		saves = append(saves, saveAndRestart(id, name)...)
	}
	if r := a.view.find(leader); commits && r != nil && r.Group != nil {
		saves = append(saves, a.save(leader, name).saying("save the copy of node %d", leader))
	} else { // it may not know which of its entries are committed
		saves = append(saves, saveAndRestart(leader, name)...)
	}
	sides := append(slices.Clone(forked), leader)
	if commits {
		sides = append([]core.NodeID{leader}, forked...)
	}
	for _, id := range sides[:min(len(sides), MaxRemedies)] {
		lost := m.membersBut(id)
		if id == leader {
			lost = forked
		}
		a.finding.adviseLoss(keeping(id), Loss{[]string{name}, lost},
			slices.Concat(saves, a.replaceBySaved(m, id))...)
	}
}

// saveAndRestart returns the steps that save the replica of a machine on a running node.
func saveAndRestart(id core.NodeID, name string) []Step {
	return []Step{stop(id), saveStopped(id, name), start(id), awaitNode(id)}
}

// saveStopped returns the command that saves a replica on a stopped node. It saves the whole log,
// because the node may not know that its last entries were acknowledged.
func saveStopped(id core.NodeID, name string) Step {
	return run("tidelock log replay DIR --on-machine %s --to-end --save %s", name, savedAs(name, id)).
		at(id).saying("save its copy of machine %s, and bring the file here", name)
}

// awaitNode returns the act of waiting for a node that was just started.
func awaitNode(id core.NodeID) Step {
	return do(actWait, "wait until node %d follows the cluster again", id)
}

// adviseToResync adds the remedy for a replica whose state is wrong. c may be nil. Two histories
// with equal terms look the same, and then that state has writes which no other has.
func (a adviser) adviseToResync(c *Condition, r *Replica) {
	v := a.view
	steps := []Step{copyData(r.ID)}
	next := slices.IndexFunc(v.Voters, func(o *Replica) bool {
		return o != r && o.Group != nil && v.Answers(o) && o.mayLead()
	})
	if r == v.Leader && next >= 0 { // a leader has no node to fetch from
		steps = append(steps, run("tidelock cluster transfer %d", v.Voters[next].ID))
	}
	a.finding.adviseLoss(c, Loss{[]string{core.DefaultMachine}, []core.NodeID{r.ID}},
		append(steps, resync(r.ID, "--timeout", "1m"))...)
}
