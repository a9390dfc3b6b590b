package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// disksFollow is added to the count of an encoded membership that is placed.
const disksFollow = 256

// maxDisk is the highest DiskID.
const maxDisk DiskID = 1<<63 - 1

// seated are the roles of members that can have a voting disk.
const seated = Voter | Outgoing

// Place returns m as a placed membership in which disk determines the disk of each voter and
// outgoing voter.
func (m Membership) Place(disk func(Member) DiskID) Membership {
	m.Placed, m.Members = true, slices.Clone(m.Members)
	for i := range m.Members {
		member := &m.Members[i]
		if member.Role&seated != 0 {
			member.Disk = disk(*member)
		}
	}
	return m
}

// checkDisks checks invariant 6.
func (m Membership) checkDisks() error {
	for _, member := range m.Members {
		if d := member.Disk; d != 0 && (!m.Placed || member.Role&seated == 0) || d > maxDisk {
			return fmt.Errorf("%w: node %d has disk %v, but does not vote by disk",
				ErrMembership, member.ID, d)
		}
	}
	for _, half := range []Role{Voter, Outgoing} {
		voters, filled := 0, 0
		for _, member := range m.Members {
			if member.Role&half == 0 {
				continue
			}
			voters++
			if member.Disk != 0 {
				filled++
			}
		}
		if m.Placed && voters > 0 && 2*filled <= voters {
			return fmt.Errorf("%w: %d of %d voters have a disk, which is not a majority",
				ErrMembership, filled, voters)
		}
	}
	return nil
}

// followsDisks returns an error if the disks of m must not follow those of before. A voter changes
// from one disk to another only by way of having none. So any majority before a change and any
// majority after it have a disk in common: the voter that they share answers in both, with the same
// disk.
func (m Membership) followsDisks(before Membership) error {
	if before.Placed && !m.Placed {
		return fmt.Errorf("%w: voting by disk cannot be turned off", ErrMembership)
	}
	changed := 0
	for _, member := range m.Members {
		old, stays := before.Find(member.ID)
		if !stays || old.Role&seated == 0 || member.Role&seated == 0 || old.Disk == member.Disk {
			continue
		}
		if changed++; before.Placed && (changed > 1 || old.Disk != 0 && member.Disk != 0) {
			return fmt.Errorf("%w: node %d changes from disk %v to %v in one step",
				ErrMembership, member.ID, old.Disk, member.Disk)
		}
	}
	if changed > 0 && (before.Joint() || !slices.EqualFunc(m.Members, before.Members, sameButDisk)) {
		return fmt.Errorf("%w: a change of disks cannot be combined with other changes", ErrMembership)
	}
	return nil
}

func sameButDisk(a, b Member) bool {
	a.Disk, b.Disk, a.API, b.API = 0, 0, "", "" // a client address changes no quorum
	a.Transient = b.Transient                   // and neither does this
	return a == b
}

// disks formats the disks of the voters as 1:2f,3:none.
func (m Membership) disks() string {
	var list []string
	for _, member := range m.Members {
		switch {
		case member.Role&seated == 0:
		case member.Disk == 0:
			list = append(list, fmt.Sprintf("%d:none", member.ID))
		default:
			list = append(list, fmt.Sprintf("%d:%x", member.ID, uint64(member.Disk)))
		}
	}
	return strings.Join(list, ",")
}

func decodeDisk(src []byte) (DiskID, []byte, error) {
	if len(src) < 8 {
		return 0, nil, errors.New("cut short inside disk")
	}
	return DiskID(binary.LittleEndian.Uint64(src)), src[8:], nil
}
