package rostersim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// The rules.
const (
	ruleHistory  virtual.Rule = "history"  // there is one history
	ruleForming  virtual.Rule = "forming"  // no write is acknowledged before there are three voters
	ruleVoters   virtual.Rule = "voters"   // only the operator removes a voter, or lowers the voters
	ruleSilence  virtual.Rule = "silence"  // only a voter that has long been silent is demoted
	ruleSpares   virtual.Rule = "spares"   // only a spare that answers is promoted, to 3 or 5 voters
	ruleZones    virtual.Rule = "zones"    // no promotion gives a zone a majority that it lacked
	ruleLearners virtual.Rule = "learners" // a node with --learner does not become a voter
	ruleRemoval  virtual.Rule = "removal"  // only a learner that may go is removed, after a day
	ruleLeaves   virtual.Rule = "leaves"   // such a learner is removed
	ruleIDs      virtual.Rule = "ids"      // no id is used again, or taken from a member that answers
	ruleWrites   virtual.Rule = "writes"   // no acknowledged write is lost
	rulePrompt   virtual.Rule = "prompt"   // a spare takes the vote of a dead host within seconds
	ruleRest     virtual.Rule = "rest"     // a cluster without faults comes to rest
)

// What the manual promises. These are not the constants of roster, which a mutant may change.
const (
	replaceAfter = 10 * second
	spareAfter   = 10 * second
	vacantAfter  = 10 * second
	minVoters    = 3
	maxVoters    = 5
)

// answerTime is the longest time for which a leader counts a member as one that answers.
const answerTime = 2*election + 2*tick

// truth is what the checkers know.
type truth struct {
	history      core.HistoryID
	members      core.Membership // the newest that a leader was seen to have committed
	index        core.Index      // of that moment
	highest      core.NodeID     // of all committed ids
	hasVoters    bool            // a leader has proposed minVoters without outgoing ones
	holders      map[core.NodeID]*volume
	removing     map[core.NodeID]bool // by the operator
	leaving      map[core.NodeID]bool // a roster has decided to remove them
	kept         map[core.NodeID]bool // they have had --learner or --id since the last rest
	needed       map[core.NodeID]bool // they hold replicas of named machines, or are drained
	acknowledged []write
}

func (w *world) zoneOf(id core.NodeID) string {
	if v := w.holders[id]; v != nil {
		return v.owner.zone
	}
	return ""
}

func (w *world) checkHistory(id core.HistoryID) {
	if w.history != 0 && id != w.history {
		w.Fail(ruleHistory, "a node has history %v, want %v", id, w.history)
	}
	w.history = id
}

func (w *world) acknowledge(wr write) {
	w.count(written)
	w.acknowledged = append(w.acknowledged, wr)
	if !w.hasVoters {
		w.Fail(ruleForming, "a write is acknowledged with %v", w.members)
	}
}

// commit records a membership that a leader knows to be committed.
func (w *world) commit(m core.Membership, index core.Index) {
	if index >= w.index {
		w.members, w.index = m, index
		w.highest = max(w.highest, m.Members[len(m.Members)-1].ID)
	}
}

// checkNewID checks an id that a confirmed leader is about to add.
func (w *world) checkNewID(id core.NodeID, q roster.Request) {
	if id <= max(w.highest, q.Above) {
		w.Fail(ruleIDs, "the new node %d is not above node %d", id, max(w.highest, q.Above))
	}
}

// checkVacancy checks the id of a member that a leader gives to an empty node. If the
// leader no longer knows the zone of a voter, it has to assume that the host is the same.
func (p *process) checkVacancy(id core.NodeID, q roster.Request) {
	if last := p.heard[id].last; last > p.since && p.w.Now()-last < vacantAfter {
		p.w.Fail(ruleIDs, "the id of node %d, which has answered at %d ms, goes to %s", id,
			last/millisecond, q.Addr)
	}
	if found, ok := p.found[id]; ok && found.Addr != q.Addr {
		p.w.Fail(ruleIDs, "the id of node %d, which runs at %s, goes to %s", id, found.Addr, q.Addr)
	}
	w, voters := p.w, p.members.With(core.Voter)
	if !slices.Contains(voters, id) || q.Want == id {
		return
	}
	if q.IsLearner {
		w.Fail(ruleLearners, "the learner at %s gets the id of voter %d", q.Addr, id)
	}
	zoneOf := func(other core.NodeID) string { // zero stands for the empty node
		if other == 0 {
			return q.Zone
		}
		return w.zoneOf(other)
	}
	after := append(without(voters, []core.NodeID{id}), 0)
	if p.zones[id] == w.zoneOf(id) && givesMajority(zoneOf, voters, after) {
		w.Fail(ruleZones, "the node at %s in zone %s gets the id of voter %d", q.Addr, q.Zone, id)
	}
}

// checkDecision checks a change of the roster against what has happened so far.
func (p *process) checkDecision(m core.Membership, steps []core.ChangeStep) {
	w, before := p.w, m.With(core.Voter)
	after := slices.Clone(before)
	for _, s := range steps {
		switch s.Op {
		case core.ChangeAddress:
			w.count(recorded)
		case core.ChangePromote:
			after = append(after, s.Node)
		case core.ChangeReplace:
			after[slices.Index(after, s.Node)] = s.By
			if silence := p.silenceOf(s.Node); silence < replaceAfter {
				w.Fail(ruleSilence, "node %d is replaced after %d s", s.Node, silence/second)
			}
		case core.ChangeRemove:
			p.checkRemoval(s.Node)
		default:
			w.Fail(ruleVoters, "the roster decides %+v", s)
		}
	}
	for _, id := range without(after, before) {
		p.checkSpare(id)
	}
	if len(after) > len(before) {
		w.count(promoted)
		isSilent := func(id core.NodeID) bool { return !p.hears(id) }
		if len(after) != minVoters && len(after) != maxVoters || slices.ContainsFunc(before, isSilent) {
			w.Fail(ruleSpares, "the voters %v, of which one may be silent, become %v", before, after)
		}
	}
	if givesMajority(w.zoneOf, before, after) {
		w.Fail(ruleZones, "the voters %v become %v", before, after)
	}
}

// silenceOf returns for how long a member has not answered this leader.
func (p *process) silenceOf(id core.NodeID) core.Instant {
	heard := p.heard[id].last
	if p.w.Now()-heard < stepPeriod { // Raft may not have counted the answer yet
		heard = p.heard[id].beforeLast
	}
	return p.w.Now() - max(heard, p.since)
}

// checkSpare checks a learner that the roster has chosen.
func (p *process) checkSpare(id core.NodeID) {
	w := p.w
	if h := w.holders[id].owner; h.isLearner && h.volume.disk == p.found[id].Disk {
		w.Fail(ruleLearners, "%v is promoted", h)
	}
	if known := w.Now() - p.heard[id].first; !p.volume.isForming && known < spareAfter {
		w.Fail(ruleSpares, "node %d is promoted %d ms after its first answer", id, known/millisecond)
	}
}

// hears reports whether a leader may count a member as one that answers.
func (p *process) hears(id core.NodeID) bool {
	return id == p.volume.id || p.w.Now()-p.heard[id].last <= answerTime
}

// checkProposal checks a membership that a leader has just appended.
func (p *process) checkProposal(before, after core.Membership) {
	w := p.w
	w.Logf("node %d proposes %v", p.volume.id, after)
	was, is, all := before.With(core.Voter), after.With(core.Voter), after.With(^core.Role(0))
	for _, id := range without(before.With(^core.Role(0)), all) {
		if !w.removing[id] {
			p.checkLeaving(before, id)
		}
	}
	kept := slices.DeleteFunc(slices.Clone(was), func(id core.NodeID) bool {
		return w.removing[id] && !slices.Contains(is, id)
	})
	if len(is) < len(kept) {
		w.Fail(ruleVoters, "the voters fall from %v to %v", was, is)
	}
	for _, id := range without(kept, is) {
		w.count(exchanged)
		// The last answer may have arrived in the step of the proposal.
		if w.Now()-p.heard[id].beforeLast < election-tick {
			w.Fail(ruleSilence, "node %d is demoted while it answers", id)
		}
	}
	for _, id := range without(is, was) {
		if !p.hears(id) {
			w.Fail(ruleSpares, "node %d becomes a voter while it is silent", id)
		}
	}
}

// givesMajority reports whether a change of the voters gives a zone a majority that it lacked.
func givesMajority(zoneOf func(core.NodeID) string, before, after []core.NodeID) bool {
	majority := func(voters []core.NodeID) string {
		in := map[string]int{}
		for _, id := range voters {
			zone := zoneOf(id)
			if in[zone]++; 2*in[zone] > len(voters) {
				return zone
			}
		}
		return ""
	}
	return len(before) >= minVoters && majority(after) != "" && majority(after) != majority(before)
}

// without returns the ids of a that b lacks.
func without(a, b []core.NodeID) []core.NodeID {
	isInB := func(id core.NodeID) bool { return slices.Contains(b, id) }
	return slices.DeleteFunc(slices.Clone(a), isInB)
}
