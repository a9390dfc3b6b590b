package diagnose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// maxNamed bounds the machines that the text or the evidence of a finding names.
const maxNamed = 5

// maxAdvised bounds the machines for which a finding has commands. The others follow once those are
// cured.
const maxAdvised = 3

// withMachines adds the findings about machines to those about the nodes, some of which it extends.
func (v *View) withMachines(own []Finding) []Finding {
	if v.surveyErr != nil {
		f := finding(Error, causeSurveyFailed, nil, "no machine but %s was checked", core.DefaultMachine)
		f.saw("%v", v.surveyErr)
		switch {
		case errors.Is(v.surveyErr, errOutsider):
			f.adviseToAskAll()
		case core.IsDenied(v.surveyErr):
			f.advise(do(actLogIn, "ask again as a user who may list the machines"))
		}
		f.advise(askAgain("in a few seconds"))
		return append(own, f)
	}
	if v.census == nil {
		return own
	}
	more := v.apply(surveyRules(own)) // it changes own
	all := slices.Concat(own, more)
	return append(all, v.replicasNotReady(all)...)
}

// spareOfAll is Tolerance of the weakest machine, including the default one.
func (v *View) spareOfAll() int {
	spare := v.Tolerance()
	for _, m := range v.machines {
		spare = min(spare, m.Tolerance())
	}
	return spare
}

// machineSummary returns what Summary says about the other machines.
func (v *View) machineSummary() string {
	if len(v.machines) == 0 {
		return ""
	}
	text := "; " + english.Plural(len(v.machines), "more machine", "")
	m := slices.MinFunc(v.machines, func(a, b *machine) int { return a.Tolerance() - b.Tolerance() })
	if spare := m.Tolerance(); spare >= 0 && !m.isUnknown {
		return text + ", the weakest tolerates " + english.Plural(spare, "failure", "")
	}
	var stopped, unknown []string
	for _, m := range v.machines {
		if m.isUnknown {
			unknown = append(unknown, m.group.Name)
		} else if m.Tolerance() < 0 {
			stopped = append(stopped, m.group.Name)
		}
	}
	if stopped != nil {
		text += "; " + machineNames(stopped) + " cannot commit"
	}
	if unknown != nil {
		text += "; " + machineNames(unknown) + " cannot be reached for a check: state unknown"
	}
	return text
}

// merged is a finding about several machines.
type merged struct{ Finding }

func newMerged(severity string, c cause) *merged { return &merged{finding(severity, c, nil, "")} }

// add adds a machine, and the evidence for it if it is among the first.
func (f *merged) add(name string, nodes []core.NodeID, format string, args ...any) {
	if len(f.Evidence) < maxNamed {
		f.saw("%s: %s", name, fmt.Sprintf(format, args...))
	}
	f.include(name, nodes)
}

// include adds a machine and some nodes to those that a finding is about.
func (f *Finding) include(name string, nodes []core.NodeID) {
	if i, found := slices.BinarySearch(f.Machines, name); !found {
		f.Machines = slices.Insert(f.Machines, i, name)
	}
	f.Nodes = append(f.Nodes, nodes...)
	slices.Sort(f.Nodes)
	f.Nodes = slices.Compact(f.Nodes)
}

// end returns the finding, if it is about any machine. The last verb of text stands for the
// machines. advise adds the remedies, for the first of them; it may be nil.
func (f *merged) end(text string, advise func(name string)) []Finding {
	if len(f.Machines) == 0 {
		return nil
	}
	f.Text = quote.Sprintf(text, machineNames(f.Machines))
	if advise != nil {
		advise(f.Machines[0])
	}
	return []Finding{f.Finding}
}

// machineNames formats names as "machine a" or "7 machines (a, b, c, d, e, …)".
func machineNames(list []string) string {
	if len(list) == 1 {
		return "machine " + list[0]
	}
	shown := strings.Join(list[:min(len(list), maxNamed)], ", ")
	if len(list) > maxNamed {
		shown += ", …"
	}
	return fmt.Sprintf("%d machines (%s)", len(list), shown)
}

func ids(list []*Replica) (all []core.NodeID) {
	for _, r := range list {
		all = append(all, r.ID)
	}
	return all
}

// lacksQuorum returns the voters that do not answer, if the others are no majority.
func (m *machine) lacksQuorum() (away VoterSet, text string) {
	for what, h := range m.voterSets() {
		if there, away := m.partition(h); len(there) < h.Majority() && !m.isUnknown {
			return away, fmt.Sprintf("%s, and a write needs %d; it lacks %s",
				reachable(len(there), len(h), what), h.Majority(), names(away))
		}
	}
	return nil, ""
}

var causeMachineNoQuorum = declareCause(cause{
	name: "machine_no_quorum", severity: Error, subject: subjectMachines,
	page:    "docs/operate/recover.md#a-named-machine-has-lost-its-majority",
	scope:   ofMachine,
	meaning: "No majority of a named machine answers.",
})

// machinesWithoutQuorum detects machines that have lost their majority. The advice depends on why
// the replicas are missing.
func machinesWithoutQuorum(v *View) []Finding {
	f := newMerged(Error, causeMachineNoQuorum)
	var all []shortage
	for _, m := range v.machines {
		away, text := m.lacksQuorum()
		if away == nil || m.forked() != nil { // see forkedMachines
			continue
		}
		for _, r := range away {
			switch {
			case v.isGivenUp(r.ID):
				text += fmt.Sprintf("; node %d was given up in the recovery of the cluster", r.ID)
			case !v.isMember(r.ID):
				text += fmt.Sprintf("; node %d was removed from the cluster", r.ID)
			case m.closed[r.ID] != nil && m.closed[r.ID].Damaged:
				text += fmt.Sprintf("; the replica of node %d is damaged: %s", r.ID, m.closed[r.ID].Error)
			case m.closed[r.ID] != nil:
				text += fmt.Sprintf("; the replica of node %d is not open: %s", r.ID, m.closed[r.ID].Error)
			case r.Group == nil && v.isSurveyed(r.ID):
				text += fmt.Sprintf("; node %d runs, but has no replica", r.ID)
			}
		}
		f.add(m.group.Name, ids(away), "%s", text)
		all = append(all, shortage{m, away})
	}
	return f.end("too few replicas of %s are reachable, so requests fail", func(string) {
		newAdviser(v, &f.Finding).adviseOnMachines(all)
	})
}

// machine returns the machine with a name, or nil.
func (v *View) machine(name string) *machine {
	if from := v.machinesFrom(name); len(from) > 0 && from[0].group.Name == name {
		return from[0]
	}
	return nil
}

// machinesFrom returns the machines whose names are not below one.
func (v *View) machinesFrom(name string) []*machine {
	at, _ := slices.BinarySearchFunc(v.machines, name, func(m *machine, name string) int {
		return strings.Compare(m.group.Name, name)
	})
	return v.machines[at:]
}

var causeMachineNoLeader = declareCause(cause{
	name: "machine_no_leader", severity: Error, subject: subjectMachines,
	page:      "docs/operate/machines.md#what-can-go-wrong",
	isSymptom: true,
	scope:     ofMachine, isTransient: true,
	meaning: "A majority of a named machine answers, but has no leader.",
})

// machinesWithoutLeader detects machines that have a majority, and no leader.
func machinesWithoutLeader(v *View) []Finding {
	f, empty := newMerged(Error, causeMachineNoLeader), newMerged(Error, causeMachineNoLeader)
	for _, m := range v.machines {
		if away, _ := m.lacksQuorum(); m.Leader != nil || m.isUnknown || away != nil {
			continue
		}
		if m.View.lacksLeaderByReplay() {
			continue // see replayDiffers and replaying
		}
		var states []string
		for _, r := range m.answered() {
			state := fmt.Sprintf("node %d is %s in term %d", r.ID, r.Group.Role, r.Group.Term)
			if r.isVoter() && m.diskProblem(r) != "" {
				state += " on a new disk, so its vote does not count"
			}
			states = append(states, state+reasonOf(r))
		}
		to := empty
		if slices.ContainsFunc(m.answered(), func(r *Replica) bool { return r.Group.LastIndex > 0 }) {
			to = f
		}
		to.add(m.group.Name, ids(m.answered()), "%s", strings.Join(states, ", "))
	}
	return slices.Concat(f.end("no leader for %s, although a majority answers", func(string) {
		var all []shortage
		for _, name := range f.Machines {
			if m := v.machine(name); m.spare(m.counts) < 0 {
				all = append(all, shortage{m, slices.DeleteFunc(slices.Clone(m.Voters), m.counts)})
			}
		}
		if all == nil {
			f.advise(askAgain("in a second"))
			return
		}
		newAdviser(v, &f.Finding).adviseOnMachines(all)
	}), empty.end("the replicas of %s that answer are empty: their data is lost, or on other nodes",
		func(name string) {
			m := v.machine(name)
			newAdviser(v, &empty.Finding).adviseOnMachines([]shortage{{m, m.Replicas}})
		}))
}

// counts reports whether a replica of a machine answers, and has its vote.
func (m *machine) counts(r *Replica) bool { return r.Group != nil && m.diskProblem(r) == "" }

// explanation returns the finding that says why a node takes no part, or nil. One about this node
// alone is preferred.
func explanation(own []Finding, id core.NodeID) (best *Finding) {
	for i := range own {
		f := &own[i]
		if f.Severity == Error && slices.Contains(f.Nodes, id) && !f.cause().sparesReplicas &&
			(best == nil || len(f.Nodes) < len(best.Nodes)) {
			best = f
		}
	}
	return best
}

var causeReplicaFails = declareCause(cause{
	name: "replica_fails", severity: Error, subject: subjectDamage,
	page:      "docs/operate/recover.md#damaged-files",
	isSymptom: true,
	scope:     ofMachine, isTransient: true,
	meaning: "A replica is missing, inactive or damaged.",
})

// weakened detects voters of machines that take no part. If a finding about their node explains
// that, it gets the machines. Else there is a new one for each node.
func (v *View) weakened(own []Finding) (list []Finding) {
	fails := map[core.NodeID]*merged{}
	for _, m := range v.machines {
		for _, r := range m.Replicas {
			why, isOwnFault := v.absence(m, r)
			switch ofNode := explanation(own, r.ID); {
			case why == "":
			case ofNode != nil && !isOwnFault:
				ofNode.include(m.group.Name, nil)
			default:
				if fails[r.ID] == nil {
					fails[r.ID] = newMerged(Error, causeReplicaFails)
				}
				fails[r.ID].add(m.group.Name, []core.NodeID{r.ID}, "%s", why)
			}
		}
	}
	for i := range own {
		if f := &own[i]; len(f.Machines) > 0 {
			f.Text += quote.Sprintf("; that weakens %s", machineNames(f.Machines))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(fails)) {
		f := fails[id]
		list = append(list, f.end(fmt.Sprintf("node %d does not participate in %%s", id),
			func(name string) { v.adviseOnAbsence(&f.Finding, v.machine(name), id) })...)
	}
	return list
}

// adviseOnAbsence adds the remedies for a replica that takes no part in its machine.
func (v *View) adviseOnAbsence(f *Finding, m *machine, id core.NodeID) {
	isVacant := !v.isMember(id) && m.Leader != nil && v.isLed()
	if isVacant && !v.hasRoomFor(m) {
		f.advise(addNode())
		return
	}
	// No replica is rebuilt, and no node added, without a majority of the machine and of the cluster.
	if !v.isMember(id) && (m.Tolerance() < 0 || !v.isLed()) {
		f.advise(seeOthers())
		return
	}
	f.advise(describe(m.group.Name), askAgain("later"))
	canDrain := v.isMember(id) && v.room() > len(m.group.Replicas)
	switch {
	case isVacant:
		f.adviseIf(persists(), addNode())
	case canDrain && v.forkedOn(id) == nil: // a drain would delete the writes of a fork
		f.adviseIf(persists(), run("tidelock cluster drain %d", id).saying("move its replicas away"))
	}
}

// absence returns why a voter of a machine takes no part, or nothing. isOwnFault says that the
// reason is in the replica, not in its node.
func (v *View) absence(m *machine, r *Replica) (why string, isOwnFault bool) {
	switch {
	case !r.isVoter() || m.isUnknown:
	case m.closed[r.ID] != nil:
		return "its replica is not open: " + m.closed[r.ID].Error, true
	case r.Group == nil && v.isSurveyed(r.ID):
		return "it has no replica", true
	case m.isForked(r): // see forkedMachines
	case r.Group != nil && r.Group.Stalled != "": // see stalled
	case m.Leader != nil && r.Member.Alive && r.Member.Place != "":
		return "its replica is new, and does not vote before it has caught up", true
	case !v.isMember(r.ID):
		return "it is no longer a member of the cluster", true
	case !m.Answers(r):
		return "it does not answer", false
	case !m.stores(r):
		return "it cannot store entries, or must not lead", false
	}
	return "", false
}

var causeSurveyFailed = declareCause(cause{
	name: "survey_failed", severity: errorOrWarning, subject: subjectMachines,
	page:    "docs/operate/machines.md#what-can-go-wrong",
	meaning: "Machines could not be checked.",
})

// notSurveyed detects nodes that run, and whose replicas could not be checked.
func notSurveyed(v *View) []Finding {
	f := finding(Warning, causeSurveyFailed, nil, "")
	for _, h := range v.census.Nodes {
		if h.Error != "" && v.Runs(h.Node) {
			f.Nodes = append(f.Nodes, h.Node)
			f.saw("node %d: %s", h.Node, h.Error)
		}
	}
	for _, m := range v.machines {
		if m.isUnknown {
			f.Severity = Error
			f.include(m.group.Name, nil)
		}
	}
	if len(f.Nodes)+len(f.Machines) == 0 {
		return nil
	}
	f.Text = fmt.Sprintf("the replicas on %s were not checked",
		english.Plural(len(f.Nodes), "node", ""))
	if len(f.Machines) > 0 {
		f.Text += quote.Sprintf(", and no leader of %s has answered", machineNames(f.Machines))
	}
	f.advise(askAgain("in a few seconds"))
	return []Finding{f}
}

// byMachine applies machineRules, and merges the findings that have a common cause.
func (v *View) byMachine() (list []Finding) {
	at := map[string]int{}
	for _, m := range v.machines {
		for _, f := range m.apply(machineRules) {
			key := f.mergeKey(m.group.Name)
			if f.cause().isOfScript {
				key += v.scriptOf(m).script.label()
			}
			if _, ok := at[key]; !ok {
				at[key], list = len(list), append(list, f)
			}
			list[at[key]].include(m.group.Name, f.Nodes)
		}
	}
	for i := range list {
		f := &list[i]
		f.Text = quote.Sprintf("%s: %s", machineNames(f.Machines), f.Text)
		if len(f.Machines) > 1 {
			f.saw("these details are of machine %s", f.Machines[0])
		}
		if f.cause().takesPattern {
			f.onMachine(patternFor(f.Machines))
		} else {
			f.onMachine(f.Machines[0])
		}
	}
	return list
}

// patternFor returns the name of a single machine, or else a pattern that matches all machines.
func patternFor(names []string) string {
	prefix := stem(names[0])
	switch {
	case len(names) == 1:
		return names[0]
	case slices.ContainsFunc(names, func(n string) bool { return !strings.HasPrefix(n, prefix) }):
		return "*"
	}
	return prefix + "*"
}
