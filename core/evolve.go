package core

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Retired holds the IDs of removed nodes, so that they are not used again. If there are more than
// MaxRetired, the lowest one becomes the Floor, and new nodes must have higher IDs.
type Retired struct {
	Floor NodeID   // all IDs up to this one are retired, except those of members
	IDs   []NodeID // ascending, above Floor
}

// retiredFollow is added to the count of an encoded membership that has retired IDs.
const retiredFollow = 128

func (r Retired) empty() bool { return r.Floor == 0 && len(r.IDs) == 0 }

// Has reports whether a new node must not have this ID.
func (r Retired) Has(id NodeID) bool {
	if id <= r.Floor {
		return true
	}
	_, found := slices.BinarySearch(r.IDs, id)
	return found
}

// with returns r with another ID.
func (r Retired) with(id NodeID) Retired {
	if r.Has(id) {
		return r
	}
	at, _ := slices.BinarySearch(r.IDs, id)
	r.IDs = slices.Insert(slices.Clone(r.IDs), at, id)
	if len(r.IDs) > MaxRetired {
		r.Floor, r.IDs = r.IDs[0], r.IDs[1:]
	}
	return r
}

// epochFollows is added to the count of an encoded membership that has an Epoch.
const epochFollows = 1024

// checkEpoch checks invariant 9.
func (m Membership) checkEpoch() error {
	if m.Epoch != 0 && (m.FeatureLevel() < LevelDirectory || !m.Retired.empty()) {
		return fmt.Errorf("%w: an epoch needs feature level 3 and no retired ids", ErrMembership)
	}
	return nil
}

func (m Membership) checkRetired() error {
	if len(m.Retired.IDs) > MaxRetired {
		return fmt.Errorf("%w: %d retired ids, limit %d", ErrMembership, len(m.Retired.IDs), MaxRetired)
	}
	last := m.Retired.Floor
	for _, id := range m.Retired.IDs {
		if id <= last {
			return fmt.Errorf("%w: retired id %d after %d", ErrMembership, id, last)
		}
		if _, member := m.Find(id); member {
			return fmt.Errorf("%w: node %d is a member and retired", ErrMembership, id)
		}
		last = id
	}
	return nil
}

func (r Retired) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(r.Floor))
	dst = binary.AppendUvarint(dst, uint64(len(r.IDs)))
	last := r.Floor
	for _, id := range r.IDs {
		dst = binary.AppendUvarint(dst, uint64(id-last))
		last = id
	}
	return dst
}

func decodeRetired(src []byte) (Retired, []byte, error) {
	floor, src, err := uvarint(src, 1<<64-1)
	if err != nil {
		return Retired{}, nil, fmt.Errorf("floor of retired ids: %w", err)
	}
	count, src, err := uvarint(src, MaxRetired)
	if err != nil {
		return Retired{}, nil, fmt.Errorf("count of retired ids: %w", err)
	}
	r := Retired{Floor: NodeID(floor)}
	for last := floor; count > 0; count-- {
		var step uint64
		if step, src, err = uvarint(src, 1<<64-1-last); err != nil {
			return Retired{}, nil, fmt.Errorf("retired id: %w", err)
		}
		last += step
		r.IDs = append(r.IDs, NodeID(last))
	}
	if r.empty() {
		return r, nil, errors.New("retired ids are flagged but missing")
	}
	return r, src, nil
}

// Joint reports whether the membership is joint, so that both sets of voters need a majority (Raft
// §6).
func (m Membership) Joint() bool {
	return slices.ContainsFunc(m.Members, func(o Member) bool { return o.Role&Outgoing != 0 })
}

// Gone reports whether a node was removed.
func (m Membership) Gone(id NodeID) bool {
	if !m.Retired.Has(id) {
		return false
	}
	_, member := m.Find(id)
	return !member
}

// Succeeded returns the membership with these members, in ascending order, as a successor of m: the
// IDs of other members are retired unless m has an epoch, and members that are no longer voters
// lose their disks.
func (m Membership) Succeeded(members []Member) Membership {
	next := m
	next.Members = members
	for i, member := range members {
		if member.Disk != 0 && member.Role&seated == 0 {
			next.Members = slices.Clone(next.Members)
			next.Members[i].Disk = 0
		}
	}
	for _, member := range m.Members {
		if _, stays := next.Find(member.ID); !stays && m.Epoch == 0 {
			next.Retired = next.Retired.with(member.ID)
		}
	}
	return next
}

// Follows returns an error that wraps ErrMembership if m must not follow before. Removed nodes must
// stay removed, members that are left out must be retired, and only one voter's disk may change at
// a time, from a disk to none or from none to a disk. The feature level and the epoch must not
// decrease.
func (m Membership) Follows(before Membership) error {
	for _, member := range m.Members {
		if _, stays := before.Find(member.ID); !stays && before.Retired.Has(member.ID) {
			return fmt.Errorf("%w: node %d was removed, and its id is never used again",
				ErrMembership, member.ID)
		}
	}
	want := before.Succeeded(m.Members)
	want.Placed, want.Level = m.Placed, max(m.Level, before.Level)
	if before.Epoch != 0 {
		want.Epoch = max(m.Epoch, before.Epoch)
	}
	if !m.Equal(want) {
		return fmt.Errorf("%w: got %v, after %v want %v", ErrMembership, m, before, want)
	}
	return m.followsDisks(before)
}

// Enter returns the first membership of a change to these members: if the voters change, the joint
// membership (Raft §6), otherwise the final one.
func (m Membership) Enter(next []Member) Membership {
	if slices.Equal(m.With(Voter), Membership{Members: next}.With(Voter)) {
		return m.Succeeded(next)
	}
	joint := slices.Clone(next)
	for _, old := range m.Members {
		if old.Role&Voter == 0 {
			continue
		}
		at, stays := slices.BinarySearchFunc(joint, old.ID, memberByID)
		if !stays {
			joint = slices.Insert(joint, at, old)
			joint[at].Role = 0
		}
		joint[at].Role |= Outgoing
		joint[at].Disk = old.Disk
	}
	return m.Succeeded(joint)
}

// Leave returns the membership after a joint one: outgoing voters keep their other role, or are
// removed if they have none.
func (m Membership) Leave() Membership {
	var next []Member
	for _, member := range m.Members {
		if member.Role &^= Outgoing; member.Role != 0 {
			next = append(next, member)
		}
	}
	return m.Succeeded(next)
}

func memberByID(m Member, id NodeID) int { return cmp.Compare(m.ID, id) }
