package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// adviser plans the remedies of one finding that depend on the state of the cluster. It only reads
// the view. Before it advises to give up data, it checks that the rest of the data is elsewhere,
// and that the command can succeed. See also forks.go and rescue.go.
type adviser struct {
	view    *View    // of the cluster; for adviseToResync, it may be that of a machine
	finding *Finding // gets the remedies, and the evidence for them
}

func newAdviser(v *View, f *Finding) adviser { return adviser{v, f} }

// hasData reports whether a replica answers, and has entries.
func (r *Replica) hasData() bool { return r.Group != nil && r.Group.LastIndex > 0 }

// adviseToRecover adds the remedy for a cluster that has lost its majority. All members that answer
// survive, and learners too, because any may have the newest log.
func (a adviser) adviseToRecover() {
	v, f := a.view, a.finding
	var lost []core.NodeID
	for _, r := range v.Replicas {
		if r.Member != nil && (r.Group == nil || v.diskProblem(r) != "") {
			lost = append(lost, r.ID)
		}
	}
	survivors := v.answeringMembers()
	if !slices.ContainsFunc(survivors, (*Replica).hasData) {
		f.saw("the nodes that answer are empty")
		f.adviseLoss(disksLost(lost...), Loss{}, restoreCluster())
		return
	}
	steps := []Step{do(actStop, "stop %s", names(v.answered())).at(ids(v.answered())...)}
	rivals := rivalLogs(survivors, lost)
	if rivals != nil {
		steps = append(steps, do(actCopyData, "copy the data directories of %s: %s", nodeNames(rivals),
			onlyNewestLog).at(rivals...))
	}
	f.adviseLoss(disksLost(lost...), Loss{[]string{core.DefaultMachine}, union(lost, rivals...)},
		append(steps, planRecovery(ids(survivors))...)...)
}

// onlyNewestLog says what a recovery does to the nodes of rivalLogs.
const onlyNewestLog = "the recovery keeps only the newest log, which may be that of an older " +
	"copy; each other node loses the writes that this log lacks, and the plan names those nodes"

// rivalLogs returns the survivors with entries if each may have acknowledged writes that the newest
// log lacks, or nil. That is so if one of them has entries but no vote, as after a rejoin: it may
// have taken writes on an older copy.
func rivalLogs(survivors []*Replica, uncounted []core.NodeID) []core.NodeID {
	logs := ids(slices.DeleteFunc(slices.Clone(survivors), func(r *Replica) bool {
		return !r.hasData()
	}))
	if len(logs) < 2 || !slices.ContainsFunc(logs, func(id core.NodeID) bool {
		return slices.Contains(uncounted, id)
	}) {
		return nil
	}
	return logs
}

// planRecovery returns the steps that plan a recovery, which needs the log of each survivor.
func planRecovery(survivors []core.NodeID) []Step {
	list := commaList(survivors)
	plan := run("tidelock recover DIR --survivors %s --plan", list).as(actPlan).at(survivors...)
	if len(survivors) == 1 {
		return []Step{plan}
	}
	return []Step{
		look("tidelock recover DIR --survivors ID --plan").at(survivors...).
			saying("if the survivors are on several hosts, first note the --held value that this prints " +
				"on each, with the id of its node as ID; do not confirm this plan"),
		plan.saying("choose one host (that of a node whose vote does not count, if why reports one); " +
			"DIR stands for the directories of the survivors on it; for those on other hosts, add the " +
			"noted values as --held ID=TERM.INDEX,ID=TERM.INDEX"),
	}
}

// adviseOnMachine adds the remedies for a machine that cannot elect a leader without some replicas.
func (a adviser) adviseOnMachine(m *machine, away []*Replica) {
	v, f := a.view, a.finding
	hasData := slices.ContainsFunc(m.Replicas, (*Replica).hasData)
	if !hasData && m.group.From != nil {
		away = a.sourcesOfMove(m, away)
	}
	var stopped []core.NodeID
	isSure := v.isLed() && a.hasSeenAll(m) // replicas open only while the cluster has a leader
	for _, r := range away {
		switch closed, isClosed := m.closed[r.ID]; {
		case !v.isMember(r.ID) && (v.Runs(r.ID) || v.foreign(r.ID) != nil),
			isClosed && !closed.Damaged,
			v.isSurveyed(r.ID) && v.isCutFromLeader(r.ID): // a drop would wait for it, and fail
			isSure = false
		case v.isGivenUp(r.ID):
		case !v.isMember(r.ID):
			a.adviseToStartOutsider(m, r.ID)
		case isClosed && closed.Error != directory.NoLog: // an old log does not fit after a rejoin
			f.adviseIf(when(ifChosen, []core.NodeID{r.ID}, "an intact copy of the damaged file exists"),
				replaceFile(r.ID))
		case v.isSurveyed(r.ID):
			c := when(ifChosen, []core.NodeID{r.ID}, "it has run on another data directory")
			if a.wasContinued() { // an earlier one has another history
				c.Text += " since the last recovery or restore of the cluster"
			}
			adviseOnOtherDirectory(a, r.ID, c)
		case v.Runs(r.ID):
			isSure = false
		default:
			stopped = append(stopped, r.ID)
		}
	}
	if stopped != nil {
		f.advise(start(stopped...))
	}
	name, lost := m.group.Name, ids(away)
	switch {
	case !isSure, !hasData && a.copiesOutside(m) != nil && a.isStranded(m): // see adviseToRescue
		f.advise(seeOthers())
		f.advise(askAgain("in a few seconds"))
	case hasData:
		f.saw("%s: a recovery keeps the newest log of the replicas that answer", name)
		adviseToRecoverMachine(a, m, lost)
	case holdUpDrop(m.group, stopped): // a drop would wait for them, and fail
		f.adviseIf(disksLost(stopped...), do(actSeeOthers, "see the other findings: machine %s can be "+
			"dropped and restored from a backup only after an empty start or the removal of %s", name,
			nodeNames(stopped)))
	default:
		a.adviseToSalvage(m, away)
		a.adviseOnLeftover(m, lost)
		f.adviseLoss(disksLost(lost...), Loss{Machines: []string{name}},
			append(a.makeRoom(), dropMachine(name), a.restoreFromBackup(m))...)
	}
}

// sourcesOfMove returns the replicas that can have had the data of a moving machine, if all that
// answer are empty: those from before the move, and the new ones among away that cannot be read.
func (a adviser) sourcesOfMove(m *machine, away []*Replica) (list []*Replica) {
	var unread []core.NodeID
	for _, r := range away {
		if !a.view.isSurveyed(r.ID) || m.closed[r.ID] != nil {
			unread = append(unread, r.ID)
		}
	}
	for _, id := range union(m.group.From, unread...) {
		list = append(list, cmp.Or(m.find(id), &Replica{ID: id}))
	}
	return list
}

// holdUpDrop reports whether the drop of a group would wait for some nodes that do not answer.
func holdUpDrop(g *directory.Group, silent []core.NodeID) bool {
	dropped := directory.Group{Replicas: g.Replicas}
	if len(g.From) < len(g.Replicas) {
		dropped.GrewFrom = g.From
	}
	for _, id := range silent {
		dropped.Removed = append(dropped.Removed, directory.Removal{Node: id})
	}
	return dropped.MayServe()
}

// adviseToRecoverMachine adds the remedy that continues a machine from its newest log.
func adviseToRecoverMachine(a adviser, m *machine, lost []core.NodeID) {
	var steps []Step
	name, rivals := m.group.Name, rivalLogs(m.Replicas, lost)
	if rivals != nil {
		steps = append(steps, run("tidelock log replay DIR --on-machine %s --to-end --save FILE", name).
			as(actCopyData).at(rivals...).saying("one at a time, stop the node, save its replica, and "+
			"start it: %s", onlyNewestLog))
	}
	a.finding.adviseLoss(disksLost(lost...), Loss{[]string{name}, union(lost, rivals...)},
		append(steps, a.recoverMachine(m))...)
}

// adviseToSalvage adds the remedy that continues a machine from the intact part of a replica.
func (a adviser) adviseToSalvage(m *machine, away []*Replica) {
	at := slices.IndexFunc(away, func(r *Replica) bool {
		closed, isClosed := m.closed[r.ID]
		return isClosed && closed.Damaged && closed.Error != directory.NoLog && !closed.NeedsSnapshot
	})
	if at < 0 {
		return
	}
	id, name := away[at].ID, m.group.Name
	steps := append(a.makeRoom(), do(actStop, "stop node %d", id).at(id),
		run("tidelock log replay DIR --on-machine %s --salvage --save %s", name, savedAs(name, id)).
			at(id).saying("save what is intact of machine %s, and bring the file here (if this fails, drop "+
			"nothing yet: start node %d again, and use the next remedy)", name, id), start(id))
	a.finding.adviseLoss(when(ifChosen, []core.NodeID{id}, "no backup is newer than what is intact"),
		Loss{[]string{name}, ids(away)}, append(steps, a.replaceBySaved(m, id)...)...)
}

// adviseOnLeftover adds the remedy that continues a machine from a replica that a removed node has
// kept. The directory forgets such a node once the machine has moved, so only the operator knows.
func (a adviser) adviseOnLeftover(m *machine, lost []core.NodeID) {
	name := m.group.Name
	file := name + "-from-removed-node.snap"
	save := run("tidelock log replay DIR --on-machine %s --to-end --save %s", name, file).
		saying("stop that node, save its replica, and bring the file here (if this fails, drop " +
			"nothing yet)")
	restore := a.restoreMachine(m, run("raft-client machine restore %s %s", name, file))
	a.finding.adviseLoss(when(ifChosen, nil, "a node that was removed from the cluster still has a "+
		"replica of machine %s, and no backup is newer", name), Loss{[]string{name}, lost},
		append(a.makeRoom(), save, dropMachine(name), restore)...)
}

// makeRoom returns the steps that keep a restore from failing for lack of space. That would leave
// its machine dropped.
func (a adviser) makeRoom() (steps []Step) {
	for _, r := range a.view.answeringMembers() {
		if d := r.Node.Status.Disk; diskLow(a.view, r) != nil || d != nil && d.State == core.DiskFull {
			steps = append(steps, freeSpace(r.ID))
		}
	}
	return steps
}

// recoverMachine returns the step that continues a machine from its replicas on the members.
func (a adviser) recoverMachine(m *machine) Step {
	step := run("raft-client cluster recover --on-machine %s --plan", m.group.Name).as(actPlan)
	if !a.view.hasRoomFor(m) {
		step.Command = append(step.Command, "--replicas", fmt.Sprint(a.replicasFor(m)))
	}
	return step
}

// restoreFromBackup returns the step that restores a machine from a file of the operator.
func (a adviser) restoreFromBackup(m *machine) Step {
	return a.restoreMachine(m, run("raft-client machine restore %s FILE", m.group.Name).as(actRestore).
		saying("from a backup"))
}

// adviseToStartOutsider adds the remedies that start a former member for its replica of a machine.
// It may have been removed, or left out by a restore or an earlier recovery. Nodes that were
// left out may elect a leader of the old history, so one runs at a time, hidden from clients.
// With --join, they would exit when they meet the new history.
func (a adviser) adviseToStartOutsider(m *machine, id core.NodeID) {
	f := a.finding
	asBefore := start(id).saying("start node %d as before; it still has its replicas", id)
	if !a.wasContinued() {
		f.advise(asBefore, askAtAll())
		return
	}
	asBefore = asBefore.saying("start node %d as before, but without --join; it still has its "+
		"replicas", id).without("--join")
	f.adviseIf(when(ifChosen, []core.NodeID{id}, "node %d was a member after the last recovery or "+
		"restore of the cluster", id), asBefore, askAtAll())
	if len(a.view.Foreign) == 0 && !slices.ContainsFunc(m.Replicas, (*Replica).hasData) {
		f.adviseIf(when(ifChosen, []core.NodeID{id}, "the disk of node %d exists, and no other node "+
			"runs that a recovery or restore has left out", id),
			start(id).saying("start only this one, to save its machines, without --join, and at an "+
				"address that no client uses").with("--api-listen HOST:PORT").without("--join"), askAtAll())
	}
}

// isGivenUp reports whether the last recovery of the cluster has declared a node destroyed.
func (v *View) isGivenUp(id core.NodeID) bool {
	return !v.isMember(id) && slices.ContainsFunc(v.answered(), func(r *Replica) bool {
		return slices.Contains(r.Node.Status.GivenUp, id)
	})
}

// wasContinued reports whether the cluster was ever recovered or restored.
func (a adviser) wasContinued() bool {
	return slices.ContainsFunc(a.view.answered(), func(r *Replica) bool {
		return r.Node.Status.History != nil && r.Node.Status.History.After != 0
	})
}

// hasSeenAll reports whether all members that run were surveyed, and none knows of a successor of a
// machine. Otherwise the directory may be out of date, and its name may be that of another.
func (a adviser) hasSeenAll(m *machine) bool {
	v := a.view
	return !slices.ContainsFunc(v.census.Nodes, func(h directory.Holding) bool {
		return h.Error != "" && v.Runs(h.Node) ||
			slices.ContainsFunc(h.Replicas, func(r directory.Replica) bool {
				return r.Name == m.group.Name && v.census.Directory.Group(r.Group) == nil && r.Leader != 0
			})
	})
}

// replicasFor returns the odd number of replicas that a machine can have again.
func (a adviser) replicasFor(m *machine) int {
	return (min(len(m.group.Replicas), a.view.room()) - 1) | 1
}

// restoreMachine gives a command that restores a machine its number of replicas. If that is lower
// than the machine should have, the command says so, because the drop forgets it.
func (a adviser) restoreMachine(m *machine, s Step) Step {
	v, n, wanted := a.view, a.replicasFor(m), m.group.WantedReplicas()
	if m.group.WantedLater && v.source != nil && len(v.source.Group.Members) < wanted {
		return s // the default, as at its creation
	}
	s.Command = append(s.Command, "--replicas", fmt.Sprint(n))
	if n < wanted && v.source != nil && v.source.Group.FeatureLevel >= core.LevelWanted {
		s.Command = append(s.Command, "--wanted-replicas", fmt.Sprint(wanted))
	}
	return s
}

// adviseToEmpty adds the remedy that gives up the data directory of a member, if the cluster works
// without it.
func (a adviser) adviseToEmpty(c *Condition, id core.NodeID) {
	if r, ok := a.emptying(c, id); ok {
		a.finding.Advise(r)
	}
}

// emptying returns the remedy of adviseToEmpty. If there is none, it advises to keep the directory.
func (a adviser) emptying(c *Condition, id core.NodeID) (_ Remedy, ok bool) {
	v := a.view
	if !v.worksWithout(id) || v.surveyErr != nil {
		a.finding.advise(do(actSeeOthers, "keep its data directory until the others are known to have a "+
			"majority: see the other findings"))
		return Remedy{}, false
	}
	all, dependent := v.placedOn(id)
	if dependent != nil {
		a.finding.saw("node %d may have the only copy of %s", id, machineNames(dependent))
	}
	loses := Loss{append([]string{core.DefaultMachine}, all...), []core.NodeID{id}}
	return Remedy{If: c, Loses: &loses, Steps: []Step{v.startEmpty(id)}}, true
}

// adviseToRemove adds the remedy for a member that will never run again.
func (a adviser) adviseToRemove(id core.NodeID) {
	v := a.view
	if !v.worksWithout(id) || v.surveyErr != nil {
		return
	}
	var caution string
	if zone := v.zoneNeededWithout(v.find(id)); zone != "" {
		a.finding.adviseIf(hostsGone(id), v.startNewBeside(v.votersWithout(v.find(id))))
		caution = quote.Sprintf("once the new node is a spare (without it, the cluster then stops if "+
			"zone %s fails)", zone)
	}
	if _, dependent := v.placedOn(id); dependent != nil {
		a.finding.adviseLoss(hostsGone(id), Loss{dependent, []core.NodeID{id}},
			run("raft-client cluster remove %d --force", id).saying("%s", caution))
	} else {
		a.finding.adviseIf(hostsGone(id), run("raft-client cluster remove %d", id).saying("%s", caution))
	}
}

// adviseOnRemoved adds the remedy for a node that was removed and runs. Its data directory may be
// deleted only if each of its replicas is known, and belongs to a machine that works without it.
func (a adviser) adviseOnRemoved(r *Replica) {
	v, f := a.view, a.finding
	keep := do(actRetire, "stop node %d, and keep its data directory", r.ID).at(r.ID)
	held, isKnown := v.outside[r.ID]
	isKnown = isKnown || r.Group.FeatureLevel < core.LevelDirectory
	if !v.worksWithout(r.ID) || v.surveyErr != nil || !isKnown {
		f.saw("no majority elsewhere has confirmed that it has the machines of this node")
		f.advise(askAtAll().saying("do not delete its data directory, which may have the only copy of " +
			"a machine; ask this node and the members together"))
		return
	}
	var needed, unlisted []string
	for _, own := range held.Replicas {
		switch m := v.byGroup[own.Group]; {
		case m == nil:
			unlisted = append(unlisted, nameOf(own))
		case m.worksWithout(r.ID):
		default:
			needed = append(needed, m.group.Name)
		}
	}
	switch {
	case needed != nil:
		a.adviseToRescue(do(actSeeOthers, "keep its data directory, which may have the only copy of "+
			"%s, and leave it running: see the other findings", machineNames(needed)))
	case v.foreign(r.ID) != nil: // it may have writes that a recovery has given up
		f.advise(keep)
	case unlisted != nil:
		f.saw("it has replicas of %s that the cluster does not list", machineNames(unlisted))
		f.advise(keep)
	default:
		f.advise(do(actRetire, "stop it").at(r.ID), do(actDelete, "delete its data directory if you "+
			"wish: each of its machines has a majority elsewhere").at(r.ID))
	}
}

// save returns the command that saves the replica of a machine on a removed node. It names the
// node's endpoint, which the reader may not have, and a client of the others may refuse.
func (a adviser) save(id core.NodeID, name string) Step {
	n := a.view.foreign(id)
	if n == nil {
		n = a.view.find(id).Node
	}
	return run("raft-client cluster snapshot save %s --on-machine %s --from %d --endpoints %s",
		savedAs(name, id), name, id, endpoints([]*Replica{{ID: id, Node: n}}))
}

func savedAs(name string, id core.NodeID) string {
	return fmt.Sprintf("%s-from-node-%d.snap", name, id)
}

// endpoints returns the value of --endpoints for nodes that answer.
func endpoints(nodes []*Replica) string {
	var list []string
	for _, r := range nodes {
		list = append(list, fmt.Sprintf("%d=%s", r.ID, r.Node.Endpoint))
	}
	return strings.Join(list, ",")
}

// nameOf returns the name of a replica, whose record may be lost.
func nameOf(r directory.Replica) string {
	if r.Name == "" {
		return fmt.Sprint("group-", r.Group)
	}
	return r.Name
}
