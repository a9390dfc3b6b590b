package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// adviser plans the remedies of one finding that depend on the state of the cluster. It only reads
// the view. Before it advises to give up data, it checks that the rest of the data is elsewhere,
// and that the command can succeed. See also forks.go and shortages.go.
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
	gone := v.onlyOn(lost)
	if gone != nil {
		f.saw("no node that answers has the data of %s: a recovery cannot bring that back, only a "+
			"backup can", machineNames(gone))
		steps = slices.Insert(steps, 0, v.checkBackup())
	}
	loses := Loss{[]string{core.DefaultMachine}, union(lost, rivals...)}
	for _, m := range v.machines {
		if slices.ContainsFunc(loses.Nodes, func(id core.NodeID) bool { return isHolder(m.group, id) }) {
			loses.Machines = append(loses.Machines, m.group.Name)
		}
	}
	f.Advise(Remedy{
		If: disksLost(lost...), Loses: &loses,
		LosesAll: gone, Steps: append(steps, planRecovery(ids(survivors))...),
	})
}

// onlyOn returns the named machines that lose all their data with some nodes: no replica that
// answers has entries, and no other member is known to have had any.
func (v *View) onlyOn(nodes []core.NodeID) (names []string) {
	isAmong := func(id core.NodeID) bool { return slices.Contains(nodes, id) }
	isOther := func(id core.NodeID) bool { return !isAmong(id) && v.isMember(id) }
	for _, m := range v.machines {
		sources := m.group.Replicas
		if m.group.From != nil { // it is moving
			sources = m.group.From
		}
		isConfined := slices.ContainsFunc(sources, isAmong) && !slices.ContainsFunc(sources, isOther)
		if isConfined && appendNewest(nil, v.logsOf(m)) == nil {
			names = append(names, m.group.Name)
		}
	}
	return names
}

// checkBackup returns the step that comes before all data of a machine is given up.
func (v *View) checkBackup() Step {
	s := look("tidelock restore BACKUP --plan")
	if url := LocationOf(v.Nodes, v.census).URL; url != "" {
		s = look("tidelock restore %s --plan", url)
	}
	return s.saying("see how old your newest backup is")
}

// onlyNewestLog says what a recovery does to the nodes of rivalLogs.
const onlyNewestLog = "the recovery keeps only the newest log, and the others may have writes " +
	"that it lacks"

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

// planRecovery returns the steps that plan a recovery, which needs the logs of each survivor.
func planRecovery(survivors []core.NodeID) []Step {
	if len(survivors) == 1 {
		return []Step{run("tidelock recover DIR --plan").as(actPlan).at(survivors...)}
	}
	return []Step{
		look("tidelock recover DIR --describe").at(survivors...).
			saying("save the output of this in a file, and copy these files to each of the hosts"),
		run("tidelock recover DIR FILES --plan").as(actPlan).at(survivors...).
			saying("run this with all these files; it prints how to carry the plan out"),
	}
}

// isGivenUp reports whether the last recovery of the cluster has declared a node destroyed.
func (v *View) isGivenUp(id core.NodeID) bool {
	return !v.isMember(id) && slices.ContainsFunc(v.answered(), func(r *Replica) bool {
		return slices.Contains(r.Node.Status.GivenUp, id)
	})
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
		a.finding.advise(do(actSeeOthers, "fix the other findings first, and keep the data directory "+
			"of node %d", id))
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
	_, dependent := v.placedOn(id)
	if dependent == nil {
		a.finding.adviseIf(hostsGone(id), run("tidelock cluster remove %d", id))
		return
	}
	r := Remedy{If: hostsGone(id), Loses: &Loss{dependent, []core.NodeID{id}}}
	gone := slices.DeleteFunc(v.onlyOn(union(ids(v.silent()), id)), func(name string) bool {
		return !slices.Contains(dependent, name)
	})
	remove := run("tidelock cluster remove %d --force", id) // released programs expect one step
	if len(gone) > 0 {
		r.LosesAll, remove = gone, remove.saying("%s; then run", v.checkBackup().line("", ""))
	}
	r.Steps = []Step{remove}
	a.finding.Advise(r)
}

// adviseOnRemoved adds the remedy for a node that was removed and runs. Its data directory may be
// deleted only if each of its replicas is known, and belongs to a machine that works without it.
func (a adviser) adviseOnRemoved(r *Replica) {
	v, f := a.view, a.finding
	keep := retire(r.ID)
	held, isKnown := v.outside[r.ID]
	isKnown = isKnown || r.Group.FeatureLevel < core.LevelDirectory
	if !v.worksWithout(r.ID) || v.surveyErr != nil || !isKnown {
		f.saw("no majority elsewhere has confirmed that it has the machines of this node")
		if v.Leader == nil || v.surveyErr != nil {
			f.adviseToAskAll()
		}
		f.advise(keep)
		return
	}
	var needed, unlisted []string
	isLed := false
	for _, own := range held.Replicas {
		switch m := v.byGroup[own.Group]; {
		case m == nil:
			unlisted = append(unlisted, nameOf(own))
		case m.worksWithout(r.ID):
		default:
			needed, isLed = append(needed, m.group.Name), isLed || m.Leader != nil
		}
	}
	switch {
	case isLed:
		f.saw("without its vote, there is no majority for %s", machineNames(needed))
		f.advise(askAgain("in a minute, and leave the node running until its replicas have moved"))
		f.adviseIf(persists(), keep)
	case needed != nil:
		f.saw("it may have the only copy of %s", machineNames(needed))
		f.advise(a.saveAndRetire(r.ID, needed...)...)
	case unlisted != nil:
		f.saw("it has replicas of %s that the cluster does not list", machineNames(unlisted))
		f.advise(keep)
	default:
		f.advise(do(actRetire, "stop it").at(r.ID), do(actDelete, "delete its data directory if you "+
			"wish: each of its machines has a majority elsewhere").at(r.ID))
	}
}

// retire returns the act of stopping a removed node, whose data may be needed.
func retire(id core.NodeID) Step {
	return do(actRetire, "stop node %d, and keep its data directory", id).at(id)
}

// saveAndRetire returns the steps that save the first of some machines from a removed node, as far
// as it can read them, and stop it.
func (a adviser) saveAndRetire(id core.NodeID, names ...string) (steps []Step) {
	for _, own := range a.view.outside[id].Replicas {
		if slices.Contains(names, own.Name) && isWhole(own) && len(steps) < maxAdvised {
			steps = append(steps, a.save(id, own.Name))
		}
	}
	return append(steps, retire(id))
}

// isWhole reports whether a replica is open, and has applied all of its log.
func isWhole(r directory.Replica) bool {
	return r.Error == "" && r.Quarantined == nil && r.LastIndex > 0 && r.AppliedIndex >= r.LastIndex
}

// omitEmptyLosses leaves a machine out of what lost nodes take with them, if the other nodes have
// all its acknowledged writes.
func (v *View) omitEmptyLosses(f *Finding) {
	remedies := f.Remedies
	f.Remedies, f.Next = []Remedy{}, []string{}
	for _, r := range remedies {
		isAfterLoss := r.If != nil && (r.If.Name == ifDisksLost || r.If.Name == ifHostsGone)
		if l := r.Loses; isAfterLoss && l != nil && l.Machines != nil && l.Nodes != nil {
			r.Loses = &Loss{slices.DeleteFunc(slices.Clone(l.Machines), func(name string) bool {
				return v.outlasts(name, l.Nodes)
			}), l.Nodes}
			if len(r.Loses.Machines) == 0 {
				r.Loses.Machines = r.LosesAll
			}
			if r.Loses.Machines == nil {
				r.Loses = nil
			}
		}
		f.Advise(r)
	}
}

// outlasts reports whether each majority of a machine includes a voter that answers with its data,
// and is not among some nodes. No change of voters can have passed all of these by, because it
// needs a majority of the old voters too.
func (v *View) outlasts(name string, nodes []core.NodeID) bool {
	g := v
	if name != core.DefaultMachine {
		at := slices.IndexFunc(v.machines, func(m *machine) bool { return m.group.Name == name })
		if at < 0 || v.machines[at].group.IsMoving() {
			return false
		}
		g = v.machines[at].View
	}
	isChanging := slices.ContainsFunc(g.answered(), func(r *Replica) bool { return r.Group.Changing })
	return len(g.Voters) > 0 && len(g.Outgoing) == 0 && !isChanging && g.spare(func(r *Replica) bool {
		return slices.Contains(nodes, r.ID) || !r.hasData() || g.diskProblem(r) != ""
	}) < 0
}

// save returns the command that saves the replica of a machine on a node that answers. It names the
// node's endpoint, which the reader may not have.
func (a adviser) save(id core.NodeID, name string) Step {
	return run("tidelock cluster snapshot save %s --on-machine %s --from %d --endpoints %s",
		savedAs(name, id), name, id, endpoints([]*Replica{a.view.find(id)}))
}

func savedAs(name string, id core.NodeID) string {
	return fmt.Sprintf("%s-from-node-%d.snap", name, id)
}

// union returns the ids of both lists, ascending; nil if there is none.
func union(list []core.NodeID, more ...core.NodeID) []core.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(list, more))))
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
