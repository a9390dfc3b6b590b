package raft_test

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file checks liveness: a group must heal once the faults have ended.

const (
	healingTurns   = 16   // of each node, within which the group must heal
	mostTurnEvents = 1000 // the syncs and deliveries that one timeout may lead to
	noNode         = -1   // in place of the index of a node
)

// checkHealing returns an error unless the group heals from s. If a lost disk was needed for a
// quorum, an operator may help with Admit. If voters may leave, or without disk IDs, even that
// may give no quorum. No progress is promised then.
func (x *explorer) checkHealing(s groupState) error {
	hasLostDisk := x.pasts[s.past].used[evLoseDisk] > 0
	needsAdmit := hasLostDisk && !x.hasVotingDisks(&s, false)
	mayLoseQuorum := x.noDiskIDs || x.causes[evSetVoters] > 0 || x.causes[evRemove] > 0
	if needsAdmit && mayLoseQuorum && !x.hasVotingDisks(&s, true) {
		return nil
	}
	var way []nodeStates
	for turn := 0; !x.healable[s.nodes] && !x.isHealed(&s); turn++ {
		if turn == healingTurns*x.count {
			return errors.New("the group does not heal, although all nodes run")
		}
		way = append(way, s.nodes)
		if err := x.takeTurn(&s, turn%x.count, needsAdmit); err != nil {
			return fmt.Errorf("while the group heals: %w", err)
		}
	}
	if !needsAdmit {
		for _, nodes := range way {
			x.healable[nodes] = true
		}
	}
	return nil
}

// hasVotingDisks reports whether the newest membership of each node has a quorum of voters that run
// on their voting disks. withAdmit also counts a voter without one that runs on its first disk.
func (x *explorer) hasVotingDisks(s *groupState, withAdmit bool) bool {
	for i := range x.count {
		m := x.node(s, i).members
		if !isQuorumOf(m, func(member core.Member) bool {
			disk := x.node(s, int(member.ID-1)).disk
			if isAdmitted := withAdmit && member.Disk == 0; isAdmitted || !m.Placed {
				return disk == firstDiskID(member.ID)
			}
			return disk == member.Disk
		}) {
			return false
		}
	}
	return true
}

// takeTurn lets an election timeout pass at node i, unless another node leads.
func (x *explorer) takeTurn(s *groupState, i int, withAdmit bool) error {
	var events []nodeEvent
	switch leads := func(id nodeStateID) bool { return x.states[id].role == raft.Leader }; {
	case leads(s.nodes[i]):
		events = append(events, evHeartbeat.event())
	case slices.ContainsFunc(s.nodes[:x.count], leads):
		return nil
	case withAdmit:
		for k := range x.count {
			if x.node(s, k).disk == firstDiskID(core.NodeID(k+1)) {
				events = append(events, evAdmit.with(k+1))
			}
		}
	}
	for _, e := range append(events, evTimeout.event()) {
		if err := x.runToRest(s, i, e, noNode); err != nil {
			return err
		}
	}
	return nil
}

// runToRest performs an event at node i, and then all syncs and deliveries in order. Messages to
// the node with the index absent are lost.
func (x *explorer) runToRest(s *groupState, i int, e nodeEvent, absent int) error {
	var queue []messageID
	isWriting := func(id nodeStateID) bool { return x.states[id].isWriting }
	for range mostTurnEvents {
		if i != absent {
			t := x.after(s.nodes[i], e)
			if err := x.advance(s, i, t); err != nil {
				return err
			}
			queue = append(queue, t.sent...)
		}
		switch writer := slices.IndexFunc(s.nodes[:x.count], isWriting); {
		case writer >= 0:
			i, e = writer, evSync.event()
		case len(queue) > 0:
			i, e = x.delivery(queue[0])
			queue = queue[1:]
		default:
			return nil
		}
	}
	return errors.New("the nodes do not stop sending messages")
}

// isHealed reports whether the group has a settled leader whose members have all caught up.
func (x *explorer) isHealed(s *groupState) bool {
	for i := range x.count {
		leader := x.node(s, i)
		lags := func(m core.Member) bool { return !x.node(s, int(m.ID-1)).hasCaughtUp(leader, m) }
		if leader.isSettled && !slices.ContainsFunc(leader.members.Members, lags) {
			return true
		}
	}
	return false
}

// hasCaughtUp reports whether n, the member m, has applied the leader's log and got its vote.
func (n *nodeState) hasCaughtUp(leader *nodeState, m core.Member) bool {
	hasLog := n.term == leader.term && n.committed == leader.log
	hasApplied := n.machine == leader.log || n.isBarred
	awaitsVotingDisk := m.Role == core.Voter && leader.members.Placed && m.Disk != n.disk
	awaitsPromotion := m.Role&core.Joining != 0
	return hasLog && hasApplied && !awaitsVotingDisk && !awaitsPromotion
}
