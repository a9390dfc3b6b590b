package diagnose

import (
	"fmt"
	"slices"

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

// explainHealing adds what a leader with discovery does about a member that is down.
func (v *View) explainHealing(f *Finding, r *Replica) {
	if v.Leader == nil || v.Leader.Node.discovery() == nil {
		return
	}
	if !v.Heals() {
		f.saw("the leader has --replace-after 0, so the node keeps its vote and its replicas")
		return
	}
	isVoteSafe := v.explainVote(f, r)
	at := slices.IndexFunc(v.silentNodes(), func(n core.SilentNode) bool { return n.Node == r.ID })
	switch {
	case at < 0 && v.census != nil && v.isListedDown(r.ID) && v.isPlacedOn(r.ID):
		f.saw("the leader reports no healing: one of version 0.7 moves none of the replicas, and by " +
			"default moves a vote only after 5 minutes")
		if next := v.healingSuccessor(); next != nil {
			f.adviseIf(hostsGone(r.ID), run("raft-client cluster transfer %d", next.ID).
				saying("let a voter of a later version lead, which moves the replicas"))
		}
	case at < 0:
	case len(v.silentNodes()[at].Stuck) == 0 && isVoteSafe:
		f.adviseIf(hostsGone(r.ID), do(actWait, "wait until its replicas have moved; removing the "+
			"node only saves that time"))
	}
}

// healingSuccessor returns a voter that would heal in place of a leader of version 0.7, or nil.
func (v *View) healingSuccessor() *Replica {
	canHeal := func(r *Replica) bool { return r.supports(core.LevelExactDrops) } // both came in 0.8
	if canHeal(v.Leader) || v.Leader.Group.FeatureLevel < core.LevelParallelMoves {
		return nil
	}
	for _, r := range v.Voters {
		if r.Group == nil || !canHeal(r) || !v.stores(r) || r.Member.Barred {
			continue
		}
		if d := r.Node.discovery(); d != nil && !d.ReplacesNone {
			return r
		}
	}
	return nil
}

// supports reports whether the program of a member is known to support a feature level.
func (r *Replica) supports(level core.FeatureLevel) bool {
	return r.Member != nil && max(r.Member.FeatureLevel, r.Member.NewestLevel) >= level
}

// explainVote adds what becomes of the vote of a member that is down. It returns false if
// the member has a vote that no spare can take.
func (v *View) explainVote(f *Finding, r *Replica) bool {
	const when = "after 10 s of silence, unless --replace-after sets another time"
	switch spares := v.sparesFor(r); {
	case !r.isVoter():
		f.saw("it is no voter of %s, and is a spare again if it returns", core.DefaultMachine)
	case len(spares) > 0:
		f.saw("the leader gives its vote to a spare (%s) %s", names(spares), when)
	case slices.ContainsFunc(v.Replicas, (*Replica).mayBeSpare):
		f.saw("the leader gives its vote to a learner without --learner %s", when)
	default:
		lack := "no spare"
		if len(v.spares()) > 0 {
			lack += " in a suitable zone"
		}
		f.saw("there is %s; with one, the leader gives it the vote %s", lack, when)
		f.adviseIf(hostsGone(r.ID), v.startNewBeside(v.votersWithout(r)))
		return false
	}
	return v.Leader.Node.discovery().Unreplaced == "" || !r.isVoter()
}

// isPlacedOn reports whether a machine that is ready has a replica on a node.
func (v *View) isPlacedOn(id core.NodeID) bool {
	all, _ := v.placedOn(id)
	return all != nil
}

// isListedDown reports whether the directory of the census lists a node as down.
func (v *View) isListedDown(id core.NodeID) bool {
	n, _ := v.census.Directory.Node(id)
	return n.Down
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
			"%d to other nodes", count(movable, "replica"), n.Node)
		f.saw("node %d has not answered this leader for %v", n.Node, age(n.SilentMS))
		if n.MovesInMS > 0 {
			f.Text += fmt.Sprintf(" in %v, unless node %d returns", age(n.MovesInMS), n.Node)
		} else {
			f.saw("%d under way; no further move begins once node %d answers", n.Moving, n.Node)
		}
		gate := v.gate(&f)
		f.advise(gate.as(actWait).saying("wait; %s", gate.Text))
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
	text string
	host string // what a new host needs to take the replicas; empty: none helps
}{
	core.StuckSingle:     {"there is no other replica to copy", ""},
	core.StuckNoMajority: {"no majority of the replicas answers", ""},
	core.StuckLevel:      {"the feature level is too low", ""},
	core.StuckNoNode:     {"each other node is silent, is drained or has a replica", "any host"},
	core.StuckZone: {"each free node would give its zone a majority",
		"a host in the zone of the silent node, or in a new zone"},
	core.StuckNoLibrary: {"each free node lacks a library of the script",
		"a host whose binary has the libraries"},
	core.StuckNoRoom: {"each free node lacks disk space or memory",
		"a host with enough disk space and memory"},
}

// cannotHeal detects the replicas of silent nodes that cannot move.
func cannotHeal(v *View) (list []Finding) {
	for _, n := range v.silentNodes() {
		if len(n.Stuck) == 0 {
			continue
		}
		f, total := finding(Warning, causeCannotHeal, []*Replica{{ID: n.Node}}, ""), 0
		f.advise(start(n.Node))
		for _, s := range n.Stuck {
			total += s.Count
			v.explainStuck(&f, n.Node, s)
		}
		f.Text = fmt.Sprintf("%s on node %d cannot move to another node", count(total, "replica"), n.Node)
		list = append(list, f)
	}
	return list
}

// explainStuck adds the evidence and the remedy for some replicas on a silent node.
func (v *View) explainStuck(f *Finding, id core.NodeID, s core.StuckReplicas) {
	var shown []string
	for _, g := range s.Groups {
		if m := v.byGroup[g]; m != nil {
			shown = append(shown, m.group.Name)
			f.include(m.group.Name, nil)
		}
	}
	if len(shown) < s.Count {
		shown = append(shown, "…")
	}
	c, isKnown := stuckCauses[s.Cause]
	if !isKnown { // the leader runs a later version
		c.text = s.Cause
	}
	f.saw("%s (%s): %s", count(s.Count, "machine"), listed(shown), c.text)
	if c.host == "" {
		f.adviseIf(hostsGone(id), seeOthers())
		return
	}
	for _, g := range s.Groups {
		if m := v.byGroup[g]; m != nil {
			v.adviseToEndDrains(f, m.group, s.Cause == core.StuckZone)
		}
	}
	step := startNew()
	step.Text += "; choose " + c.host
	f.adviseIf(hostsGone(id), step)
}
