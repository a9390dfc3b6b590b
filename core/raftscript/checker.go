package raftscript

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// checker checks the safety properties of Raft (Raft figure 3) and the rules that they depend on:
//
//   - Election Safety: at most one leader is elected in a term.
//   - Leader Completeness: a new leader has all committed entries.
//   - State Machine Safety: machines that have applied the same number of entries are equal.
//   - A leader was elected by a quorum of the disks whose votes count.
//   - A leader commits only entries that a quorum has on disk, and only up to one of its own term.
//   - A message is sent only after the state that it depends on is on disk.
//   - The term and the commit index of a running node never decrease.
//   - A confirmed read reflects everything that was committed when it was requested.
//
// Leader Append-Only and Log Matching are checked by raft.Check.
type checker struct {
	leaders   map[core.Term]core.NodeID
	votes     map[vote][]core.DiskID        // the disks that have sent the vote
	admitted  map[core.DiskID]bool          // by Cluster.Admit
	committed []core.Position               // by index-1: the longest log known to be committed
	digests   map[core.Index]uint64         // of the machine after the entry
	reads     map[uint64]core.Index         // by token: the commit index at the request
	progress  map[core.NodeID]core.Position // term and commit index of each running node
}

// vote is a granted vote.
type vote struct {
	term             core.Term
	voter, candidate core.NodeID
}

func (k *checker) init() {
	*k = checker{
		votes: map[vote][]core.DiskID{}, admitted: map[core.DiskID]bool{},
		leaders: map[core.Term]core.NodeID{}, digests: map[core.Index]uint64{},
		reads: map[uint64]core.Index{}, progress: map[core.NodeID]core.Position{},
	}
}

// node checks a node after a step.
func (k *checker) node(n *Node) error {
	if err := n.Raft.Check(); err != nil {
		return err
	}
	term, commit, before := n.Raft.Term(), n.Raft.Commit(), k.progress[n.ID]
	if term < before.Term || commit < before.Index {
		return fmt.Errorf("node %d went back from term %d, commit %d to %d, %d",
			n.ID, before.Term, before.Index, term, commit)
	}
	if last := n.log.last(); last != (core.Position{}) && last.Index < commit {
		return fmt.Errorf("node %d committed %d, its log ends at %v", n.ID, commit, last)
	}
	k.progress[n.ID] = core.Position{Term: term, Index: commit}
	if err := k.commit(n, before.Index, commit); err != nil {
		return err
	}
	n.commits = n.commits[:0]
	if n.Raft.Role() == raft.Leader {
		return k.leader(n, term)
	}
	return nil
}

// commit checks the entries lo+1 … hi, which n considers committed.
func (k *checker) commit(n *Node, lo, hi core.Index) error {
	for i := lo + 1; i <= hi; i++ {
		term, err := n.log.Term(i)
		if err != nil {
			continue // in a snapshot: checked by the digest of the machine
		}
		at := core.Position{Term: term, Index: i}
		if i > core.Index(len(k.committed)) {
			if i != core.Index(len(k.committed))+1 {
				return fmt.Errorf("node %d committed %v, but only %d entries were committed before",
					n.ID, at, len(k.committed))
			}
			if err := k.firstCommit(n, at); err != nil {
				return err
			}
			k.committed = append(k.committed, at)
		}
		if want := k.committed[i-1]; at != want {
			return fmt.Errorf("node %d committed %v, another has committed %v", n.ID, at, want)
		}
	}
	return nil
}

// firstCommit checks the commit of the entry at p by the first node, which is the leader. A quorum
// must have the entry on disk, and the new commit index must be of the leader's term (Raft §5.4.2).
func (k *checker) firstCommit(n *Node, p core.Position) error {
	at := slices.IndexFunc(n.commits, func(c commitRecord) bool { return c.index >= p.Index })
	if n.commits[at].index == p.Index && p.Term != n.Raft.Term() {
		return fmt.Errorf("node %d in term %d committed %v by counting replicas",
			n.ID, n.Raft.Term(), p)
	}
	members := n.commits[at].membership
	voters := quorum.FromMembership(members)
	if voters.Votes(func(id core.NodeID) (bool, bool) {
		other := n.c.Node(id)
		return other != nil && other.held(members, p), true
	}) != quorum.Won {
		return fmt.Errorf("node %d committed %v, which is on too few disks", n.ID, p)
	}
	return nil
}

// leader checks a node that leads in term.
func (k *checker) leader(n *Node, term core.Term) error {
	if other, ok := k.leaders[term]; ok {
		if other != n.ID {
			return fmt.Errorf("nodes %d and %d both lead in term %d", other, n.ID, term)
		}
		return nil
	}
	k.leaders[term] = n.ID
	for _, p := range k.committed {
		if p.Term < term && !n.log.holds(p) {
			return fmt.Errorf("node %d leads in term %d without %v, which is committed",
				n.ID, term, p)
		}
	}
	return k.elected(n, term)
}

// elected checks that a quorum of the membership before a term has voted for its leader.
func (k *checker) elected(n *Node, term core.Term) error {
	before := n.log.last().Index
	for t, _ := n.log.Term(before); t == term; t, _ = n.log.Term(before) {
		before--
	}
	m := n.Raft.MembershipAt(before)
	if quorum.FromMembership(m).Votes(func(id core.NodeID) (bool, bool) {
		member, _ := m.Find(id)
		counts := func(disk core.DiskID) bool {
			isAdmitted := member.Disk == 0 && k.admitted[disk]
			return !m.Placed || isAdmitted || disk != 0 && disk == member.Disk
		}
		if id == n.ID {
			return counts(n.Disk()), true
		}
		return slices.ContainsFunc(k.votes[vote{term, id, n.ID}], counts), true
	}) != quorum.Won {
		return fmt.Errorf("node %d leads in term %d without the votes of a quorum of %v", n.ID, term, m)
	}
	return nil
}

// applied checks a machine that has just applied an entry.
func (k *checker) applied(n *Node) error {
	at, digest := n.machine.applied, n.machine.digest
	if want, ok := k.digests[at]; ok && digest != want {
		return fmt.Errorf("machines differ after entry %d", at)
	}
	k.digests[at] = digest
	if d := n.disk; d.last().Index < at {
		return fmt.Errorf("entry %d is applied, but the disk has %v", at, d.last())
	}
	return nil
}

// readStarted records the index that a read must reflect.
func (k *checker) readStarted(token uint64) { k.reads[token] = core.Index(len(k.committed)) }

// read checks a confirmed read.
func (k *checker) read(s raft.ReadState) error {
	want, ok := k.reads[s.Token]
	if !ok {
		return fmt.Errorf("read %d was confirmed twice, or never requested", s.Token)
	}
	delete(k.reads, s.Token)
	if s.Index < want {
		return fmt.Errorf("read %d was given index %d, but %d was already committed",
			s.Token, s.Index, want)
	}
	return nil
}

// restarted resets the progress of a node: the commit index may be lower after a restart.
func (k *checker) restarted(n *Node) {
	k.progress[n.ID] = core.Position{Term: n.disk.hard.Term}
}

// send checks that the state that m depends on is on disk: the term, except for pre-votes; a vote;
// acknowledged entries, unless the node is in a later term by now.
func (k *checker) send(n *Node, m core.Message) error {
	if m.Kind == core.MsgVoteReply && !m.Reject {
		v := vote{m.Term, n.ID, m.To}
		k.votes[v] = append(k.votes[v], n.Disk())
	}
	hard, ok := n.disk.hard, true
	switch {
	case m.Kind == core.MsgAppend && m.Term == hard.Term:
		return k.leader(n, m.Term) // a leader that only hands its log over does not report its role
	case m.Kind == core.MsgPreVote, m.Kind == core.MsgPreVoteReply && !m.Reject:
		return nil
	case m.Term > hard.Term:
		ok = false
	case m.Term < hard.Term:
	case m.Kind == core.MsgVote:
		ok = hard.Vote == n.ID
	case m.Kind == core.MsgVoteReply && !m.Reject:
		ok = hard.Vote == m.To
	case m.Kind == core.MsgAppendReply && !m.Reject:
		ok = n.disk.holds(m.Log)
	}
	if !ok {
		return fmt.Errorf("node %d sends %v, but its disk has %+v and log %v to %v",
			n.ID, m, hard, n.disk.start, n.disk.last())
	}
	return nil
}
