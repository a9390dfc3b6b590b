package raft_test

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file checks the safety properties that concern a whole group (Raft figure 3).

const (
	termLimit = 16 // above every term that a search reaches
	mostReads = 2  // tokens begin at 1
)

// groupPast is what the checks remember of the way to a state.
type groupPast struct {
	hadLeader   [termLimit]bool
	committedIn [termLimit]logID          // by the term in which it was committed
	committed   logID                     // the longest of those
	mustSee     [mostReads + 1]core.Index // by token: the last committed entry when the read began
	used        [eventKinds]uint8         // how often each limited cause has happened
}

// pastID is an index of explorer.pasts.
type pastID int32

func (x *explorer) pastID(p groupPast) pastID {
	id, ok := x.pastIDs[p]
	if !ok {
		id = pastID(len(x.pasts))
		x.pastIDs[p], x.pasts = id, append(x.pasts, p)
	}
	return id
}

// advance makes a transition at node i, updates the past, and checks the safety properties. The
// caller sends the messages.
func (x *explorer) advance(s *groupState, i int, t *transition) error {
	if t.err != nil {
		return t.err
	}
	old := x.node(s, i)
	s.nodes[i] = t.next
	n := x.node(s, i)
	if n.term >= termLimit {
		return fmt.Errorf("term %d exceeds the explorer's limit", n.term)
	}
	for _, read := range t.reads {
		if want := x.pasts[s.past].mustSee[read.Token]; read.Index < want {
			return fmt.Errorf("stale read: index %d, but %d was committed", read.Index, want)
		}
	}
	for k := 0; k < x.count && n.log != old.log; k++ {
		if !x.logs.match(n.log, x.node(s, k).log) {
			return fmt.Errorf("log matching: nodes %d and %d differ", i+1, k+1)
		}
	}
	wasLeader := old.role == raft.Leader && old.term == n.term
	if n.role == raft.Leader && !wasLeader {
		if err := x.recordElection(s, n.term); err != nil {
			return err
		}
	}
	if !x.logs.hasPrefix(x.pasts[s.past].committed, n.committed) {
		if err := x.recordCommit(s, old, n); err != nil {
			return err
		}
	}
	if !x.logs.hasPrefix(x.pasts[s.past].committed, n.machine) {
		return errors.New("state machine safety: an entry is applied that is not committed")
	}
	return nil
}

func (x *explorer) recordElection(s *groupState, term core.Term) error {
	p := x.pasts[s.past]
	if p.hadLeader[term] {
		return fmt.Errorf("election safety: term %d has a second leader", term)
	}
	p.hadLeader[term] = true
	s.past = x.pastID(p)
	return x.checkLeaders(s)
}

// recordCommit records that a node, which went from old to n, is the first to commit some entries.
// The same event may have changed its membership before or after the commit.
func (x *explorer) recordCommit(s *groupState, old, n *nodeState) error {
	p := x.pasts[s.past]
	if !x.logs.hasPrefix(n.committed, p.committed) {
		return errors.New("state machine safety: different entries are committed")
	}
	if !x.isOnQuorum(s, n.committed, old.members) && !x.isOnQuorum(s, n.committed, n.members) {
		return fmt.Errorf("%v is committed, but on too few disks", x.logs.last(n.committed))
	}
	p.committed, p.committedIn[n.term] = n.committed, n.committed
	s.past = x.pastID(p)
	return x.checkLeaders(s)
}

// isOnQuorum reports whether a quorum has made a log durable. A lost disk counts, because its
// acknowledgement may have been in flight.
func (x *explorer) isOnQuorum(s *groupState, l logID, m *core.Membership) bool {
	return isQuorumOf(m, func(member core.Member) bool {
		n := x.node(s, int(member.ID-1))
		return x.logs.hasPrefix(n.durableLog, l) || x.logs.hasPrefix(n.lostLog, l)
	})
}

func isQuorumOf(m *core.Membership, counts func(core.Member) bool) bool {
	return quorum.FromMembership(*m).Votes(func(id core.NodeID) (granted, known bool) {
		member, _ := m.Find(id)
		return counts(member), true
	}) == quorum.Won
}

// checkLeaders checks that each leader has the entries that were committed in earlier terms.
func (x *explorer) checkLeaders(s *groupState) error {
	for i := range x.count {
		n := x.node(s, i)
		for _, l := range x.pasts[s.past].committedIn[:n.term] {
			if n.role == raft.Leader && !x.logs.hasPrefix(n.log, l) {
				return fmt.Errorf("leader completeness: node %d lacks %v", i+1, x.logs.last(l))
			}
		}
	}
	return nil
}
