package raft

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// An empty log has two possible reasons: the group is new, or the disk was lost, and with it votes
// and acknowledged entries that Raft relies on (Raft figure 2, persistent state). The replica
// cannot tell which. Two rules keep a group safe if a minority of its disks is lost, one after the
// other:
//
//   1. A group is bootstrapped once. A replica that knows that the group has committed entries
//      neither campaigns with an empty log nor votes for a candidate with one: see bootstrapsAgain.
//   2. A replica whose log was empty at the start votes only for candidates with empty logs, as in
//      a new group, until it has received all committed entries: see Raft.amnesia. Otherwise its
//      vote could elect a candidate that lacks an entry which the lost disk had helped to commit.
//
// The second rule costs votes. A group in which every quorum needs a replica with amnesia would
// never elect a leader again, so no membership change may lead to such a group (see canElect), and
// a replica that has voted does not get amnesia from a restart (see keepVote).
//
// In a placed membership the second rule is not needed, as votes belong to disks: see places.go.
// Elsewhere the rules do not cover a replica that
//
//   - restarts after it has received a part of the log;
//   - votes in a term above that of the leader that sends it the log;
//   - joined the group later, so that its log was empty at the start although no disk was lost;
//   - elects a leader with another voter whose log is empty, while the voters with committed
//     entries are down. This state is the same as that of a new group whose last voter has not been
//     started yet.

// HoldBootstrap sets whether this replica must not campaign while its log is empty. It still votes,
// and takes the log from a leader. A group in which all replicas hold is not bootstrapped.
func (r *Raft) HoldBootstrap(on bool) { r.isHeld = on }

// bootstrapsAgain reports whether a leader whose log ends at last would bootstrap a group that
// already has committed entries. This replica knows that it has from its history, which starts with
// the first committed entry, or from Config.Lost.
func (r *Raft) bootstrapsAgain(last core.Position) bool {
	return last == (core.Position{}) && (r.history.ID != 0 || r.config.Lost)
}

// hasAmnesia reports whether a replica with this state may have forgotten votes and acknowledged
// entries: its log is empty, and Config.Lost says that it was not, or it is a voter that has never
// voted.
func hasAmnesia(c Config, st core.State) bool {
	if st.Last != (core.Position{}) {
		return false
	}
	member, _ := st.Snapshot.Membership.Find(c.ID)
	return c.Lost || member.Role&core.Voter != 0 && st.Hard.Vote == 0
}

// keepVote makes a replica that voted in an earlier term vote for itself in the new one, if its
// disk would otherwise hold neither a vote nor an entry. hasAmnesia would take that disk for a new
// one. The replica does not campaign with this vote.
func (r *Raft) keepVote() {
	if r.votedFor == 0 && r.log.durable == 0 {
		r.votedFor, r.staged.hardChanged = r.config.ID, true
	}
}

// canElect reports whether the voters of a membership have a quorum without those that may have
// amnesia. A node that the membership adds counts, because the leader knows nothing about it yet.
func (r *Raft) canElect(m core.Membership) bool {
	return m.Placed || quorum.FromMembership(m).Votes(func(id core.NodeID) (bool, bool) {
		p := r.peer(id)
		return p == nil || id == r.config.ID || !p.mayHaveAmnesia(), true
	}) == quorum.Won
}

// endAmnesia ends the amnesia once the log holds all committed entries. The leader's commit index
// covers them all if the entry there is of the leader's term (Raft §8).
func (r *Raft) endAmnesia(m core.Message) {
	if !r.amnesia || m.Commit == 0 || m.Commit > r.log.last.Index || r.err != nil ||
		m.Commit < r.log.start.Index { // m was sent before the snapshot
		return
	}
	term, err := r.log.term(m.Commit)
	if err != nil {
		r.fail("read the term of the commit index", err)
		return
	}
	r.amnesia = term < m.Term
}

// tallyPreVotes starts the election once a quorum has granted its pre-votes. With an empty log it
// first waits for the replies of all voters, at most for an election timeout, because a voter that
// knows the history of the group names it in its reply.
func (r *Raft) tallyPreVotes() {
	switch {
	case r.bootstrapsAgain(r.log.last):
		r.becomeFollower(r.term, 0)
	case !r.awaitsAllVoters():
		r.tally((*Raft).startElection)
	}
}

// awaitsAllVoters reports whether this pre-candidate has an empty log and waits for further
// replies.
func (r *Raft) awaitsAllVoters() bool {
	if r.config.NewHistory == 0 || r.log.last != (core.Position{}) ||
		r.electionElapsed >= r.config.ElectionTicks-1 {
		return false
	}
	for i := range r.peers {
		if p := &r.peers[i]; p.vote == votePending && r.voters.Has(p.id) {
			return true
		}
	}
	return false
}

// tickBootstrap ends the wait of awaitsAllVoters one tick before the earliest next election
// timeout.
func (r *Raft) tickBootstrap() {
	if r.role == PreCandidate && r.electionElapsed == r.config.ElectionTicks-1 &&
		r.config.NewHistory != 0 {
		r.tallyPreVotes()
	}
}
