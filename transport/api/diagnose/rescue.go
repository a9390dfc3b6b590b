package diagnose

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// rescue is the remedy for the machines that have no majority without former members that run. It
// covers all such machines and nodes, because a node that is stopped cannot be saved or compared.
type rescue struct {
	saves, later []Step        // before and after the nodes are stopped
	replays      []Step        // between them: save from the directories of the stopped nodes
	looks        []Step        // print the entries that are given up
	stop         []core.NodeID // the former members with a replica
	lost         []core.NodeID // the nodes whose replicas cannot be read
	absent       []core.NodeID // former members that do not answer, and that a plan will list as lost
	loses        Loss
	isApplying   bool // a copy has yet to apply entries that it knows to be committed
}

// outsideCopy is the replica of a machine on a former member.
type outsideCopy struct {
	node core.NodeID
	directory.Replica
}

// adviseToRescue adds the remedy that continues each machine from its newest copy. wait is the
// step for as long as that copy is not known.
func (a adviser) adviseToRescue(wait Step) {
	v, f := a.view, a.finding
	var p rescue
	for _, m := range v.machines {
		copies := a.copiesOutside(m)
		if copies == nil || m.worksWithout(copies[0].node) {
			continue
		}
		if !a.isStranded(m) {
			f.advise(wait)
			f.advise(askAgain("in a few seconds"))
			return
		}
		if unseen := a.unseenVoters(m); unseen != nil {
			f.saw("%s: the members hear %s, whose replicas are unknown", m.group.Name, nodeNames(unseen))
			f.advise(askAtAll().saying("leave it running, and ask the members and all removed nodes"))
			f.adviseIf(persists(), do(actFixNetwork, "open the way from here to the client port of %s",
				nodeNames(unseen)).at(unseen...))
			return
		}
		a.planRescue(&p, m, copies)
	}
	if p.stop == nil {
		f.advise(wait)
		return
	}
	if v.gateway() == nil { // the reader may have only the endpoints of the nodes that are stopped
		for i := range p.later {
			if s := &p.later[i]; s.asksCluster() {
				s.Command = append(s.Command, "--endpoints", endpoints(v.answeringMembers()))
			}
		}
	}
	stop := do(actRetire, "stop %s, and keep its data directory", nodeNames(p.stop)).at(p.stop...)
	if len(p.stop) > 1 {
		stop = stop.saying("stop %s, and keep their data directories", nodeNames(p.stop))
	}
	steps := slices.Concat(a.makeRoom(), p.saves, []Step{stop}, p.replays, p.later, p.looks)
	switch {
	case p.loses.Machines != nil:
		p.lost = union(p.lost, p.absent...)
	case p.absent != nil:
		f.adviseIf(disksLost(p.absent...), steps...)
		return
	default:
		f.advise(steps...)
		return
	}
	if p.lost != nil || p.isApplying {
		f.advise(wait)
		f.advise(askAgain("in a few seconds"))
	}
	f.adviseLoss(a.lossCondition(&p), p.loses, steps...)
}

// lossCondition returns the condition of a rescue that may lose writes.
func (a adviser) lossCondition(p *rescue) *Condition {
	switch lost := p.lost; {
	case lost == nil && p.isApplying:
		return persists()
	case lost == nil:
		return when(ifChosen, nil, "you can repeat, or do without, the entries that are not known to be "+
			"committed")
	case len(a.view.Foreign) > 0 && !slices.ContainsFunc(lost, a.view.isMember):
		// They must not run together.
		return when(ifChosen, lost, "the copies on %s are lost, or were saved and have a lower index",
			nodeNames(lost))
	}
	return disksLost(p.lost...)
}

// copiesOutside returns the replicas of a machine on the former members that answer, ascending by
// node. A node of an unrelated history has other machines, whatever their ids and names.
func (a adviser) copiesOutside(m *machine) (list []outsideCopy) {
	v := a.view
	for _, id := range slices.Sorted(maps.Keys(v.outside)) {
		if n := v.foreign(id); n != nil && !slices.ContainsFunc(v.answered(), func(r *Replica) bool {
			return r.Node.Status.History != nil && r.Node.Status.History.After == n.history()
		}) {
			continue
		}
		for _, own := range v.outside[id].Replicas {
			if own.Group == m.group.ID {
				list = append(list, outsideCopy{id, own})
			}
		}
	}
	return list
}

// unseenVoters returns the former members that vote in a machine and run, but were not surveyed. A
// rescue without them would fail after it has stopped the others.
func (a adviser) unseenVoters(m *machine) (list []core.NodeID) {
	v := a.view
	for _, id := range union(ids(slices.Concat(m.Voters, m.Outgoing))) {
		if _, isSeen := v.outside[id]; !isSeen && !v.isMember(id) &&
			slices.ContainsFunc(v.answeringMembers(), func(r *Replica) bool {
				ago, ever := r.Heard(id)
				return ever && ago <= silence
			}) {
			list = append(list, id)
		}
	}
	return list
}

// counts reports whether a replica of a machine answers, and has its vote.
func (m *machine) counts(r *Replica) bool { return r.Group != nil && m.diskProblem(r) == "" }

// isStranded reports whether the members are known to have no majority of a machine, and no data of
// another with its name.
func (a adviser) isStranded(m *machine) bool {
	if m.isUnknown || m.spare(m.counts) >= 0 || m.Leader != nil && m.group.IsMoving() ||
		!a.hasSeenAll(m) {
		return false
	}
	return !slices.ContainsFunc(a.view.census.Nodes, func(h directory.Holding) bool {
		return slices.ContainsFunc(h.Replicas, func(r directory.Replica) bool {
			if r.Group == m.group.ID {
				return r.Error != "" && !r.Damaged // it may yet open
			}
			return r.Name == m.group.Name && (r.LastIndex > 0 || r.Error != "")
		})
	})
}

// planRescue adds a machine to a rescue, and the evidence to a finding.
func (a adviser) planRescue(p *rescue, m *machine, copies []outsideCopy) {
	var inside, outside reach
	for _, r := range m.answered() {
		inside.add(r.ID, r.Group, m.lastTerms[r.ID], max(r.Group.CommitIndex, r.Group.AppliedIndex))
	}
	for _, c := range copies {
		p.stop = union(p.stop, c.node)
		if c.Error == "" {
			// A backup has only what is applied.
			outside.add(c.node, &c.GroupStatus, c.LastTerm, c.AppliedIndex)
			p.isApplying = p.isApplying || c.AppliedIndex < c.CommitIndex
		}
	}
	name, lost := m.group.Name, m.unread(outside)
	if len(p.later) < maxNamed {
		for _, l := range slices.Concat(inside, outside) {
			a.finding.saw("%s: the log of node %d ends at entry %d, and is known to be committed up to %d",
				name, l.node, l.last, l.committed)
		}
	}
	if m.Leader != nil { // elected with their votes, so it has all that they have acknowledged
		isOutside := func(id core.NodeID) bool { return !a.view.isMember(id) }
		a.adviseOnAbsent(p, m, lost)
		lost, outside = union(slices.DeleteFunc(lost, isOutside)), nil
		p.later = append(p.later, do(actWait, "wait a few seconds, until node %d no longer leads "+
			"machine %s", m.Leader.ID, name))
	}
	kept, behind := a.continueFromNewest(p, m, inside, outside, lost != nil)
	for _, id := range outside.beyond(kept) {
		p.looks = append(p.looks, look("tidelock log show DIR --on-machine %s --from %d", name, kept+1).
			at(id).saying("print the entries that may be lost"))
	}
	if len(m.Voters) == 1 { // it applies its whole log by itself, unless it is broken
		lost = union(lost, behind...)
	}
	if lost != nil || behind != nil {
		p.lost, p.loses.Machines = union(p.lost, lost...), append(p.loses.Machines, name)
		p.loses.Nodes = union(p.loses.Nodes, slices.Concat(lost, behind)...)
	}
}

// adviseOnAbsent advises to start the former members among some nodes that do not answer. The plan
// of a recovery lists them as lost, so it could not be confirmed after the others were stopped.
func (a adviser) adviseOnAbsent(p *rescue, m *machine, unread []core.NodeID) {
	v := a.view
	for _, id := range unread {
		if _, isSeen := v.outside[id]; !isSeen && !v.isMember(id) && !v.isGivenUp(id) &&
			!slices.Contains(p.absent, id) {
			p.absent = union(p.absent, id)
			a.adviseToStartOutsider(m, id)
		}
	}
}

// continueFromNewest adds the steps that continue a machine from the logs of the members (inside)
// or from a copy on a former member (outside). It returns the last entry that is certainly kept,
// and the nodes that may have acknowledged later ones.
func (a adviser) continueFromNewest(
	p *rescue, m *machine, inside, outside reach, hasUnread bool,
) (kept core.Index, behind []core.NodeID) {
	name, own, best := m.group.Name, inside.newest(), outside.newest()
	// The members are no majority, so an entry that only they have was not acknowledged.
	if behind = outside.beyond(best.committed); hasUnread || behind != nil {
		behind = union(behind, inside.beyond(best.committed)...)
	}
	if l, ok := slices.Concat(inside, outside).mostRecent(); ok && behind != nil && len(m.Voters) > 1 {
		a.continueFromLog(p, m, l)
		return l.last, nil
	}
	switch {
	case inside != nil && own.committed >= best.committed, behind != nil && inside.mayCover(outside):
		if best.committed > own.committed {
			p.saves = append(p.saves, a.save(best.node, name).saying("save a copy of machine %s, which "+
				"may have writes that a recovery loses", name))
		}
		p.later = append(p.later, a.recoverWithoutStopped(m))
		return own.committed, outside.beyond(own.committed)
	case best.committed == 0:
		p.later = append(p.later, dropMachine(name), a.restoreFromBackup(m))
		return 0, behind
	}
	which := "newest"
	if len(inside)+len(outside) == 1 && !hasUnread {
		which = "only"
	}
	p.saves = append(p.saves, a.save(best.node, name).saying("save the %s copy of machine %s", which,
		name))
	p.later = append(p.later, a.replaceBySaved(m, best.node)...)
	return best.committed, behind
}

// continueFromLog adds the steps that continue a machine from all entries of the most recent log,
// whether or not they are known to be committed.
func (a adviser) continueFromLog(p *rescue, m *machine, l logReach) {
	if r := m.find(l.node); r != nil && r.Group != nil {
		p.later = append(p.later, a.recoverWithoutStopped(m))
		return
	}
	name := m.group.Name
	replay := run("tidelock log replay DIR --on-machine %s --to %d --save %s", name, l.last,
		savedAs(name, l.node))
	p.replays = append(p.replays, replay.at(l.node).saying("save the newest copy of machine %s, and "+
		"bring the file here", name))
	p.later = append(p.later, a.replaceBySaved(m, l.node)...)
}

// recoverWithoutStopped returns the step that recovers a machine once the former members are
// stopped.
func (a adviser) recoverWithoutStopped(m *machine) Step {
	return a.recoverMachine(m).saying("recover machine %s; the stopped nodes count as destroyed",
		m.group.Name)
}

// replaceBySaved returns the steps that replace a machine by the copy that was saved from a node.
func (a adviser) replaceBySaved(m *machine, from core.NodeID) []Step {
	name := m.group.Name
	return []Step{dropMachine(name),
		a.restoreMachine(m, run("raft-client machine restore %s %s", name, savedAs(name, from)))}
}

// unread returns the nodes that should have a replica of a machine, and whose log is unknown or
// was lost.
func (m *machine) unread(outside reach) []core.NodeID {
	all := union(ids(slices.Concat(m.Voters, m.Outgoing)), m.group.Replicas...)
	all = slices.DeleteFunc(all, func(id core.NodeID) bool {
		r := m.find(id)
		return r != nil && m.counts(r) || slices.Contains(outside.beyond(0), id)
	})
	return union(all)
}

// logReach is how far the log of a replica reaches.
type logReach struct {
	node            core.NodeID
	term, lastTerm  core.Term // the current one; that of the last entry, or zero if it is unknown
	committed, last core.Index
}

// reach has the logs of some replicas that are not empty.
type reach []logReach

func (r *reach) add(id core.NodeID, g *core.GroupStatus, lastTerm core.Term, committed core.Index) {
	if g.LastIndex > 0 {
		*r = append(*r, logReach{id, g.Term, lastTerm, committed, g.LastIndex})
	}
}

// newest returns the first log with the most committed entries, or the zero value.
func (r reach) newest() logReach {
	if r == nil {
		return logReach{}
	}
	return slices.MaxFunc(r, func(a, b logReach) int { return cmp.Compare(a.committed, b.committed) })
}

// mostRecent returns the first log that has the committed entries of all others (Raft §5.4.1). It
// returns false if that is not known.
func (r reach) mostRecent() (best logReach, ok bool) {
	for _, l := range r {
		if l.lastTerm == 0 {
			return best, false
		}
		if cmp.Or(cmp.Compare(l.lastTerm, best.lastTerm), cmp.Compare(l.last, best.last)) > 0 {
			best = l
		}
	}
	return best, r != nil && best.last >= r.newest().committed
}

// beyond returns the nodes that have entries after an index, or nil.
func (r reach) beyond(index core.Index) (nodes []core.NodeID) {
	for _, l := range r {
		if l.last > index {
			nodes = append(nodes, l.node)
		}
	}
	return nodes
}

// mayCover reports whether one log is as long as all others, and not of an earlier term. It
// probably has their entries then.
func (r reach) mayCover(others reach) bool {
	return slices.ContainsFunc(r, func(l logReach) bool {
		return !slices.ContainsFunc(others, func(o logReach) bool {
			return o.last > l.last || o.term > l.term
		})
	})
}

// union returns the ids of both lists, ascending; nil if there is none.
func union(list []core.NodeID, more ...core.NodeID) []core.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(list, more))))
}

// adviseOnce leaves a remedy that stops several nodes in the first finding that has it. A second
// run would drop the machines that the first has restored.
func adviseOnce(findings []Finding) {
	var given []Remedy
	for i := range findings {
		f := &findings[i]
		for k, r := range f.Remedies {
			switch {
			case !slices.ContainsFunc(r.Steps, func(s Step) bool {
				return s.Act == actRetire && len(s.Nodes) > 1
			}):
			case slices.ContainsFunc(given, func(o Remedy) bool { return reflect.DeepEqual(o, r) }):
				f.Remedies[k] = Remedy{Steps: []Step{do(actSeeOthers, "the remedy of an earlier finding also "+
					"fixes this one")}}
				f.rewrite(func(command []string) []string { return command })
			default:
				given = append(given, r)
			}
		}
	}
}
