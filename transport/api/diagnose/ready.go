package diagnose

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// adviseOnUnready adds the remedies for a replica that does not serve for no known cause.
func adviseOnUnready(f *Finding, r *Replica) {
	f.advise(askAgain("in a few seconds"))
	f.adviseIf(persists(), do(actFixHost, "check the load of the host of node %d, and its network "+
		"path to the leader", r.ID).at(r.ID))
}

// unready returns why requests at a replica would fail while its group has a leader, or nothing.
func unready(r *Replica) string {
	if r.Group.Leader == 0 {
		return cmp.Or(r.Group.Unready, "it knows no leader")
	}
	return r.Group.Unready
}

// explained has the replicas for which a finding says why they do not serve.
type explained map[explainedKey]bool

type explainedKey struct {
	node    core.NodeID
	machine string // empty: the default machine; "*": all
}

func explainedBy(findings []Finding) explained {
	e := explained{}
	for _, f := range findings {
		if f.Severity != Error && !f.cause().explainsUnready {
			continue
		}
		for _, id := range f.Nodes {
			e[explainedKey{id, ""}] = true
			if f.cause().scope == ofNodes {
				e[explainedKey{id, "*"}] = true
			}
			for _, name := range f.Machines {
				e[explainedKey{id, name}] = true
			}
		}
	}
	return e
}

// has reports whether a finding says why a node does not serve a machine. The name of the default
// machine is empty.
func (e explained) has(id core.NodeID, machine string) bool {
	return e[explainedKey{id, machine}] || e[explainedKey{id, "*"}]
}

var causeNotReady = declareCause(cause{
	name: "not_ready", severity: Warning, subject: subjectNodes,
	page:            "docs/operate/monitor.md#status-and-logs",
	isSymptom:       true,
	explainsUnready: true,
	meaning:         "`/readyz` fails for no other known cause.",
})

// notReady detects nodes that say that requests would fail there, where no other finding gives
// the cause. So a report is never empty while a node is not ready.
func (v *View) notReady(others []Finding) (list []Finding) {
	if !v.isLed() {
		return nil // the other findings say why there is none
	}
	known := explainedBy(others)
	for _, r := range v.answered() {
		if unready(r) == "" || known.has(r.ID, "") {
			continue
		}
		f := r.finding(Warning, causeNotReady, "requests at node %d would fail now", r.ID)
		f.saw("%s", unready(r))
		adviseOnUnready(&f, r)
		list = append(list, f)
	}
	return list
}

var causeReplicaNotReady = declareCause(cause{
	name: "replica_not_ready", severity: Warning, subject: subjectMachines,
	page:      "docs/operate/machines.md#what-can-go-wrong",
	isSymptom: true,
	scope:     ofMachine, isTransient: true,
	meaning: "A replica of a named machine does not serve, for no other known cause.",
})

// replicasNotReady is notReady for the voters of the other machines. During a move, a node passes
// requests on while its own replica catches up.
func (v *View) replicasNotReady(others []Finding) []Finding {
	f := newMerged(Warning, causeReplicaNotReady)
	known := explainedBy(others)
	var first *Replica
	for _, m := range v.machines {
		if m.Leader == nil || m.group.IsMoving() {
			continue
		}
		for _, r := range m.answered() {
			if r.isVoter() && r.Group.Unready != "" && !known.has(r.ID, m.group.Name) {
				f.add(m.group.Name, []core.NodeID{r.ID}, "node %d: %s", r.ID, r.Group.Unready)
				first = cmp.Or(first, r)
			}
		}
	}
	return f.end("requests to %s would fail at some nodes now", func(string) {
		adviseOnUnready(&f.Finding, first)
	})
}

// reasonOf returns what the evidence for a missing leader adds about a replica.
func reasonOf(r *Replica) string {
	if r.Group.Unready == "" {
		return ""
	}
	return ": " + r.Group.Unready
}
