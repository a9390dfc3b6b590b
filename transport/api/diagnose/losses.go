package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// This file, forks.go and rescue.go have all remedies that give up data. Each checks first that the
// rest of the data is elsewhere, and that the command can succeed.

// hasData reports whether a replica answers, and has entries.
func (r *Replica) hasData() bool { return r.Group != nil && r.Group.LastIndex > 0 }

func (v *View) isLed() bool { return v.Leader != nil || v.RemoteLeader != nil }

// adviseToRecover adds the remedy for a cluster that has lost its majority. All members that answer
// survive, and learners too, because any may have the newest log.
func (v *View) adviseToRecover(f *Finding) {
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
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(ids(survivors)), "[]"), " ", ",")
	f.adviseLoss(disksLost(lost...), Loss{[]string{core.DefaultMachine}, lost},
		do(actStop, "stop %s", names(v.answered())).at(ids(v.answered())...),
		run("tidelock recover DIR --survivors %s --plan", list).as(actPlan).at(ids(survivors)...))
}

// adviseOnMachine adds the remedies for a machine that cannot elect a leader without some replicas.
func (v *View) adviseOnMachine(f *Finding, m *machine, away []*Replica) {
	var stopped []core.NodeID
	isSure := v.isLed() && v.hasSeenAll(m) // replicas open only while the cluster has a leader
	for _, r := range away {
		switch closed, isClosed := m.closed[r.ID]; {
		case !v.isMember(r.ID) && (v.Runs(r.ID) || v.foreign(r.ID) != nil),
			isClosed && !closed.Damaged:
			isSure = false
		case !v.isMember(r.ID):
			v.adviseToStartOutsider(f, m, r.ID)
		case isClosed && closed.Error != directory.NoLog: // an old log does not fit after a rejoin
			f.adviseIf(when(ifChosen, []core.NodeID{r.ID}, "an intact copy of the damaged file exists"),
				replaceFile(r.ID))
		case v.isSurveyed(r.ID):
			c := when(ifChosen, []core.NodeID{r.ID}, "it has run on another data directory")
			if v.wasContinued() { // an earlier one has another history
				c.Text += " since the last recovery or restore of the cluster"
			}
			f.adviseIf(c, putBack(r.ID))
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
	case !isSure:
		f.advise(seeOthers())
		f.advise(askAgain("in a few seconds"))
	case slices.ContainsFunc(m.Replicas, (*Replica).hasData):
		f.saw("%s: a recovery keeps the newest log of the replicas that answer", name)
		f.adviseLoss(disksLost(lost...), Loss{[]string{name}, lost}, v.recoverMachine(m))
	case 2*len(stopped) > len(m.group.Replicas): // a drop would wait for them, and fail
		f.adviseIf(disksLost(stopped...), do(actSeeOthers, "see the other findings: machine %s can be "+
			"dropped and restored from a backup only after an empty start or the removal of %s", name,
			nodeNames(stopped)))
	default:
		f.adviseLoss(disksLost(lost...), Loss{Machines: []string{name}},
			append(v.makeRoom(), dropMachine(name), v.restoreFromBackup(m))...)
	}
}

// makeRoom returns the steps that keep a restore from failing for lack of space. That would leave
// its machine dropped.
func (v *View) makeRoom() (steps []Step) {
	for _, r := range v.answeringMembers() {
		if d := r.Node.Status.Disk; diskLow(v, r) != nil || d != nil && d.State == core.DiskFull {
			steps = append(steps, freeSpace(r.ID))
		}
	}
	return steps
}

// recoverMachine returns the step that continues a machine from its replicas on the members.
func (v *View) recoverMachine(m *machine) Step {
	step := run("raft-client cluster recover --on-machine %s --plan", m.group.Name).as(actPlan)
	if !v.hasRoomFor(m) {
		step.Command = append(step.Command, "--replicas", fmt.Sprint(v.replicasFor(m)))
	}
	return step
}

// restoreFromBackup returns the step that restores a machine from a file of the operator.
func (v *View) restoreFromBackup(m *machine) Step {
	return v.restoreMachine(m, run("raft-client machine restore %s FILE", m.group.Name).as(actRestore).
		saying("from a backup"))
}

// adviseToStartOutsider adds the remedies that start a former member for its replica of a machine.
// No status tells whether it was removed, or left out by a recovery or a restore. Nodes that were
// left out may elect a leader of the old history, so one runs at a time, hidden from clients.
// With --join, they would exit when they meet the new history.
func (v *View) adviseToStartOutsider(f *Finding, m *machine, id core.NodeID) {
	asBefore := start(id).saying("start node %d as before; it still has its replicas", id)
	if !v.wasContinued() {
		f.advise(asBefore, askAtAll())
		return
	}
	asBefore = asBefore.saying("start node %d as before, but without --join; it still has its "+
		"replicas", id).without("--join")
	f.adviseIf(when(ifChosen, []core.NodeID{id}, "node %d was a member after the last recovery or "+
		"restore of the cluster", id), asBefore, askAtAll())
	if len(v.Foreign) == 0 && !slices.ContainsFunc(m.Replicas, (*Replica).hasData) {
		f.adviseIf(when(ifChosen, []core.NodeID{id}, "the disk of node %d exists, and no other node "+
			"runs that a recovery or restore has left out", id),
			start(id).saying("start only this one, to save its machines, without --join, and at an "+
				"address that no client uses").with("--api-listen HOST:PORT").without("--join"), askAtAll())
	}
}

// wasContinued reports whether the cluster was ever recovered or restored.
func (v *View) wasContinued() bool {
	return slices.ContainsFunc(v.answered(), func(r *Replica) bool {
		return r.Node.Status.History != nil && r.Node.Status.History.After != 0
	})
}

// hasSeenAll reports whether all members that run were surveyed, and none knows of a successor of a
// machine. Otherwise the directory may be out of date, and its name may be that of another.
func (v *View) hasSeenAll(m *machine) bool {
	return !slices.ContainsFunc(v.census.Nodes, func(h directory.Holding) bool {
		return h.Error != "" && v.Runs(h.Node) ||
			slices.ContainsFunc(h.Replicas, func(r directory.Replica) bool {
				return r.Name == m.group.Name && v.census.Directory.Group(r.Group) == nil && r.Leader != 0
			})
	})
}

// hasRoomFor reports whether there are as many nodes as a machine has replicas.
func (v *View) hasRoomFor(m *machine) bool { return v.room() >= len(m.group.Replicas) }

// replicasFor returns the odd number of replicas that a machine can have again.
func (v *View) replicasFor(m *machine) int { return (min(len(m.group.Replicas), v.room()) - 1) | 1 }

// room returns the number of nodes that can take a replica.
func (v *View) room() (n int) {
	for _, node := range v.census.Directory.Nodes {
		if !node.Draining && v.isMember(node.ID) && v.isSurveyed(node.ID) {
			n++
		}
	}
	return max(n, 1)
}

// restoreMachine gives a command that restores a machine its number of replicas.
func (v *View) restoreMachine(m *machine, s Step) Step {
	s.Command = append(s.Command, "--replicas", fmt.Sprint(v.replicasFor(m)))
	return s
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

// worksWithout reports whether a leader and a majority are confirmed among the other members.
// A removed node still votes for its machines, but is about to be stopped.
func (v *View) worksWithout(id core.NodeID) bool {
	return v.Leader != nil && v.Leader.ID != id && v.spare(func(r *Replica) bool {
		return r.ID != id && v.Answers(r) && (v.cluster == nil || v.cluster.isMember(r.ID))
	}) >= 0
}

// adviseToEmpty adds the remedy that gives up the data directory of a member, if the cluster works
// without it.
func (v *View) adviseToEmpty(f *Finding, c *Condition, id core.NodeID) {
	if r, ok := v.emptying(f, c, id); ok {
		f.Advise(r)
	}
}

// emptying returns the remedy of adviseToEmpty. If there is none, it advises to keep the directory.
func (v *View) emptying(f *Finding, c *Condition, id core.NodeID) (_ Remedy, ok bool) {
	if !v.worksWithout(id) || v.surveyErr != nil {
		f.advise(do(actSeeOthers, "keep its data directory until the others are known to have a "+
			"majority: see the other findings"))
		return Remedy{}, false
	}
	all, dependent := v.placedOn(id)
	if dependent != nil {
		f.saw("node %d may have the only copy of %s", id, machineNames(dependent))
	}
	loses := Loss{append([]string{core.DefaultMachine}, all...), []core.NodeID{id}}
	return Remedy{c, &loses, []Step{v.startEmpty(id)}}, true
}

// adviseToRemove adds the remedy for a member that will never run again.
func (v *View) adviseToRemove(f *Finding, id core.NodeID) {
	if !v.worksWithout(id) || v.surveyErr != nil {
		return
	}
	step := run("raft-client cluster remove %d --force", id)
	if _, dependent := v.placedOn(id); dependent != nil {
		f.adviseLoss(hostsGone(id), Loss{dependent, []core.NodeID{id}}, step)
	} else {
		f.adviseIf(hostsGone(id), step)
	}
}

// adviseOnRemoved adds the remedy for a node that was removed and runs. Its data directory may be
// deleted only if each of its replicas is known, and belongs to a machine that works without it.
func (v *View) adviseOnRemoved(f *Finding, r *Replica) {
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
		at := slices.IndexFunc(v.machines, func(m *machine) bool { return m.group.ID == own.Group })
		switch {
		case at < 0:
			unlisted = append(unlisted, nameOf(own))
		case v.machines[at].worksWithout(r.ID):
		default:
			needed = append(needed, v.machines[at].group.Name)
		}
	}
	switch {
	case needed != nil:
		v.adviseToRescue(f, do(actSeeOthers, "keep its data directory, which may have the only copy of "+
			"%s, and leave it running: see the other findings", machineNames(needed)))
	case v.foreign(r.ID) != nil: // it may have writes that a recovery has given up
		f.advise(keep)
	case unlisted != nil:
		f.saw("it has replicas of %s that the machine directory does not list", machineNames(unlisted))
		f.advise(keep)
	default:
		f.advise(do(actRetire, "stop it").at(r.ID), do(actDelete, "delete its data directory if you "+
			"wish: each of its machines has a majority elsewhere").at(r.ID))
	}
}

// save returns the command that saves the replica of a machine on a removed node. It names the
// node's endpoint, which the reader may not have, and a client of the others may refuse.
func (v *View) save(id core.NodeID, name string) Step {
	n := v.foreign(id)
	if n == nil {
		n = v.find(id).Node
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
