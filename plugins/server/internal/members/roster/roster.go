// Package roster decides how the leader of a cluster that runs with discovery changes its members:
// it gives out ids, records new addresses, promotes spares, replaces dead voters, and removes the
// learners that replaced hosts leave behind.
//
// The package is pure. It takes the leader's status, what discovery has found and the time, and
// returns at most one change. No change lowers the number of voters. The engine checks each change
// again when it proposes it. Package plugins/server/internal/members/discovery supplies the inputs.
//
// Read next: Roster.Step, then Roster.Admit.
package roster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

const second core.Instant = 1e9

const (
	// DefaultReplaceAfter is the default of Config.ReplaceAfter. An exchange copies no data.
	DefaultReplaceAfter = 10 * second
	// defaultRemoveAfter is the default of Config.RemoveAfter. It outlasts the repair of a host.
	defaultRemoveAfter = 24 * 3600 * second
	// SpareAfter is how long a learner must have been caught up to be a spare.
	SpareAfter = 10 * second
	// firstSpareAfter is SpareAfter in a cluster that is forming, and has no entries to fall behind
	// on. It lets all waiting nodes join, so that the first voters are chosen among all zones.
	firstSpareAfter = 2 * second
	// MinVoters is the number of voters from which a new cluster serves clients.
	MinVoters = 3
	// maxVoters is the number of voters beyond which spares stay learners.
	maxVoters = 5
)

// Config configures a Roster.
type Config struct {
	// ReplaceAfter is how long a voter must be silent under one leader before a spare takes its
	// place. Zero: DefaultReplaceAfter; negative: never, and no learner is removed.
	ReplaceAfter core.Instant
	// RemoveAfter is how long a transient learner must be silent under one leader before it is
	// removed. A new leader counts anew, because it does not know whom the last one has heard. Zero:
	// 24 hours.
	RemoveAfter core.Instant
}

// Found is what a member of the leader's history has told discovery in the last survey.
type Found struct {
	Addr      core.Addr // the peer address that it advertises
	Disk      core.DiskID
	IsLearner bool // it must not be promoted automatically
}

// View is what a node knows of core.DefaultGroup at one moment.
type View struct {
	Raft  raft.Status
	Found map[core.NodeID]Found  // without this node
	Zones map[core.NodeID]string // also of silent members; missing or empty: unknown

	// Moved has the addresses at which members are reached in place of their recorded ones: others by
	// this node, and this node by others.
	Moved     map[core.NodeID]core.Addr
	IsForming bool // the cluster has never had MinVoters

	// IsNeeded reports whether a member holds a replica of a named machine, or is drained. It may be
	// slow, and is called only for a learner that would otherwise be removed.
	IsNeeded func(core.NodeID) bool
}

// Action is a change of the members.
type Action struct {
	Steps  []core.ChangeStep // empty: there is nothing to do
	Reason string            // for the log
}

// Roster holds what a leader has observed in its term. It is not safe for concurrent use.
type Roster struct {
	config     Config
	term       core.Term
	members    map[core.NodeID]record
	unreplaced string
	spreadOver []string     // see SpreadOver
	settled    core.Instant // settleTime after it has last recorded an address
}

// record is what the leader has observed of a member.
type record struct {
	heard      core.Instant // when it last answered, or was first observed
	isSilent   bool
	caughtUp   core.Instant // since when it has been a learner that is caught up, if isCaughtUp
	isCaughtUp bool
	isNew      bool // this leader has added it, and it has not answered yet
}

// New returns a roster that has observed nothing.
func New(c Config) *Roster {
	c.ReplaceAfter = cmp.Or(c.ReplaceAfter, DefaultReplaceAfter)
	c.RemoveAfter = cmp.Or(c.RemoveAfter, defaultRemoveAfter)
	return &Roster{config: c}
}

// Step observes a view, and returns the next change. The caller calls it several times a second on
// every node, and submits the change to this node only. It need not report the outcome.
func (r *Roster) Step(v View, now core.Instant) Action {
	r.recordSpread(v)
	if !r.observe(&v.Raft, now) {
		return Action{}
	}
	if a := recordAddresses(v); len(a.Steps) > 0 {
		r.settled = now + settleTime
		return a
	}
	spares := r.spares(v, now)
	if a := r.replace(v, spares, now); len(a.Steps) > 0 {
		return a
	}
	if a := promote(v, spares); len(a.Steps) > 0 {
		return a
	}
	return r.remove(v, now)
}

// Observe is Step without a decision. The caller calls it while it waits for a change, so that no
// answer of a member is missed.
func (r *Roster) Observe(s raft.Status, now core.Instant) { r.observe(&s, now) }

// Unreplaced returns why the last Step has not replaced a voter that has been silent for long
// enough. It is empty if there is no such voter, or this node does not lead.
func (r *Roster) Unreplaced() string { return r.unreplaced }

// Successors returns, for each of three or five voters, the spare that can take its place if an
// operator removes it. It goes by the last Step, and is nil unless this node leads.
func (r *Roster) Successors(v View, now core.Instant) (next map[core.NodeID]core.NodeID) {
	voters := v.Raft.Membership.With(core.Voter)
	if len(voters) != MinVoters && len(voters) != maxVoters {
		return nil
	}
	spares := r.spares(v, now)
	for i, id := range voters {
		staying := slices.Delete(slices.Clone(voters), i, i+1)
		if chosen := choose(v, voters, staying, spares, 1); chosen != nil {
			if next == nil {
				next = map[core.NodeID]core.NodeID{}
			}
			next[id] = chosen[0]
		}
	}
	return next
}

// observe updates the records, and reports whether this node is a leader that may begin a change.
func (r *Roster) observe(s *raft.Status, now core.Instant) bool {
	if s.Role != raft.Leader || s.Term != r.term {
		r.term, r.members, r.unreplaced = s.Term, nil, ""
	}
	if s.Role != raft.Leader || !s.Counted {
		return false
	}
	members := make(map[core.NodeID]record, len(s.Peers))
	for i := range s.Peers {
		p := &s.Peers[i]
		m, isKnown := r.members[p.ID]
		m.isSilent = !p.Active && p.ID != s.ID
		if !isKnown || !m.isSilent {
			m.heard, m.isNew = now, false
		}
		if !m.isCaughtUp {
			m.caughtUp = now
		}
		m.isCaughtUp = p.Member.Role == core.Learner && s.IsCaughtUp(p)
		members[p.ID] = m
	}
	r.members = members
	return s.Settled && s.Transfer == 0
}

// recordAddresses returns the change that records the new addresses at which members answer. It is
// one change, because members may have swapped their addresses.
func recordAddresses(v View) (a Action) {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		to, hasMoved := v.Moved[p.ID]
		if hasMoved && to != p.Member.Addr && (p.Active || p.ID == v.Raft.ID) {
			a.Steps = append(a.Steps, core.ChangeStep{Op: core.ChangeAddress, Node: p.ID, Addr: to})
			a.Reason = "members answer at new addresses"
		}
	}
	return a
}

// spares returns the learners that may become voters, in ascending order.
func (r *Roster) spares(v View, now core.Instant) (ids []core.NodeID) {
	wait := SpareAfter
	if v.IsForming {
		wait = firstSpareAfter
	}
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		found, isFound := v.Found[p.ID]
		isWilling := isFound && !found.IsLearner && found.Disk == p.Disk
		if m := r.members[p.ID]; isWilling && !p.Barred && m.isCaughtUp && now-m.caughtUp >= wait {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// replace returns the exchange of a dead voter with a spare.
func (r *Roster) replace(v View, spares []core.NodeID, now core.Instant) Action {
	r.unreplaced = ""
	voters := v.Raft.Membership.With(core.Voter)
	for i, dead := range voters {
		m := r.members[dead]
		if r.config.ReplaceAfter < 0 || !m.isSilent || now-m.heard < r.config.ReplaceAfter {
			continue
		}
		staying := slices.Delete(slices.Clone(voters), i, i+1)
		if chosen := choose(v, voters, staying, spares, 1); chosen != nil {
			r.unreplaced = ""
			return Action{
				Steps:  []core.ChangeStep{{Op: core.ChangeReplace, Node: dead, By: chosen[0]}},
				Reason: fmt.Sprintf("node %d has been silent for %d s", dead, (now-m.heard)/second),
			}
		}
		r.unreplaced = fmt.Sprintf("no spare can take the place of node %d", dead)
		if len(spares) > 0 {
			r.unreplaced += ": each would give its zone a majority of the voters" + doubt(v, voters)
		}
	}
	return Action{}
}

// remove returns the removal of a learner whose host was replaced.
func (r *Roster) remove(v View, now core.Instant) Action {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		silence := now - r.members[p.ID].heard
		isDue := r.config.ReplaceAfter > 0 && silence >= r.config.RemoveAfter
		if isDue && p.Member.Transient && r.isDeadLearner(v, p) && !v.IsNeeded(p.ID) {
			return Action{
				Steps:  []core.ChangeStep{{Op: core.ChangeRemove, Node: p.ID, Transient: true}},
				Reason: fmt.Sprintf("learner %d has been silent for %d s", p.ID, silence/second),
			}
		}
	}
	return Action{}
}

// isDeadLearner reports whether a member is a learner that answers neither Raft nor discovery.
func (r *Roster) isDeadLearner(v View, p *raft.Peer) bool {
	_, isFound := v.Found[p.ID]
	return p.Member.Role == core.Learner && r.members[p.ID].isSilent && !isFound
}

// doubt returns the end of a sentence on zones, if that of a voter is not known.
func doubt(v View, voters []core.NodeID) string {
	if ids := ofUnknownZone(v, voters); len(ids) > 0 {
		return fmt.Sprintf(", or might, because the zone of node %d is not known", ids[0])
	}
	return ""
}

// promote returns the promotion of the spares that bring the voters to three or five, if all voters
// answer.
func promote(v View, spares []core.NodeID) (a Action) {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		isMissing := p.Member.Role&core.Voter != 0 && p.ID != v.Raft.ID &&
			(!p.Active || !p.Counts || p.Differs)
		isAboutToVote := p.Member.Role&core.Joining != 0 && p.Active
		if isMissing || isAboutToVote {
			return a
		}
	}
	voters, want := v.Raft.Membership.With(core.Voter), MinVoters
	if len(voters) >= MinVoters {
		want = maxVoters
	}
	if len(voters) >= want {
		return a
	}
	for _, id := range choose(v, voters, voters, spares, want-len(voters)) {
		a.Steps = append(a.Steps, core.ChangeStep{Op: core.ChangePromote, Node: id, Now: true})
		a.Reason = fmt.Sprintf("spares bring the voters to %d", want)
	}
	return a
}
