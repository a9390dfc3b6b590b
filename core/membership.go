package core

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Role is the role of a member, as a set of flags. The numbers are part of the disk format.
type Role uint8

// The roles. In a joint membership a member may be Outgoing in addition to its new role.
const (
	Voter    Role = 1 << iota // votes, and its acknowledgements count
	Outgoing                  // a voter of the old membership in a joint one (Raft §6)
	Learner                   // receives the log, but does not vote or count (thesis §4.2.1)
	Joining                   // with Learner: becomes a voter once it has caught up
)

// Limits of a membership, enforced when one is decoded and by Check.
const (
	MaxMembers   = 64
	MaxAddrBytes = 512
	MaxRetired   = 256 // removed IDs that are listed; see Retired
)

// Member is one replica of a group.
type Member struct {
	ID   NodeID
	Role Role
	Addr Addr // may be empty if the transport does not need it

	// Disk is the disk with which this voter or outgoing voter votes, if the membership is Placed.
	// Zero: it has none yet, and counts as a voter that never answers.
	Disk DiskID

	// API is the client address that the node has announced. Empty: unknown.
	API string

	// Transient says that the node, when it last answered a leader, allowed its removal after a long
	// silence. The log keeps that, because a silent node cannot be asked.
	Transient bool
}

// Membership is the set of members of a group. A Membership must not be modified.
//
// Invariants, checked by Check:
//  1. Members ascend strictly by ID, and no ID is zero.
//  2. Every member has a role. A learner is not a voter. Only a learner that is not outgoing can
//     be joining.
//  3. At least one member is a voter.
//  4. There are at most MaxMembers, and no address is longer than MaxAddrBytes.
//  5. Retired.IDs ascend strictly, are above Retired.Floor, and contain no member; there are at
//     most MaxRetired.
//  6. Only voters and outgoing voters of a placed membership have a disk. More than half of the
//     voters of each set have one, because nothing could be committed otherwise.
//  7. Level is zero, or above FeatureLevel2 in a placed membership.
//  8. A member has an API only from LevelClientAddrs on. With Addr, it has at most MaxAddrBytes-2
//     bytes.
//  9. Epoch is zero below LevelDirectory. With an Epoch, no ID is retired.
//  10. A member is Transient only from LevelTransient on.
type Membership struct {
	Members []Member
	Retired Retired

	// Placed turns on voting by disk: a voter counts only while it runs on Member.Disk. Otherwise
	// it counts with any disk, as in earlier versions, which cannot decode a placed membership.
	Placed bool

	// Level is the feature level if it is above FeatureLevel2, else zero: see FeatureLevel. Earlier
	// versions cannot decode a membership that has one.
	Level FeatureLevel

	// Epoch is the epoch of the placement that the members follow, in a group of the machine
	// directory (core/directory); else zero. It never decreases. Such a group retires no IDs,
	// because a node that returns uses a new disk for it. Its members have the addresses that they
	// have in DefaultGroup.
	Epoch uint64
}

// ErrMembership is returned by Check and DecodeMembership for an invalid membership.
var ErrMembership = errors.New("core: invalid membership")

// Check returns an error that wraps ErrMembership and names the violated invariant, or nil.
func (m Membership) Check() error {
	if len(m.Members) > MaxMembers {
		return fmt.Errorf("%w: %d members, limit %d", ErrMembership, len(m.Members), MaxMembers)
	}
	var last NodeID
	voters := 0
	for _, member := range m.Members {
		switch {
		case member.ID <= last:
			return fmt.Errorf("%w: id %d after %d", ErrMembership, member.ID, last)
		case member.Role == 0 || member.Role > Voter|Outgoing|Learner|Joining,
			member.Role&Joining != 0 && member.Role != Joining|Learner:
			return fmt.Errorf("%w: node %d has role %d", ErrMembership, member.ID, member.Role)
		case member.Role&Learner != 0 && member.Role&Voter != 0:
			return fmt.Errorf("%w: node %d is both learner and voter", ErrMembership, member.ID)
		case len(member.Addr) > MaxAddrBytes:
			return fmt.Errorf("%w: address of node %d has %d bytes, limit %d",
				ErrMembership, member.ID, len(member.Addr), MaxAddrBytes)
		case member.Transient && m.Level < LevelTransient:
			return fmt.Errorf("%w: node %d is transient at feature level %d", ErrMembership, member.ID,
				m.FeatureLevel())
		}
		if err := m.checkAPI(member); err != nil {
			return err
		}
		last = member.ID
		if member.Role&Voter != 0 {
			voters++
		}
	}
	if voters == 0 {
		return fmt.Errorf("%w: no voter", ErrMembership)
	}
	return cmp.Or(m.checkDisks(), m.checkLevel(), m.checkEpoch(), m.checkRetired())
}

// Find returns the member with this ID.
func (m Membership) Find(id NodeID) (Member, bool) {
	for _, member := range m.Members {
		if member.ID == id {
			return member, true
		}
	}
	return Member{}, false
}

// With returns the IDs of the members with any of the roles, in ascending order.
func (m Membership) With(roles Role) []NodeID {
	var ids []NodeID
	for _, member := range m.Members {
		if member.Role&roles != 0 {
			ids = append(ids, member.ID)
		}
	}
	return ids
}

// Equal reports whether both have the same members with the same roles, addresses and disks, the
// same retired IDs, the same feature level and the same epoch.
func (m Membership) Equal(o Membership) bool {
	return slices.Equal(m.Members, o.Members) && m.Retired.Floor == o.Retired.Floor &&
		slices.Equal(m.Retired.IDs, o.Retired.IDs) && m.Placed == o.Placed && m.Level == o.Level &&
		m.Epoch == o.Epoch
}

// String returns a description such as voters=1,2,3 learners=4. The other parts are outgoing,
// joining, places (the disks of the voters), level, epoch and retired.
func (m Membership) String() string {
	var parts []string
	for _, r := range []struct {
		name string
		role Role
	}{{"voters", Voter}, {"outgoing", Outgoing}, {"learners", Learner}, {"joining", Joining}} {
		if ids := m.With(r.role); len(ids) > 0 {
			parts = append(parts, r.name+"="+list(ids))
		}
	}
	if ids := m.transients(); len(ids) > 0 {
		parts = append(parts, "transient="+list(ids))
	}
	if m.Placed {
		parts = append(parts, "places="+m.disks())
	}
	if m.Level != 0 {
		parts = append(parts, fmt.Sprintf("level=%d", m.Level))
	}
	if m.Epoch != 0 {
		parts = append(parts, fmt.Sprintf("epoch=%d", m.Epoch))
	}
	if m.Retired.Floor > 0 {
		parts = append(parts, fmt.Sprintf("retired<=%d", m.Retired.Floor))
	}
	if len(m.Retired.IDs) > 0 {
		parts = append(parts, "retired="+list(m.Retired.IDs))
	}
	return strings.Join(parts, " ")
}

// list formats IDs as 1,2,3.
func list(ids []NodeID) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ","), "[]")
}

// AppendBinary appends the canonical encoding of m to dst: equal memberships give equal bytes.
//
//	count   uvarint                   number of members, ≤ MaxMembers; plus 128 if any id is retired,
//	                                  plus 256 if it is placed, plus 512 if it has a Level,
//	                                  plus 1024 if it has an Epoch
//	level   1 byte                    if it has a Level
//	epoch   uvarint                   if it has an Epoch
//	then for each member
//	id      uvarint
//	role    1 byte                    plus 128 if the member has an API, plus 64 if it is Transient
//	length  uvarint                   of the address, ≤ MaxAddrBytes
//	addr    length bytes
//	length  uvarint                   of the API, if the member has one
//	api     length bytes
//	disk    8 bytes, little endian    of voters and outgoing voters, if the membership is placed
//	then, if any id is retired
//	floor   uvarint
//	count   uvarint                   ≤ MaxRetired
//	then for each of Retired.IDs
//	step    uvarint                   from the one before, the first from floor
//
// The error is always nil; it is there for encoding.BinaryAppender.
func (m Membership) AppendBinary(dst []byte) ([]byte, error) {
	count := uint64(len(m.Members))
	if !m.Retired.empty() {
		count += retiredFollow
	}
	if m.Placed {
		count += disksFollow
	}
	if m.Epoch != 0 {
		count += epochFollows
	}
	if m.Level != 0 {
		dst = append(binary.AppendUvarint(dst, count+levelFollows), byte(m.Level))
	} else {
		dst = binary.AppendUvarint(dst, count)
	}
	if m.Epoch != 0 {
		dst = binary.AppendUvarint(dst, m.Epoch)
	}
	for _, member := range m.Members {
		dst = binary.AppendUvarint(dst, uint64(member.ID))
		dst = append(dst, byte(member.Role))
		if member.API != "" {
			dst[len(dst)-1] |= apiFollows
		}
		if member.Transient {
			dst[len(dst)-1] |= transientFlag
		}
		dst = binary.AppendUvarint(dst, uint64(len(member.Addr)))
		dst = appendAPI(append(dst, member.Addr...), member.API)
		if m.Placed && member.Role&seated != 0 {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(member.Disk))
		}
	}
	if !m.Retired.empty() {
		dst = m.Retired.append(dst)
	}
	return dst, nil
}

// DecodeMembership decodes the encoding of AppendBinary and returns the bytes after it. It returns
// ErrMembership for an encoding that is truncated, exceeds a limit, or violates an invariant.
func DecodeMembership(src []byte) (Membership, []byte, error) {
	count, src, err := uvarint(src, epochFollows+levelFollows+disksFollow+retiredFollow+MaxMembers)
	placed, retired := count&disksFollow != 0, count&retiredFollow != 0
	var level FeatureLevel
	if err == nil && count&levelFollows != 0 {
		if len(src) == 0 || src[0] == 0 {
			return Membership{}, nil, fmt.Errorf("%w: feature level is flagged but missing", ErrMembership)
		}
		level, src = FeatureLevel(src[0]), src[1:]
	}
	var epoch uint64
	if err == nil && count&epochFollows != 0 {
		if epoch, src, err = uvarint(src, 1<<64-1); epoch == 0 {
			return Membership{}, nil, fmt.Errorf("%w: epoch is flagged but missing", ErrMembership)
		}
	}
	count &^= epochFollows | levelFollows | disksFollow | retiredFollow
	if err == nil && count > MaxMembers {
		err = fmt.Errorf("%d exceeds limit %d", count, MaxMembers)
	}
	if err != nil {
		return Membership{}, nil, fmt.Errorf("%w: count: %w", ErrMembership, err)
	}
	m := Membership{Members: make([]Member, 0, count), Placed: placed, Level: level, Epoch: epoch}
	for range count {
		var member Member
		if member, src, err = decodeMember(src, placed); err != nil {
			return Membership{}, nil, fmt.Errorf("%w: %w", ErrMembership, err)
		}
		m.Members = append(m.Members, member)
	}
	if retired {
		if m.Retired, src, err = decodeRetired(src); err != nil {
			return Membership{}, nil, fmt.Errorf("%w: %w", ErrMembership, err)
		}
	}
	return m, src, m.Check()
}

func decodeMember(src []byte, placed bool) (Member, []byte, error) {
	id, src, err := uvarint(src, 1<<64-1)
	if err != nil {
		return Member{}, nil, fmt.Errorf("id: %w", err)
	}
	if len(src) == 0 {
		return Member{}, nil, errors.New("cut short before role")
	}
	role, hasAPI := Role(src[0]&^(apiFollows|transientFlag)), src[0]&apiFollows != 0
	isTransient := src[0]&transientFlag != 0
	length, src, err := uvarint(src[1:], MaxAddrBytes)
	if err != nil {
		return Member{}, nil, fmt.Errorf("address length: %w", err)
	}
	if uint64(len(src)) < length {
		return Member{}, nil, errors.New("cut short inside address")
	}
	member := Member{ID: NodeID(id), Role: role, Addr: Addr(src[:length]), Transient: isTransient}
	src = src[length:]
	if hasAPI {
		member.API, src, err = decodeAPI(src)
	}
	if err == nil && placed && role&seated != 0 {
		member.Disk, src, err = decodeDisk(src)
	}
	return member, src, err
}

// uvarint reads one canonical uvarint that is at most limit, and returns the rest.
func uvarint(src []byte, limit uint64) (uint64, []byte, error) {
	v, n := binary.Uvarint(src)
	switch {
	case n <= 0:
		return 0, nil, errors.New("cut short or too long")
	case n > 1 && src[n-1] == 0:
		return 0, nil, errors.New("not in shortest form")
	case v > limit:
		return 0, nil, fmt.Errorf("%d exceeds limit %d", v, limit)
	}
	return v, src[n:], nil
}
