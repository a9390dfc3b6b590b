package whole

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Rule names a rule of discovery.
type Rule string

// The rules of discovery.
const (
	RuleHistory  Rule = "history"
	RuleIDs      Rule = "ids"
	ruleForming  Rule = "forming"
	ruleVoters   Rule = "voters"
	rulePatience Rule = "patience"
	ruleZones    Rule = "zones"
	ruleLearners Rule = "learners"
	ruleData     Rule = "data"
	ruleSettled  Rule = "settled"
	ruleMoves    Rule = "moves"
	ruleSafe     Rule = "safe"
	RuleHealed   Rule = "healed"
)

var ruleTexts = map[Rule]string{
	RuleHistory:  "A site has one history, and init says whether it has begun it.",
	RuleIDs:      "An id is not used again, nor by two nodes at once.",
	ruleForming:  "No command is accepted before there are three voters.",
	ruleVoters:   "Only the operator removes a member, or lowers the voters.",
	rulePatience: "A voter is exchanged only after 10 s of silence, or --replace-after.",
	ruleZones:    "No promotion gives a zone a majority that it lacked.",
	ruleLearners: "Only the operator promotes a node with --learner.",
	ruleData:     "No directory is deleted, emptied or given to another node.",
	ruleSettled: "Without faults and without an operator, nodes join, addresses " +
		"are recorded, spares are promoted and dead voters are exchanged.",
	ruleMoves: "Without an operator, a replica leaves a node only after 5 minutes of silence, " +
		"or --replace-after.",
	ruleSafe: "/safez passes only while every machine survives the loss of any further node.",
	RuleHealed: "Once new hosts run in place of destroyed ones, /safez passes, no write is lost, " +
		"and the dead learners obstruct nothing.",
}

// What the manual promises.
const (
	defaultExchangeAfter = 10 * time.Second
	defaultMoveAfter     = 5 * time.Minute
	// MinVoters is the number of voters from which a cluster with discovery serves.
	MinVoters = 3
)

// lookPeriod is the time between two looks at the nodes of a Site.
const lookPeriod = 250 * time.Millisecond

// roster is what the checkers know of the members of a Site.
type roster struct {
	looked    time.Time
	history   core.HistoryID // zero: not seen yet
	ended     []core.HistoryID
	hasFormed bool

	members []core.MemberStatus // the newest committed ones that are not joint
	index   core.Index          // at which they were seen
	highest core.NodeID         // of all ids so far
	queue   []core.NodeID       // these hosts are blind, until the id below theirs is given out

	runs   map[core.NodeID]run       // the last one with each id
	deadAt map[core.NodeID]time.Time // when it had last been silent for ExchangeAfter
	goneAt map[core.NodeID]time.Time // when it had last been silent for MoveAfter
	orders sync.Map                  // has each order of the operator, until the next rest

	placed *directory.Directory // the newest since Begin; nil: the operator may move replicas
}

// run is a node as it was last seen.
type run struct {
	host      *Host
	zone      string
	isLearner bool
	seen      time.Time
	heard     time.Time // when it was last seen without a fault
}

// order is a command of raft-client cluster about a member.
type order struct {
	verb string
	id   core.NodeID
}

// reset forgets the members.
func (r *roster) reset() {
	r.members, r.index, r.highest = nil, 0, 0
	r.runs, r.deadAt = map[core.NodeID]run{}, map[core.NodeID]time.Time{}
	r.goneAt, r.placed = map[core.NodeID]time.Time{}, nil
}

func (r *roster) isOrdered(id core.NodeID, verbs ...string) bool {
	return slices.ContainsFunc(verbs, func(verb string) bool {
		_, is := r.orders.Load(order{verb, id})
		return is
	})
}

// Order tells the checkers of discovery of a command of raft-client, as Operate does. A node that
// is to be removed does not join again, as if the operator had disabled its service. All goroutines
// may call it.
func (w *World) Order(words ...string) {
	if w.Site == nil || len(words) < 3 || words[0] != "cluster" {
		return
	}
	for _, word := range words[2:] {
		if id, err := strconv.ParseUint(word, 10, 64); err == nil {
			w.Site.roster.orders.Store(order{words[1], core.NodeID(id)}, true)
			if words[1] == "remove" {
				w.Site.Names.setBlind(core.NodeID(id), true)
			}
		}
	}
}

// Require ends the seed unless a rule holds.
func (s *Site) Require(holds bool, r Rule, format string, args ...any) {
	s.Judge(string(r), ruleTexts[r]).Holds("looks", holds, format, args...)
	if !holds {
		s.Abort()
	}
}

// pass is Pass with a look every lookPeriod.
func (s *Site) pass(d time.Duration) {
	for end := time.Now().Add(d); ; {
		next := s.roster.looked.Add(lookPeriod)
		time.Sleep(min(time.Until(next), time.Until(end)))
		synctest.Wait()
		if !time.Now().Before(next) {
			s.look()
			s.roster.looked = time.Now()
			synctest.Wait()
		}
		if !time.Now().Before(end) {
			return
		}
	}
}

// look reads the status of all nodes, and checks it.
func (s *Site) look() {
	r, running := &s.roster, map[core.NodeID]*Host{}
	for _, h := range s.Hosts {
		if !s.read(h) || h.IsCopy || h.state() == core.DiscoveryWaiting {
			continue
		}
		id := h.status.Node
		if other := running[id]; other != nil {
			s.Require(false, RuleIDs, "%s runs beside %s", h.name(), other.name())
		}
		now := run{h, h.Zone, h.IsLearner, time.Now(), time.Now()}
		if s.maySeemSilent(h) {
			now.heard = r.runs[id].heard
		}
		running[id], r.runs[id] = h, now
		// Any log counts, because the leader may have been killed since the last look.
		g, _ := h.status.Group(core.DefaultGroup)
		r.hasFormed = r.hasFormed || isFormed(g)
		if h.status.History != nil {
			s.checkHistory(h.status.History.ID, h.name())
		}
	}
	s.noteSilences()
	if leader := s.Leader(); leader != nil {
		g, _ := leader.status.Group(core.DefaultGroup)
		if !isJoint(g.Members) && g.CommitIndex == g.LastIndex && g.CommitIndex >= r.index {
			s.checkChange(r.members, g.Members)
			r.members, r.index = g.Members, g.CommitIndex
		}
		s.checkMoves(leader)
	}
	if len(r.queue) > 0 && running[r.queue[0]-1] != nil {
		s.Names.setBlind(r.queue[0], false)
		r.queue = r.queue[1:]
	}
	for _, h := range running {
		if !r.hasFormed {
			s.checkRefuses(h)
		}
	}
}

// read reads the status of a node, and reports whether it answers.
func (s *Site) read(h *Host) bool {
	if h.isStarting.Load() {
		return false
	}
	if h.Node != nil && h.fuse.hasBlown() {
		s.struck["kill at a change of the disk"]++
		s.Kill(h)
	}
	h.status.Groups, h.status.Discovery = nil, nil
	if h.Node == nil || h.clock.hang.Load() != nil {
		return false
	}
	select {
	case <-h.Done(): // Reap reports any other reason
		if isRemovedEarlier(h.Close()) {
			s.Check(h.Reap())
		}
		return false
	default:
		h.status = h.Status()
		return true
	}
}

// state returns the state of discovery at the last look, or nothing if the node did not answer.
func (h *Host) state() string {
	if h.isStarting.Load() || h.Node == nil || h.status.Discovery == nil {
		return ""
	}
	return h.status.Discovery.State
}

// maySeemSilent reports whether the leader may not hear a node that runs: there is a fault, or the
// node has yet to find the leader after its start.
func (s *Site) maySeemSilent(h *Host) bool {
	n := s.Node(h.ID)
	g, _ := h.status.Group(core.DefaultGroup)
	hasFault := n != nil && n.State != rules.Running
	return s.IsSlow || len(s.Truth.Cuts) > 0 || hasFault || g.Leader == 0
}

// Leader returns the host that has led in the newest term at the last look, or nil.
func (s *Site) Leader() (leader *Host) {
	var term core.Term
	for _, h := range s.Hosts {
		g, _ := h.status.Group(core.DefaultGroup)
		if h.state() != "" && g.Role == "leader" && g.Term > term {
			leader, term = h, g.Term
		}
	}
	return leader
}

// checkRefuses sends a command to a node of a cluster that had not formed at the last look. Time
// passes while a node answers, so the voters that count are those after the answer.
func (s *Site) checkRefuses(h *Host) {
	ctx, cancel := context.WithTimeout(context.Background(), lookPeriod)
	defer cancel()
	data, err := scripting.EncodeCall("probe")
	s.Check(err)
	_, err = h.Do(ctx, core.Request{Kind: core.RequestCommand, Local: true, Data: data})
	_, hasRun := errors.AsType[*core.Failure](err)
	isRefused := err != nil && !hasRun
	g, _ := h.Status().Group(core.DefaultGroup)
	s.Require(isRefused || isFormed(g), ruleForming, "%s answers %v with the voters %v", h.name(), err,
		votersOf(g.Members))
}

func isFormed(g core.GroupStatus) bool {
	return g.Placed && !isJoint(g.Members) && len(votersOf(g.Members)) >= MinVoters
}

func (s *Site) checkHistory(id core.HistoryID, of string) {
	if r := &s.roster; id != 0 && !slices.Contains(r.ended, id) {
		r.history = cmp.Or(r.history, id)
		s.Require(id == r.history, RuleHistory, "%s has history %v, want %v", of, id, r.history)
	}
}

// EndHistory allows one further history, which may give out the ids again.
func (s *Site) EndHistory() {
	r := &s.roster
	r.ended, r.history = append(r.ended, r.history), 0
	r.reset()
}

// EndUnformed is EndHistory for a cluster that cannot have acknowledged a write.
func (s *Site) EndUnformed() {
	s.Require(!s.roster.hasFormed, ruleForming, "the cluster has formed without a majority")
	s.EndHistory()
}

// checkChange checks the difference between two committed memberships.
func (s *Site) checkChange(before, after []core.MemberStatus) {
	r, highest := &s.roster, s.roster.highest
	for _, m := range after {
		s.Require(m.ID > highest || has(before, m.ID), RuleIDs, "the new node %d is not above node %d",
			m.ID, highest)
		r.highest = max(r.highest, m.ID)
	}
	for _, m := range before {
		s.Require(has(after, m.ID) || r.isOrdered(m.ID, "remove"), ruleVoters, "node %d is removed", m.ID)
	}
	was, is := votersOf(before), votersOf(after)
	if slices.Equal(was, is) {
		return
	}
	s.Note("%d members, voters %v", len(after), is)
	kept := slices.DeleteFunc(slices.Clone(was), func(id core.NodeID) bool {
		return !has(after, id) || r.isOrdered(id, "demote", "remove") && !slices.Contains(is, id)
	})
	s.Require(len(is) >= len(kept), ruleVoters, "the voters fall from %v to %v", was, is)
	for _, id := range without(kept, is) {
		s.Require(time.Since(r.deadAt[id]) < restTime, rulePatience, "node %d is demoted", id)
	}
	isAutomatic := true
	for _, id := range without(is, was) {
		isOrdered := r.isOrdered(id, "promote", "add")
		isAutomatic = isAutomatic && !isOrdered
		s.Require(isOrdered || !r.runs[id].isLearner, ruleLearners, "node %d votes", id)
	}
	if isAutomatic {
		s.Require(!givesMajority(s.zoneOf, kept, is) || !givesMajority(s.zoneOf, was, is), ruleZones,
			"the voters %v become %v", was, is)
	}
}

func (s *Site) zoneOf(id core.NodeID) string { return s.roster.runs[id].zone }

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
	return len(before) >= MinVoters && majority(after) != "" && majority(after) != majority(before)
}

// AcceptNewDisk takes note that a recovery has given the directories of a host new disk ids.
func (h *Host) AcceptNewDisk() {
	now := h.identities()
	for name, was := range h.held {
		was.Disk = now[name].Disk
		h.held[name] = was
	}
}

// checkVolumes checks that each volume still has the directories that it had, with their logs.
func (s *Site) checkVolumes() {
	for _, h := range s.Hosts {
		now := h.identities()
		hasLog := func(name, store string) bool {
			has, err := nodedir.HasFiles(vfs.OS(), filepath.Join(h.Path(), name, store))
			return has && err == nil
		}
		for name, was := range h.held {
			is := now[name]
			s.Require(hasLog(name, is.Store) && is.Node == was.Node && is.Disk == was.Disk, ruleData,
				"%s of %s has %+v or no log, and had %+v", name, h.name(), is, was)
		}
		h.held = map[string]nodedir.Identity{}
		for name, is := range now {
			s.checkHistory(is.History.ID, name+" of "+h.name())
			if hasLog(name, is.Store) {
				h.held[name] = is
			}
		}
	}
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
