package commands

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// report is what a member says of its binary. Nodes send it to each other in JSON.
type report struct {
	IsListed bool     `json:"listed"`             // the machine is a core.CommandLister
	Names    []string `json:"commands,omitempty"` // sorted
}

// member is what a leader has learned of a member in one round of questions.
type member struct {
	id       core.NodeID
	isVoter  bool
	isLeader bool
	report   *report // nil: it has not answered
}

// poll is the result of a round of questions, sorted by id.
type poll []member

// tally is what a poll says of one command.
type tally struct {
	voters, votersWith int

	isReported bool // some member has it
	isDisputed bool // the leader or a voter has answered without it

	lacking []core.NodeID // members that have answered without the command
	silent  []core.NodeID // voters that have not answered
}

func (p poll) tally(name string) (t tally) {
	for _, m := range p {
		has := false
		if m.report != nil {
			_, has = slices.BinarySearch(m.report.Names, name)
		}
		lacks := m.report != nil && !has
		t.isReported = t.isReported || has
		if lacks {
			t.lacking, t.isDisputed = append(t.lacking, m.id), t.isDisputed || m.isLeader || m.isVoter
		}
		if !m.isVoter {
			continue
		}
		t.voters++
		if has {
			t.votersWith++
		} else if !lacks {
			t.silent = append(t.silent, m.id)
		}
	}
	return t
}

// hasMajority reports whether a majority of the voters has answered.
func (p poll) hasMajority() bool {
	t := p.tally("")
	return t.voters-len(t.silent) > t.voters/2
}

// hasUnlisted reports whether the machine of a member does not list its commands.
func (p poll) hasUnlisted() bool {
	return slices.ContainsFunc(p, func(m member) bool { return m.report != nil && !m.report.IsListed })
}

// decide returns the commands that follow before, which has the number zero in a cluster that has
// none yet. The rules are:
//
//  1. A command is enabled once no member lacks it, and no voter is silent.
//  2. It is suspended while the leader or a voter lacks it, because a call would stop that node.
//  3. It is enabled again once neither does, and a majority of the voters has it.
//  4. It is forgotten once no member has it, and no voter is silent.
func (p poll) decide(before core.CommandList) core.CommandList {
	names := slices.AppendSeq(slices.Clone(before.Enabled), maps.Keys(before.Waiting))
	for _, m := range p {
		if m.report != nil {
			names = append(names, m.report.Names...)
		}
	}
	slices.Sort(names)
	next := core.CommandList{
		Number: before.Number + 1, Machine: before.Machine, Waiting: map[string][]core.NodeID{},
	}
	for _, name := range slices.Compact(names) {
		t := p.tally(name)
		if before.Number == 0 {
			t.silent = nil // a voter that is down must not keep a new cluster from serving
		}
		missing := slices.Sorted(slices.Values(slices.Concat(t.lacking, t.silent)))
		wasEnabled := before.MayHaveRun(name)
		isResumed := wasEnabled && t.votersWith > t.voters/2
		mayGoOn := before.IsEnabled(name) || isResumed
		goesOn := mayGoOn && !t.isDisputed
		switch {
		case len(missing) == 0, goesOn:
			next.Enabled = append(next.Enabled, name)
		case t.isReported, len(t.silent) > 0:
			next.Waiting[name] = missing
			if wasEnabled {
				next.Suspended = append(next.Suspended, name)
			}
		}
	}
	return next
}

// isSame reports whether a and b give every call the same result.
func isSame(a, b core.CommandList) bool {
	return slices.Equal(a.Enabled, b.Enabled) && maps.EqualFunc(a.Waiting, b.Waiting, slices.Equal)
}
