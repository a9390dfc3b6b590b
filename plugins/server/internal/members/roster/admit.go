package roster

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// VacantAfter is how long a member must be silent before an empty node gets its id. If hosts swap
// their addresses, the member may be about to answer elsewhere.
const VacantAfter = 10 * second

// settleTime is how long no empty node gets the id of a member after another member has moved. The
// hosts may be swapping their addresses, and not all start at once.
const settleTime = 30 * second

// ErrNotReady is returned by Admit unless this node is a leader that may begin a change.
var ErrNotReady = errors.New("the leader has changed, or another change of members is under way")

// Request is the request of a node without a log for an id.
type Request struct {
	Addr  core.Addr   // the peer address that it advertises
	Want  core.NodeID // the id that its configuration or its directory has; zero: any
	Above core.NodeID // any other id must be higher: it keeps directories up to this one

	Zone      string
	IsLearner bool // it must not be promoted automatically

	Vacancy Vacancy // from the leader, not from the node
}

// Vacancy says which learners a join may remove if the cluster has core.MaxMembers.
type Vacancy struct {
	After   core.Instant  // the silence after which replicas move; not positive: none is removed
	Holders []core.NodeID // the nodes that named machines need; they stay
}

// Grant is an id for a node.
type Grant struct {
	Node core.NodeID
	// Steps add the node as a learner, and must be committed before the node learns its id. They are
	// empty for the id of a member. In a full cluster they first remove a dead learner.
	Steps []core.ChangeStep
}

// Admit returns the id for a node without a log. A member's address gets that member's id, unless
// the member answers elsewhere, or is a voter whose place the node may not take. Any other address
// gets an id above all present and retired ones. The caller has confirmed its leadership. After an
// error the node may ask again.
func (r *Roster) Admit(v View, q Request, now core.Instant) (Grant, error) {
	if !r.observe(&v.Raft, now) {
		return Grant{}, ErrNotReady
	}
	if p := memberFor(v, q); p != nil {
		return Grant{Node: p.ID}, r.checkVacant(v, p, now)
	}
	m := v.Raft.Membership
	id := q.Want
	if id == 0 {
		id = max(highestID(m), q.Above) + 1
	}
	if m.Retired.Has(id) {
		return Grant{}, fmt.Errorf("node %d was removed, and an id is never used again", id)
	}
	var steps []core.ChangeStep
	if len(m.Members) >= core.MaxMembers {
		dead, err := r.vacate(v, q.Vacancy, now)
		if err != nil {
			return Grant{}, err
		}
		steps = append(steps, core.ChangeStep{Op: core.ChangeRemove, Node: dead})
	}
	add := core.ChangeStep{Op: core.ChangeAdd, Node: id, Addr: q.Addr, Learner: true}
	add.Transient = q.Want == 0 && !q.IsLearner && m.Level >= core.LevelTransient
	return Grant{Node: id, Steps: append(steps, add)}, nil
}

// vacate returns the learner that a join removes from a full cluster: the longest silent one that
// holds no replica and, from core.LevelTransient on, is transient. Silence counts from the start of
// the term, so ties are common; the lowest id wins them.
func (r *Roster) vacate(v View, rule Vacancy, now core.Instant) (dead core.NodeID, _ error) {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		mayLeave := p.Member.Transient || v.Raft.Membership.Level < core.LevelTransient
		isIdle := r.isDeadLearner(v, p) && !slices.Contains(rule.Holders, p.ID)
		isLongest := dead == 0 || r.members[p.ID].heard < r.members[dead].heard
		if mayLeave && isIdle && isLongest {
			dead = p.ID
		}
	}
	switch {
	case dead == 0 || rule.After <= 0:
		return 0, fmt.Errorf("the cluster has %d members, which is the limit: remove those "+
			"that are gone with tidelock cluster remove", core.MaxMembers)
	case now-r.members[dead].heard < rule.After:
		return 0, fmt.Errorf("the cluster has %d members, which is the limit: this node joins once "+
			"node %d has been silent for %d s under this leader, or after tidelock cluster remove %[2]d",
			core.MaxMembers, dead, rule.After/second)
	}
	return dead, nil
}

// Added reports that the steps of a Grant are committed. If the node then asks again, because the
// answer was lost, it gets its id at once.
func (r *Roster) Added(id core.NodeID, now core.Instant) {
	if r.members != nil {
		r.members[id] = record{heard: now, isSilent: true, isNew: true}
	}
}

// memberFor returns the member whose id a request asks for, or nil. Of several members with its
// address, that is the newest.
func memberFor(v View, q Request) (member *raft.Peer) {
	for i := range v.Raft.Peers {
		p := &v.Raft.Peers[i]
		found, isFound := v.Found[p.ID]
		// The new address of a member that answers the leader is about to be recorded.
		hasLeft := isFound && !isSameAddr(found.Addr, q.Addr) && !p.Active
		isAtAddr := q.Want == 0 && p.ID > q.Above && isSameAddr(p.Member.Addr, q.Addr) && !hasLeft
		if p.ID == q.Want || isAtAddr && mayStandFor(v, q, p.Member) {
			member = p
		}
	}
	return member
}

// mayStandFor reports whether a node may take the id of a member by its address. With the id of a
// voter it will vote, so the rules of an exchange apply. If the zone of the voter is not known, the
// node is taken for the same host.
func mayStandFor(v View, q Request, m core.Member) bool {
	switch zone := v.Zones[m.ID]; {
	case m.Role == core.Learner:
		return true
	case q.IsLearner:
		return false
	case zone == "" || zone == q.Zone:
		return true
	}
	const node = 0 // stands for the node, which has no id
	voters, zones := v.Raft.Membership.With(core.Voter), map[core.NodeID]string{node: q.Zone}
	for _, id := range voters {
		zones[id] = v.Zones[id]
	}
	v.Zones = zones
	staying := slices.DeleteFunc(slices.Clone(voters), func(id core.NodeID) bool { return id == m.ID })
	return choose(v, voters, staying, []core.NodeID{node}, 1) != nil
}

// checkVacant returns an error unless an empty node may take the id of a member.
func (r *Roster) checkVacant(v View, p *raft.Peer, now core.Instant) error {
	found, isFound := v.Found[p.ID]
	switch m := r.members[p.ID]; {
	case isFound:
		return fmt.Errorf("this node has the id or address of node %d, which runs at %s; it cannot "+
			"join while that node runs", p.ID, found.Addr)
	case !m.isSilent:
		return fmt.Errorf("this node has the id or address of node %d, which still answers the "+
			"leader; it cannot join while that node runs", p.ID)
	case !m.isNew && now-m.heard < VacantAfter:
		return fmt.Errorf("this node becomes node %d once that has been silent for %d s", p.ID,
			VacantAfter/second)
	case !m.isNew && now < r.settled:
		return fmt.Errorf("this node becomes node %d unless that answers elsewhere within %d s, as "+
			"other members have just done", p.ID, settleTime/second)
	}
	return nil
}

// isSameAddr reports whether two addresses are equal. Host names ignore case.
func isSameAddr(a, b core.Addr) bool { return strings.EqualFold(string(a), string(b)) }

// highestID returns the highest id that a cluster has ever had.
func highestID(m core.Membership) core.NodeID {
	highest := m.Retired.Floor
	for _, id := range m.Retired.IDs {
		highest = max(highest, id)
	}
	for _, member := range m.Members {
		highest = max(highest, member.ID)
	}
	return highest
}

// IsFormed reports whether a replica knows that its cluster has committed MinVoters. A follower
// knows it once a membership with them is no longer joint.
func IsFormed(s raft.Status) bool {
	m := s.Membership // that of a node which has just joined is not placed
	hasVoters := m.Placed && !m.Joint() && len(m.With(core.Voter)) >= MinVoters
	return hasVoters && (s.Role != raft.Leader || s.Settled)
}
