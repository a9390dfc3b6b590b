package raft

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// mayChangeMembership reports whether a new membership change may begin: the newest membership and
// the leader's first entry must be committed (thesis §4.1, with the correction of 2015).
func (r *Raft) mayChangeMembership() bool {
	return r.commit >= r.termStart && r.memberships[len(r.memberships)-1].index <= r.commit
}

// Settled reports whether this replica is a leader that has committed an entry of its term, and no
// membership change is in progress.
func (r *Raft) Settled() bool {
	return r.leads() && r.commit >= r.termStart && r.Concluded()
}

// Concluded reports whether the newest membership is committed and not joint.
func (r *Raft) Concluded() bool {
	return r.memberships[len(r.memberships)-1].index <= r.commit && !r.membership().Joint()
}

// CallRoll makes a leader ask every member for a reply at once. It returns the round that
// HasAnswered takes.
func (r *Raft) CallRoll() uint64 {
	r.round++
	for i := range r.peers {
		r.peers[i].heartbeatDue = true
	}
	return r.round
}

// HasAnswered reports whether a member has replied to a message that this leader sent in a round of
// its current term, or later.
func (r *Raft) HasAnswered(id core.NodeID, round uint64) bool {
	p := r.peer(id)
	return p != nil && (id == r.config.ID || p.confirmedRound >= round)
}

// Removed reports whether this replica knows that it was removed from the group.
func (r *Raft) Removed() bool { return r.removed }

// Retire tells this replica of a removal that its log need not show: one that it heard of before a
// restart, or that of its node from the cluster. It still votes and stores entries, but hands over
// its leadership and never leads again. The only voter commits its log first: no other replica can
// replace those entries, and nobody else would apply them for a last backup.
func (r *Raft) Retire() {
	if r.err == nil && !r.removed {
		if r.isSoleVoter() {
			r.commit = max(r.commit, r.log.durable)
		}
		r.removed = true
		r.stepDown()
	}
}

// isSoleVoter reports whether this replica is the only voter in the newest committed membership,
// and in all later ones.
func (r *Raft) isSoleVoter() bool {
	for n := len(r.memberships) - 1; n >= 0; n-- {
		m := &r.memberships[n]
		if voters := m.membership.With(core.Voter | core.Outgoing); len(voters) != 1 ||
			voters[0] != r.config.ID {
			return false
		}
		if m.index <= r.commit {
			break
		}
	}
	return true
}

// isForming reports whether the group is one of the directory in its first placement. It gets its
// members before it has clients, who wait for that.
func (r *Raft) isForming() bool { return r.membership().Epoch == 1 }

// Addr returns the address of a node, or its last address if it was removed, as far back as the log
// reaches.
func (r *Raft) Addr(id core.NodeID) (core.Addr, bool) {
	for n := len(r.memberships) - 1; n >= 0; n-- {
		if member, ok := r.memberships[n].membership.Find(id); ok {
			return member.Addr, true
		}
	}
	return "", false
}

// advanceMembership continues membership changes on the leader. It leaves a joint membership that
// is committed, even if an earlier leader entered it (Raft §6), promotes joining learners that have
// caught up (thesis §4.2.1), lets disks that have caught up vote, and records what members have
// announced.
func (r *Raft) advanceMembership() {
	if r.transfer.blocksProposals() || !r.mayChangeMembership() {
		return
	}
	before := r.membership()
	var next core.Membership
	if before.Joint() {
		next = before.Leave()
	} else if m, changed := r.replaceDisk(before); changed {
		next = m
	} else if members := r.promoteLearners(before); members != nil {
		next = before.Enter(members)
	} else if r.hasAnnouncement() {
		next = before
	} else {
		return
	}
	if next = r.withAnnounced(next); next.Equal(before) { // the address is too long
		return
	}
	data, err := next.AppendBinary(nil)
	if err != nil {
		r.fail("encode a membership", err)
		return
	}
	r.append([]core.Entry{{Kind: core.EntryMembership, Data: data}})
}

// promoteLearners returns the members with the joining learners that have caught up as voters, or
// nil if none has. A learner has caught up if, within one election timeout, it received everything
// that was committed at the beginning of that timeout (thesis §4.2.1). It may have
// stopped since, so it must also have answered after that timeout, and have the newest membership.
// A group that is forming does not wait for the timeout if the learner has the whole log. A
// learner with amnesia is not promoted, because it would refuse votes.
func (r *Raft) promoteLearners(m core.Membership) []core.Member {
	var next []core.Member
	newest := r.memberships[len(r.memberships)-1].index
	for i, member := range m.Members {
		p := &r.peers[i]
		hasCaughtUp := p.current || r.isForming() && p.active && p.match == r.log.last.Index
		if member.Role&core.Joining == 0 || !hasCaughtUp || m.Placed && p.disk == 0 ||
			!m.Placed && p.mayHaveAmnesia() || !r.supportsLevel(p) {
			continue
		}
		if !p.active || p.match < newest {
			return nil // the others wait for it, at most until the next quorum checks
		}
		if next == nil {
			next = slices.Clone(m.Members)
		}
		next[i].Role = core.Voter
		if m.Placed {
			next[i].Disk = p.disk
		}
	}
	return next
}

// stepDownIfRemoved makes a leader step down once a membership without it is committed (Raft §6).
// It first waits until its whole log is committed, and refuses proposals meanwhile, so that the
// next leader can be elected at once and no proposal has an unknown outcome. If no quorum answers,
// the quorum check in tickLeader makes it step down.
func (r *Raft) stepDownIfRemoved() {
	self := r.peer(r.config.ID)
	stays := self != nil && (self.counts || r.voters.Has(self.id) && self.member.Disk == 0)
	if stays || r.memberships[len(r.memberships)-1].index > r.commit {
		return
	}
	r.transfer.retiring = true
	if r.commit < r.log.last.Index {
		return
	}
	r.stepDown()
	r.removed = r.removed || r.membership().Gone(r.config.ID)
}

// notifyRemoved tells removed nodes of their removal when it is committed. Only removals after
// index since are announced. A node that misses the message learns of its removal when it sends a
// request: see answerRemoved.
func (r *Raft) notifyRemoved(since core.Index) {
	for i := 1; i < len(r.memberships); i++ {
		if at := r.memberships[i].index; at <= since || at > r.commit {
			continue
		}
		for _, member := range r.memberships[i-1].membership.Members {
			if member.ID != r.config.ID && r.memberships[i].membership.Gone(member.ID) {
				r.sendRemoved(member.ID)
			}
		}
	}
}

func (r *Raft) sendRemoved(to core.NodeID) {
	r.send(core.Message{Kind: core.MsgRemoved, To: to, Commit: r.commit})
}

// isRemoved reports whether the removal of a node is committed. A leader that removes itself is
// still followed until its term ends.
func (r *Raft) isRemoved(id core.NodeID) bool {
	return r.peer(id) == nil && id != r.leader && r.MembershipAt(r.commit).Gone(id)
}

// answerRemoved answers requests of a removed node, which must not disrupt the group by elections
// (thesis §4.2.3). Its other messages are ignored.
func (r *Raft) answerRemoved(m core.Message) {
	switch m.Kind {
	case core.MsgPreVote, core.MsgVote, core.MsgReadIndex:
		r.sendRemoved(m.From)
	}
}

// handleRemoved learns that this replica was removed. It never leads again.
func (r *Raft) handleRemoved() {
	if r.role == Leader || r.removed {
		return // a leader learns it from its own log
	}
	r.removed = true
	r.becomeFollower(r.term, 0)
}
