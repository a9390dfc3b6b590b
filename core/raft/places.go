package raft

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// In a placed membership votes and acknowledgements belong to disks, because a node whose disk is
// lost has forgotten its own. Each voter has at most one voting disk, core.Member.Disk, and only
// the votes and acknowledgements of that disk count. A new disk of the node receives the log like a
// learner. Once it has caught up while the old disk is silent, the leader removes the old disk in
// one entry and records the new one in another. A voter without a disk counts as one that never
// answers. So the majorities before and after each change have a disk in common.
//
// The voting disks of a new or restored group are those that elected its first leader: only they
// can have helped to commit its first entry. Only a leader can give a voter a disk, because no
// other replica knows whether a disk is new or replaces one that was lost. If too few voters have a
// disk to elect a leader, an operator must vouch for one: see Admit.
//
// In the first election any disk may vote. So a quorum of empty disks can begin the group a second
// time, if one of them replaces a disk that has elected the first leader: see emptylog.go.

// ErrAdmit is returned by Admit if the disk cannot become the node's voting disk.
var ErrAdmit = errors.New("raft: disk cannot be admitted")

// admission is a disk that Admit has named for a voter without one.
type admission struct {
	id   core.NodeID
	disk core.DiskID
}

// Admit declares that a node has never had a voting disk, so that the given one may vote. The
// caller must be sure of this. The vote counts in elections of this replica until it hears of a
// leader. If this replica is elected, its first entry records the disk. Admit returns ErrAdmit if a
// leader is known, as a leader admits disks itself, and if the node already has a voting disk.
func (r *Raft) Admit(id core.NodeID, disk core.DiskID) error {
	member, _ := r.membership().Find(id)
	switch {
	case r.err != nil:
		return r.err
	case r.leader != 0:
		return fmt.Errorf("%w: node %d is the leader, and admits disks itself", ErrAdmit, r.leader)
	case !r.placed():
		return fmt.Errorf("%w: voting by disk is off in this group", ErrAdmit)
	case member.Role&(core.Voter|core.Outgoing) == 0:
		return fmt.Errorf("%w: node %d is not a voter", ErrAdmit, id)
	case disk == 0:
		return fmt.Errorf("%w: node %d reports no disk", ErrAdmit, id)
	case member.Disk == disk:
		return nil
	case member.Disk != 0:
		return fmt.Errorf("%w: disk %v is the voting disk of node %d", ErrAdmit, member.Disk, id)
	}
	r.admitted = append(r.admitted, admission{id, disk})
	return nil
}

// placed reports whether votes belong to disks in the newest membership.
func (r *Raft) placed() bool { return r.memberships[len(r.memberships)-1].membership.Placed }

// votingDisk returns the disk whose vote counts for a member of a placed membership, or zero if
// none does.
func (r *Raft) votingDisk(member core.Member) core.DiskID {
	disk := member.Disk
	for i := range r.admitted {
		if disk == 0 && r.admitted[i].id == member.ID {
			disk = r.admitted[i].disk
		}
	}
	return disk
}

// voteCounts reports whether a vote from the given disk counts as the vote of a member.
func (r *Raft) voteCounts(m core.Membership, member core.Member, disk core.DiskID) bool {
	return !m.Placed || disk != 0 && disk == r.votingDisk(member)
}

// updateCounts sets p.counts from the disk of the peer and the newest membership.
func (r *Raft) updateCounts(p *peer) {
	p.counts = r.voters.Has(p.id) && (!r.placed() || p.disk != 0 && p.disk == p.member.Disk)
}

// recordDisk records the disk that a reply comes from. In a placed membership the progress of a
// peer starts anew when its disk changes. recordDisk returns false for a delayed reply from a disk
// that the node has replaced since.
func (r *Raft) recordDisk(p *peer, m *core.Message) bool {
	if disk := m.Disk(); disk != p.disk {
		if r.placed() && p.confirmedRound > 0 && m.Round <= p.confirmedRound {
			return false
		}
		p.disk = disk
		if r.placed() {
			*p = peer{
				id: p.id, member: p.member, disk: disk, diskActive: p.diskActive, next: r.log.last.Index + 1,
				isTransient: p.isTransient, // a rejection does not state it
			}
		}
		r.updateCounts(p)
	}
	p.diskActive = p.diskActive || p.counts
	return true
}

// placedCommitted reports whether a placed membership is committed.
func (r *Raft) placedCommitted() bool { return r.MembershipAt(r.commit).Placed }

// mayReplicateTo reports whether a peer may receive the log. In a placed membership it must name
// its disk and support the feature level, because others cannot decode the membership. Until the
// first placed membership is committed, only disks that count receive it: with a longer log,
// another disk would refuse its vote to the voters that could still elect a different first leader.
func (r *Raft) mayReplicateTo(p *peer) bool {
	return r.supportsLevel(p) && (!r.placed() || p.disk != 0 && (p.counts || r.placedCommitted()))
}

// supportsLevel reports whether a peer supports the feature level of the newest membership.
func (r *Raft) supportsLevel(p *peer) bool {
	return p.level >= r.memberships[len(r.memberships)-1].membership.Level
}

// firstDisks returns the membership with which a new leader begins, and whether it differs from the
// current one. It records the disks that elected the leader in a new group, and later the disks
// that were admitted and have voted.
func (r *Raft) firstDisks() (core.Membership, bool) {
	m := r.membership()
	named, level := true, r.config.FeatureLevel
	switch {
	case m.Placed:
	case r.config.Disk != 0 && r.isRestored():
		level = min(level, r.config.RestoredLevel)
	case r.config.Disk == 0 || r.log.last != core.Position{}:
		return m, false
	case r.config.Epoch != 0: // its first voters say nothing about the nodes that will join it
		level = min(level, core.LevelDirectory)
	}
	next := m.Place(func(member core.Member) core.DiskID {
		p := r.peer(member.ID)
		if member.Disk != 0 || p.vote != voteGranted {
			return member.Disk
		}
		named, level = named && p.disk != 0, min(level, p.level)
		return p.disk
	})
	if !m.Placed {
		next = r.withAnnounced(next.AtLevel(level))
		next.Epoch = r.config.Epoch
	}
	return next, named && !next.Equal(m)
}

// isRestored reports whether the log is still that of a restored backup: it continues a history,
// has begun none, and has no entries. Like an empty log, it can only win the first election.
func (r *Raft) isRestored() bool {
	return r.history.After != 0 && r.history.ID == 0 && r.log.last == r.log.start
}

// replaceDisk returns the membership with one voting disk removed or recorded, if a disk that does
// not vote has caught up. Only one voter changes at a time.
func (r *Raft) replaceDisk(m core.Membership) (core.Membership, bool) {
	for i := range r.peers {
		p := &r.peers[i]
		if !m.Placed || p.counts || !r.voters.Has(p.id) || p.disk == 0 || !r.supportsLevel(p) {
			continue
		}
		disk := p.disk
		switch {
		case p.member.Disk != 0 && !p.replacesDisk:
			continue
		case p.member.Disk != 0:
			disk = 0
		case p.match < max(r.termStart, r.catchUpIndex):
			continue
		}
		next := m.Place(func(member core.Member) core.DiskID {
			if member.ID == p.id {
				return disk
			}
			return member.Disk
		})
		if next.Check() == nil {
			return next, true
		}
	}
	return m, false
}
