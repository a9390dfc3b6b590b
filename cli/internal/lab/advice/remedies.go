package advice

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// checkRemedies checks all remedies of a finding in the present report, not only the one that the
// operator follows.
func checkRemedies(o *operator, f diagnose.Finding) {
	for _, r := range f.Remedies {
		o.demand(ruleCured, "new commands", !repeats(o, r), "%v says %s, and advises itself: %q", o.way,
			f.Cause, r.Lines())
		if r.Loses == nil || r.KeepsData || o.fork != nil {
			continue
		}
		for _, name := range r.Loses.Machines {
			o.demand(ruleTrue, "losses", mayLoseWrites(o, r, name),
				"%s speaks of a loss, but machine %s can lose no write: %q", f.Cause, name, r.Lines())
		}
	}
	if f.Cause == "removed" && o.fork == nil {
		checkRescue(o, f)
	}
}

// repeats reports whether a remedy applies, and has the operator ask as before, and at once.
func repeats(o *operator, r diagnose.Remedy) bool {
	s := r.Steps[0]
	switch {
	case s.Act != "ask_there" || !slices.Contains(s.Command, "why") || !holds(o, r.If, true):
		return false
	case slices.Contains(s.Command, "--data"):
		isAmbiguous := len(o.running()) < len(o.known())-1 // a directory that is gone names no node
		return o.way.data == o.host(s.Nodes[0]) && !isAmbiguous
	}
	return o.way.asks(o.known()...)
}

// mayLoseWrites reports whether a remedy can take acknowledged writes from a machine. It cannot if
// each majority of the machine has a node that stays, is intact and answers.
func mayLoseWrites(o *operator, r diagnose.Remedy, name string) bool {
	if r.If == nil || r.If.Name != "disks_lost" && r.If.Name != "hosts_gone" || r.Loses.Nodes == nil {
		return true // it chooses between copies
	}
	for _, h := range o.members() {
		if !o.answers(h) || h.isHarmed {
			continue
		}
		g, _ := o.Replica(h.ID, name)
		voters, intact := 0, 0
		for _, m := range g.Members {
			if m.Outgoing || m.Role != "voter" && name != core.DefaultMachine {
				return true // the voters are changing
			}
			if m.Role != "voter" {
				continue
			}
			voters++
			p := o.host(m.ID)
			if !p.isHarmed && !p.isRemoved && !isSilent(o, o.way, p) && o.way.asks(p) &&
				!slices.Contains(r.Loses.Nodes, m.ID) {
				intact++
			}
		}
		if voters == 0 {
			continue
		}
		return g.Changing || 2*intact < voters
	}
	return true
}

// checkRescue checks that a removed node is not stopped before the only replica is saved from it.
func checkRescue(o *operator, f diagnose.Finding) {
	h := o.host(f.Nodes[0])
	if h.isHarmed || !o.way.asks(o.known()...) || !o.way.hasToken || !o.answers(h) ||
		slices.ContainsFunc(o.members(), func(p *host) bool { return p.isHarmed || p.isStruck }) ||
		!slices.Contains(o.tally.onlyOn(h), single) {
		return
	}
	var d directory.Directory
	if o.Ask(o.members()[0].ID, directory.Request{Verb: directory.List}, &d) != nil {
		return
	}
	if g := d.Find(single, directory.Ready); g == nil || !slices.Equal(g.Replicas, f.Nodes) {
		return // it is restored already
	}
	first := f.Remedies[0].Steps[0]
	o.demand(ruleKept, "rescues", slices.Contains(first.Command, "save") || first.Act == "wait",
		"node %d has the only copy of %s, and the remedy is %q", h.ID, single, f.Next)
}
