package discovered

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// rule names a property that is checked.
type rule string

// The rules.
const (
	ruleHistory  rule = "history"  // a site has one history, and init says whether it has begun it
	ruleForming  rule = "forming"  // no write is acknowledged before there are three voters
	ruleVoters   rule = "voters"   // only the operator removes a member, or lowers the voters
	rulePatience rule = "patience" // a voter is demoted only after replaceAfter of silence
	ruleZones    rule = "zones"    // no promotion gives a zone a majority that it lacked
	ruleLearners rule = "learners" // a node with --learner does not vote
	ruleIDs      rule = "ids"      // an id is not used again, nor by two nodes at once
	ruleData     rule = "data"     // no directory is deleted, emptied or given to another node
	ruleWrites   rule = "writes"   // no acknowledged write is lost
	ruleRuns     rule = "runs"     // a node starts, and does not end by itself
	ruleRest     rule = "rest"     // a cluster without faults comes to rest
)

// What the manual promises.
const (
	replaceAfter = 5 * time.Minute
	minVoters    = 3
	maxVoters    = 5
)

// truth is what the checkers know of a site.
type truth struct {
	history   core.HistoryID // zero: not seen yet
	ended     []core.HistoryID
	hasFormed bool

	members []core.MemberStatus // the newest committed ones that are not joint
	index   core.Index          // at which they were seen
	highest core.NodeID         // of all ids so far

	hosts    map[core.NodeID]*host     // that has last run with each id
	seen     map[core.NodeID]time.Time // when that was
	deadAt   map[core.NodeID]time.Time // when it had last been down for replaceAfter
	removing map[core.NodeID]bool      // by the operator
}

func newTruth() truth {
	return truth{
		hosts: map[core.NodeID]*host{}, seen: map[core.NodeID]time.Time{},
		deadAt: map[core.NodeID]time.Time{}, removing: map[core.NodeID]bool{},
	}
}

// require ends the seed unless a rule holds.
func (w *world) require(holds bool, r rule, format string, args ...any) {
	if !holds {
		w.Check(fmt.Errorf("rule %s is violated: %s", r, fmt.Sprintf(format, args...)))
	}
}

// look reads the status of all nodes, and checks it.
func (s *site) look() {
	t, written := &s.truth, s.ledger.total()
	running := map[core.NodeID]*host{}
	for _, h := range s.hosts {
		h.look()
		if h.isDown() || h.isCopy || h.state() == core.DiscoveryWaiting {
			continue
		}
		s.require(running[h.id()] == nil, ruleIDs, "%v runs beside %v", h, running[h.id()])
		running[h.id()], t.hosts[h.id()], t.seen[h.id()] = h, h, time.Now()
		// Any log counts, because the leader may have been killed since the last look.
		g, _ := h.status.Group(core.DefaultGroup)
		hasVoters := g.Placed && !isJoint(g.Members) && len(votersOf(g.Members)) >= minVoters
		t.hasFormed = t.hasFormed || hasVoters
		if h.status.History != nil {
			s.checkHistory(h.status.History.ID, h)
		}
	}
	for id, seen := range t.seen {
		if time.Since(seen) >= replaceAfter {
			t.deadAt[id] = time.Now()
		}
	}
	if leader := s.leader(); leader != nil {
		g, _ := leader.status.Group(core.DefaultGroup)
		if !isJoint(g.Members) && g.CommitIndex == g.LastIndex && g.CommitIndex >= t.index {
			s.checkChange(t.members, g.Members)
			t.members, t.index = g.Members, g.CommitIndex
		}
	}
	s.require(written == 0 || t.hasFormed, ruleForming, "a write is acknowledged with the voters %v",
		votersOf(t.members))
}

// leader returns the host that leads in the newest term, or nil.
func (s *site) leader() (leader *host) {
	var term core.Term
	for _, h := range s.hosts {
		g, _ := h.status.Group(core.DefaultGroup)
		if h.isUp() && g.Role == "leader" && g.Term > term {
			leader, term = h, g.Term
		}
	}
	return leader
}

func (s *site) checkHistory(id core.HistoryID, of any) {
	t := &s.truth
	if id == 0 || slices.Contains(t.ended, id) {
		return
	}
	if t.history == 0 {
		t.history = id
	}
	s.require(id == t.history, ruleHistory, "%v has history %v, want %v", of, id, t.history)
}

// checkChange checks the difference between two committed memberships.
func (s *site) checkChange(before, after []core.MemberStatus) {
	t, highest := &s.truth, s.truth.highest
	for _, m := range after {
		s.require(m.ID > highest || has(before, m.ID) || before == nil, ruleIDs,
			"the new node %d is not above node %d", m.ID, highest)
		t.highest = max(t.highest, m.ID)
	}
	for _, m := range before {
		s.require(has(after, m.ID) || t.removing[m.ID], ruleVoters, "node %d is removed", m.ID)
	}
	was, is := votersOf(before), votersOf(after)
	kept := slices.DeleteFunc(slices.Clone(was), func(id core.NodeID) bool { return !has(after, id) })
	if !slices.Equal(was, is) || len(before) != len(after) {
		s.note("%d members, voters %v", len(after), is)
	}
	s.require(len(is) >= len(kept), ruleVoters, "the voters fall from %v to %v", was, is)
	for _, id := range without(kept, is) {
		s.count("voter exchanged")
		s.require(time.Since(t.deadAt[id]) < restTime, rulePatience, "node %d is demoted", id)
	}
	for _, id := range is {
		s.require(!t.hosts[id].isLearner, ruleLearners, "%v votes", t.hosts[id])
	}
	s.require(!givesMajority(s.zoneOf, kept, is), ruleZones, "the voters %v become %v", kept, is)
}

func (s *site) zoneOf(id core.NodeID) string { return s.truth.hosts[id].zone }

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

// checkVolumes checks that each volume still has the directories that it had, with their logs.
func (s *site) checkVolumes() {
	for _, v := range s.volumes {
		now := v.identities()
		for name, was := range v.held {
			is, dir := now[name], filepath.Join(v.path, name)
			hasLog, err := nodedir.HasFiles(vfs.OS(), filepath.Join(dir, was.Store))
			s.require(err == nil && hasLog && is.Node == was.Node && is.Disk == was.Disk, ruleData,
				"%s has %+v (log: %t, %v), and had %+v", dir, is, hasLog, err, was)
		}
		for name, is := range now {
			dir := filepath.Join(v.path, name)
			s.checkHistory(is.History.ID, dir)
			if hasLog, _ := nodedir.HasFiles(vfs.OS(), filepath.Join(dir, is.Store)); hasLog {
				v.held[name] = is
			}
		}
	}
}

// endHistory allows one further history.
func (s *site) endHistory() {
	s.checkVolumes()
	t := &s.truth
	t.ended, t.history, t.members, t.index = append(t.ended, t.history), 0, nil, 0
}

func votersOf(members []core.MemberStatus) (ids []core.NodeID) {
	for _, m := range members {
		if m.Role == "voter" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func isJoint(members []core.MemberStatus) bool {
	return slices.ContainsFunc(members, func(m core.MemberStatus) bool { return m.Outgoing })
}

func has(members []core.MemberStatus, id core.NodeID) bool {
	return slices.ContainsFunc(members, func(m core.MemberStatus) bool { return m.ID == id })
}

// without returns the ids of a that b lacks.
func without(a, b []core.NodeID) []core.NodeID {
	isInB := func(id core.NodeID) bool { return slices.Contains(b, id) }
	return slices.DeleteFunc(slices.Clone(a), isInB)
}
