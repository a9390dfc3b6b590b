package raft

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// membershipRecord is a membership and the index of its entry. A membership is in force as soon as
// its entry is in the log, committed or not (Raft §6).
type membershipRecord struct {
	index      core.Index
	membership core.Membership
}

// decodeMembership decodes the membership in an entry.
func decodeMembership(e *core.Entry) (core.Membership, error) {
	m, rest, err := core.DecodeMembership(e.Data)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%w: %d trailing bytes", core.ErrMembership, len(rest))
	}
	if err != nil {
		return core.Membership{}, fmt.Errorf("membership in entry %d: %w", e.Index, err)
	}
	return m, nil
}

// membership returns the newest membership in the log.
func (r *Raft) membership() core.Membership {
	return r.memberships[len(r.memberships)-1].membership
}

// MembershipAt returns the membership in force at index i, which must not be below the newest
// snapshot.
func (r *Raft) MembershipAt(i core.Index) core.Membership {
	n := len(r.memberships) - 1
	for n > 0 && r.memberships[n].index > i {
		n--
	}
	return r.memberships[n].membership
}

// adoptMemberships brings the memberships of newly appended entries into force, and records the
// histories that entries start.
func (r *Raft) adoptMemberships(entries []core.Entry) {
	before := len(r.memberships)
	for i := range entries {
		if entries[i].Kind == core.EntryNoop && len(entries[i].Data) > 0 {
			r.recordHistory(&entries[i])
		}
		if entries[i].Kind == core.EntryMembership {
			m, err := decodeMembership(&entries[i])
			if err != nil {
				r.fail("adopt a membership", err)
				return
			}
			r.memberships = append(r.memberships, membershipRecord{entries[i].Index, m})
		}
	}
	if len(r.memberships) > before {
		r.updatePeers()
		if r.role == Leader {
			r.confirmReads() // the replies received may be a quorum of the new membership
		}
	}
}

// revertMemberships removes the memberships and histories of entries from index from on, which are
// being truncated.
func (r *Raft) revertMemberships(from core.Index) {
	r.revertHistories(from)
	n := len(r.memberships)
	for n > 1 && r.memberships[n-1].index >= from {
		n--
	}
	if n < len(r.memberships) {
		r.memberships = r.memberships[:n]
		r.updatePeers()
	}
}

// forgetMemberships drops the memberships before the one in force at the newest snapshot.
func (r *Raft) forgetMemberships() {
	n := 0
	for n+1 < len(r.memberships) && r.memberships[n+1].index <= r.snapshot.Index {
		n++
	}
	r.memberships = slices.Delete(r.memberships, 0, n)
}

// updatePeers derives voters and peers from the newest membership. It keeps the progress of members
// that remain.
func (r *Raft) updatePeers() {
	newest := r.membership()
	r.voters = quorum.FromMembership(newest)
	peers := make([]peer, 0, len(newest.Members))
	for _, member := range newest.Members {
		p := peer{id: member.ID, disk: member.Disk, level: newest.Level, next: r.log.last.Index + 1}
		p.isTransient = member.Transient
		if old := r.peer(member.ID); old != nil {
			p = *old
		}
		if member.ID == r.config.ID {
			p.match, p.disk, p.level = r.log.durable, r.config.Disk, r.config.FeatureLevel
			p.api, p.isTransient = r.config.API, r.config.Transient
		}
		p.member = member
		r.updateCounts(&p)
		peers = append(peers, p)
	}
	r.peers = peers
	if to := r.peer(r.transfer.to); to == nil || !to.counts {
		r.transfer.to = 0
	}
}

// peer returns the progress of a member, or nil if the node is not a member.
func (r *Raft) peer(id core.NodeID) *peer {
	for i := range r.peers {
		if r.peers[i].id == id {
			return &r.peers[i]
		}
	}
	return nil
}
