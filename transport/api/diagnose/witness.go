package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has what others know about the members that do not answer this client.

// maxWitnesses bounds the nodes that Consult asks.
const maxWitnesses = 2

// Consult asks the nodes that answer for their overview of the cluster, if a member that may run
// does not answer this client. They may reach it. The errors that the first of them with a leader
// reports become findings. Calls of ask do not overlap.
func (v *View) Consult(ask func(endpoint string) (Overview, error)) {
	if !slices.ContainsFunc(v.silent(), func(r *Replica) bool {
		return v.RemoteLeader != nil || v.Leader != nil && r.Member.Alive
	}) {
		return
	}
	at := v.answeringMembers()
	for _, r := range at[:min(len(at), maxWitnesses)] {
		if s, err := ask(r.Node.Endpoint); err == nil && s.Leader != 0 {
			v.witness, v.witnessAt = &s, r.Node.Endpoint
			adoptSteps(s.Findings)
			return
		}
	}
}

// adoptSteps makes the steps in the findings of a witness like those of the rules. Their JSON lacks
// Step.isFitted, and a node of 0.10 begins a command with the name of a link.
func adoptSteps(findings []Finding) {
	for _, f := range findings {
		for _, r := range f.Remedies {
			for i, s := range r.Steps {
				r.Steps[i].isFitted, r.Steps[i].Command = true, withoutLink(s.Command)
			}
		}
	}
}

func withoutLink(c []string) []string {
	switch {
	case begins(c, "raft-node"):
		return slices.Concat([]string{"tidelock", "node"}, c[1:])
	case begins(c, "raft-client"):
		return slices.Concat([]string{"tidelock"}, c[1:])
	}
	return c
}

// withWitnessed adds the errors that the witness has found.
func (v *View) withWitnessed(findings []Finding) []Finding {
	if v.witness == nil {
		return findings
	}
	for _, f := range v.witness.Findings {
		if f.Severity != Error {
			continue
		}
		f.Evidence = slices.Clone(f.Evidence)
		f.saw("this is the finding of %s, which was asked about the other nodes", v.witnessAt)
		at := slices.IndexFunc(findings, func(own Finding) bool {
			return own.Cause == f.Cause && own.Severity == Error && slices.Equal(own.Nodes, f.Nodes)
		})
		if at < 0 {
			findings = append(findings, f)
		} else if v.Leader == nil { // the witness knows more
			findings[at] = f
		}
	}
	return findings
}

// witnessReaches reports whether the witness has the status of a member.
func (v *View) witnessReaches(r *Replica) bool {
	return v.witness != nil && slices.ContainsFunc(v.witness.Nodes, func(row Row) bool {
		return row.Node == r.ID && row.Member != "" && row.Term != 0
	})
}

// witnessBlames reports whether the witness has found an error about a member.
func (v *View) witnessBlames(r *Replica) bool {
	return v.witness != nil && slices.ContainsFunc(v.witness.Findings, func(f Finding) bool {
		return f.Severity == Error && slices.Contains(f.Nodes, r.ID)
	})
}

// witnessMisses reports whether the witness has found that a member is down.
func (v *View) witnessMisses(r *Replica) bool {
	return v.witness != nil && slices.Contains(causes(v.witness.Findings, r.ID), causeDown.name)
}

// isHeard reports whether a node that answers has lately received a message from another.
func (v *View) isHeard(id core.NodeID) bool {
	return slices.ContainsFunc(v.answered(), func(o *Replica) bool {
		ago, ever := o.Heard(id)
		return ever && ago <= silence
	})
}

// isMissed reports whether a voter leaves the greetings of another unanswered, and nobody who was
// asked knows better.
func (v *View) isMissed(r *Replica) bool {
	return !v.isHeard(r.ID) && !v.witnessReaches(r) &&
		slices.ContainsFunc(v.answered(), func(o *Replica) bool { return o.greets(r) })
}

// isKnownToRun reports whether anybody who was asked has heard a member lately. It is for a view
// with a RemoteLeader.
func (v *View) isKnownToRun(r *Replica) bool {
	return v.isVouchedFor(r) || v.isHeard(r.ID) || v.census != nil && v.isSurveyed(r.ID)
}

// isVouchedFor reports whether a fault of a member would be among the findings. That a follower
// hears the member is not enough: it may be cut off from the leader, or unable to store entries. It
// is for a view with a RemoteLeader, which has a majority.
func (v *View) isVouchedFor(r *Replica) bool {
	isHeardByLeader := v.witness != nil && !v.witnessBlames(r) && !v.isMissed(r)
	return r == v.RemoteLeader || v.witnessReaches(r) || isHeardByLeader
}
