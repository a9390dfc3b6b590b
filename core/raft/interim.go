package raft

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// A replica that must not lead may have the longest log, and then refuses its vote to all that may.
// It is a barred voter, or a learner whose vote is needed by a promotion that its own log lacks. So
// after such a refusal it campaigns itself. If it wins, it is an interim leader: it replicates its
// log, and steps down as soon as a voter that may lead has the whole log.
//
// To the other replicas an interim leader is an ordinary one, so safety is not affected. To its
// caller it remains a candidate that knows no leader: it takes neither proposals nor reads.

// isInterim reports whether this replica is an interim leader.
func (r *Raft) isInterim() bool { return r.role == Leader && r.leader == 0 }

// leads reports whether this replica is a leader that serves its caller.
func (r *Raft) leads() bool { return r.leader == r.config.ID }

// interimPatience is how long an interim leader waits for a successor to answer, in ticks. A voter
// answers only once it has synced the term, so the wait is as long as the longest election.
func (r *Raft) interimPatience() int { return r.config.ElectionTicks << maxLeaderlessTerms }

// noteRefusal records if the refused pre-vote m is from a voter with a shorter log.
func (r *Raft) noteRefusal(m *core.Message) {
	isOnlyForItsLog := r.mayGrantVote(*m) && m.Log.Before(r.log.last)
	if isOnlyForItsLog && r.isFromCountedVoter(m) {
		r.blocked, r.blockingTicks = m.From, r.interimPatience()
	}
}

// noteGrant forgets a refusal if the granted pre-vote m is from a voter that can bring the log to
// the others. A candidate whose own vote does not count may never win.
func (r *Raft) noteGrant(m *core.Message) {
	if r.isFromCountedVoter(m) {
		r.blockingTicks = 0
	}
}

func (r *Raft) isFromCountedVoter(m *core.Message) bool {
	p := r.peer(m.From)
	return p != nil && p.member.Role&core.Voter != 0 &&
		r.voteCounts(r.membership(), p.member, m.Candidate())
}

// finishInterim makes an interim leader step down once a successor has the whole log. If the
// request to take over is lost, the successor can win an ordinary election. It also steps down if
// its patience ends without a successor, or to campaign again when it may lead itself.
func (r *Raft) finishInterim() {
	if !r.isInterim() {
		return
	}
	hasSuccessor := slices.ContainsFunc(r.peers, func(p peer) bool {
		campaigns := !p.barred() || p.id == r.blocked // a caller may bar it only while it follows
		return p.id != r.config.ID && p.remainsVoter() && campaigns && p.match == r.log.last.Index
	})
	hasGivenUp := r.blockingTicks == 0 && r.transferTarget() == nil
	if hasSuccessor || hasGivenUp || r.mayLead() {
		r.blockingTicks = 0
		r.stepDown()
	}
}
