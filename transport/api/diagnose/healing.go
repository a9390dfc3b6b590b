package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has what a leader with discovery does about a silent member: a spare takes its vote,
// and other nodes take its replicas.

// Heals reports whether there is a leader with discovery, and without --replace-after 0.
func (v *View) Heals() bool {
	if v.Leader == nil {
		return false
	}
	d := v.Leader.Node.discovery()
	return d != nil && !d.ReplacesNone
}

// silentNodes returns the leader's report on healing.
func (v *View) silentNodes() []core.SilentNode {
	if v.Leader == nil || v.Leader.Node.discovery() == nil {
		return nil
	}
	return v.Leader.Node.discovery().Silent
}

// spares returns the learners that the leader may promote.
func (v *View) spares() []*Replica {
	return slices.DeleteFunc(v.answeringMembers(), func(r *Replica) bool {
		d := r.Node.discovery()
		return d == nil || d.Learner || r.Member.Role != "learner" || !r.Member.Alive
	})
}

// mayBeSpare reports whether the leader hears a learner that has not answered here.
func (r *Replica) mayBeSpare() bool {
	return r.Group == nil && r.Member != nil && r.Member.Role == "learner" && r.Member.Alive
}

// explainHealing adds what a leader with discovery does about a member that is down. It reports
// whether the cluster needs another host for the vote or the replicas of that member.
func (v *View) explainHealing(f *Finding, r *Replica) (needsHost bool) {
	if v.Leader == nil || v.Leader.Node.discovery() == nil {
		return false
	}
	switch spares := v.sparesFor(r); {
	case !v.Heals():
		f.saw("the leader has --replace-after 0, so no spare takes its place")
		return false
	case !r.isVoter():
	case len(spares) > 0 && v.Leader.Node.discovery().Unreplaced != "":
		f.saw("no spare has taken its place: %s", v.Leader.Node.discovery().Unreplaced)
	case len(spares) > 0:
		f.saw("the leader gives its vote to a spare (%s)", names(spares))
	case slices.ContainsFunc(v.Replicas, (*Replica).mayBeSpare):
	case len(v.spares()) > 0:
		f.saw("there is no spare in a suitable zone, so no node can take its place")
		return true
	default:
		f.saw("there is no spare, so no node can take its place")
		return true
	}
	return v.stuckCauseOf(r.ID) != ""
}

// stuckCauseOf returns why the replicas of a silent node cannot move, if a new host would help.
func (v *View) stuckCauseOf(id core.NodeID) string {
	for _, n := range v.silentNodes() {
		for _, s := range n.Stuck {
			if n.Node == id && stuckCauses[s.Cause].needsHost {
				return s.Cause
			}
		}
	}
	return ""
}

// startReplacement returns the act of adding a host that can take the place of a silent member.
func (v *View) startReplacement(r *Replica) Step {
	step := startNew()
	if r.isVoter() {
		step = v.startNewBeside(v.votersWithout(r))
	}
	if needs := stuckCauses[v.stuckCauseOf(r.ID)].host; needs != "" {
		step.Text += "; the host needs " + needs
	}
	return step
}

var causeHealing = declareCause(cause{
	name: "healing", severity: Warning, subject: subjectHealing,
	page:    "docs/operate/nodes.md#healing",
	meaning: "The replicas of a silent node move to other nodes, or are about to.",
})

// healing detects the silent nodes whose replicas move without an operator.
func healing(v *View) (list []Finding) {
	for _, n := range v.silentNodes() {
		movable := n.Replicas
		for _, s := range n.Stuck {
			movable -= s.Count
		}
		if n.MovesInMS < 0 || movable <= 0 {
			continue
		}
		f := finding(Warning, causeHealing, []*Replica{{ID: n.Node}}, "the leader moves %s from node "+
			"%d to other nodes", english.Plural(movable, "replica", ""), n.Node)
		f.saw("node %d has not answered this leader for %v", n.Node, age(n.SilentMS))
		if n.MovesInMS > 0 {
			f.Text += fmt.Sprintf(" in %v, unless node %d returns", age(n.MovesInMS), n.Node)
		} else {
			f.saw("%d under way; no further move begins once node %d answers", n.Moving, n.Node)
		}
		f.advise(askAgain("when the replicas have moved, and stop no other node until then"))
		list = append(list, f)
	}
	return list
}

var causeCannotHeal = declareCause(cause{
	name: "cannot_heal", severity: Warning, subject: subjectHealing,
	page:    "docs/operate/nodes.md#healing",
	meaning: "The replicas of a silent node cannot move to another node.",
})

// stuckCauses explains each cause of core.StuckReplicas.
var stuckCauses = map[string]struct {
	text      string
	needsHost bool   // a new host can take the replicas
	host      string // what that host needs; empty: nothing
}{
	core.StuckSingle:     {"there is no other replica to copy", false, ""},
	core.StuckNoMajority: {"no majority of the replicas answers", false, ""},
	core.StuckNoNode:     {"each other node is silent, is drained or has a replica", true, ""},
	core.StuckZone: {"each free node would give its zone a majority", true,
		"the zone of the silent node, or a new zone"},
	core.StuckNoLibrary: {"each free node lacks a library of the script", true, "that library"},
	core.StuckNoRoom: {"each free node lacks disk space or memory", true,
		"enough disk space and memory"},
}

// cannotHeal detects the replicas of silent nodes that cannot move.
func cannotHeal(v *View) (list []Finding) {
	for _, n := range v.silentNodes() {
		if len(n.Stuck) == 0 {
			continue
		}
		f, total := finding(Warning, causeCannotHeal, []*Replica{{ID: n.Node}}, ""), 0
		for _, s := range n.Stuck {
			total += s.Count
			for _, g := range s.Groups {
				if m := v.byGroup[g]; m != nil {
					f.include(m.group.Name, nil)
				}
			}
			// A later version may have other causes.
			f.saw("%s: %s", english.Plural(s.Count, "machine", ""),
				cmp.Or(stuckCauses[s.Cause].text, s.Cause))
		}
		f.Text = fmt.Sprintf("%s on node %d cannot move to another node",
			english.Plural(total, "replica", ""), n.Node)
		f.advise(start(n.Node))
		if v.isMember(n.Node) && v.stuckCauseOf(n.Node) != "" {
			f.adviseIf(hostsGone(n.Node), v.startReplacement(v.find(n.Node)))
		}
		list = append(list, f)
	}
	return list
}
