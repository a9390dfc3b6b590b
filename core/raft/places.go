package raft

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// In a placed membership votes and acknowledgements belong to disks, because a node whose disk is
// lost has forgotten its own. Each voter has a place, core.Member.Disk, for one disk, and only the
// votes and acknowledgements of that disk count. A new disk of the node receives the log like a
// learner. Once it has caught up while the old disk is silent, the leader first empties the place
// by one entry and then fills it by another. An empty place counts as a voter that never answers.
// So the majorities before and after each change have a disk in common.
//
// The places of a new or restored group go to the disks that elected its first leader: only they
// can have helped to commit its first entry. An empty place can be filled only by a leader, because
// nobody else knows whether a disk is new or replaces one that was lost. If too few places are
// filled to elect a leader, an operator has to vouch for a disk: see Admit.

// ErrAdmit is returned by Admit if the disk cannot have the place.
var ErrAdmit = errors.New("raft: disk cannot be admitted")

// admission is a disk that was named by Admit for the empty place of a node.
type admission struct {
	id   core.NodeID
	disk core.DiskID
}

// Admit declares that no disk has ever had the empty place of a node, so that the given one may
// vote. The caller must know this. The vote counts in elections of this replica until it hears of a
// leader. If this replica is elected, its first entry gives the disk the place. Admit returns
// ErrAdmit if a leader is known, as a leader fills places by itself, and if the place is not empty.
func (r *Raft) Admit(id core.NodeID, disk core.DiskID) error {
	member, _ := r.membership().Find(id)
	switch {
	case r.err != nil:
		return r.err
	case r.leader != 0:
		return fmt.Errorf("%w: node %d leads, and gives places by itself", ErrAdmit, r.leader)
	case !r.placed():
		return fmt.Errorf("%w: votes belong to nodes here, and not to their disks", ErrAdmit)
	case member.Role&(core.Voter|core.Outgoing) == 0:
		return fmt.Errorf("%w: node %d is no voter", ErrAdmit, id)
	case disk == 0:
		return fmt.Errorf("%w: node %d names no disk", ErrAdmit, id)
	case member.Disk == disk:
		return nil
	case member.Disk != 0:
		return fmt.Errorf("%w: disk %v has the place of node %d", ErrAdmit, member.Disk, id)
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
		if p.disk = disk; r.placed() {
			*p = peer{
				id: p.id, member: p.member, disk: disk, placeActive: p.placeActive, next: r.log.last.Index + 1,
			}
		}
		r.updateCounts(p)
	}
	p.placeActive = p.placeActive || p.counts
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

// firstPlaces returns the membership with which a new leader begins, and whether it differs from
// the present one. In a new group the disks that elected the leader get their places, and later
// disks that were admitted and have voted.
func (r *Raft) firstPlaces() (core.Membership, bool) {
	m := r.membership()
	named, level := true, r.config.FeatureLevel
	switch {
	case m.Placed:
	case r.config.Disk != 0 && r.isRestored():
		level = min(level, r.config.RestoredLevel)
	case r.config.Disk == 0 || r.log.last != core.Position{}:
		return m, false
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
		next = r.withAPIs(next.AtLevel(level))
		next.Epoch = r.config.Epoch
	}
	return next, named && !next.Equal(m)
}

// isRestored reports whether the log is still that of a restored backup: it continues a history,
// has begun none, and has no entries. Like an empty log, it can only win the first election.
func (r *Raft) isRestored() bool {
	return r.history.After != 0 && r.history.ID == 0 && r.log.last == r.log.start
}

// replaceDisk returns the membership with one place emptied or filled, if a disk without a place
// has caught up. Only one place changes at a time.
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
