package session

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// HasDirectory reports whether a snapshot that begins with head has a directory. It needs the first
// 8 bytes.
func HasDirectory(head []byte) bool {
	switch string(head[:min(len(head), len(magic))]) {
	case magicDirectory, magicBoundDirectory, magicCommandsDirectory:
		return true
	}
	return false
}

// Detach prepares a state from a backup as the initial state of another group. It empties the
// directory and, unless keepAccess is set, removes the users, the floor and the audit trail. It
// changes the digest, so all replicas must start from its result. No snapshot may be open.
func (m *Machine) Detach(keepAccess bool) {
	m.directory.Store(new(directory.Directory))
	if keepAccess {
		return
	}
	m.access.Store(access.NewState())
	newest := newKeyTable() // a snapshot without users has each name once
	for _, k := range m.keys.queue {
		if m.keys.byName[k.name] == k {
			newest.add(k)
		}
	}
	m.keys = newest
}

// Await lists machines as unrestored in a detached state of core.DefaultGroup, whose last entry has
// an index. See directory.Awaiting.
func (m *Machine) Await(at core.Index, machines []*directory.Group) {
	if len(machines) > 0 {
		policy := m.Access().Policy
		m.directory.Store(directory.Awaiting(at, machines).WithFloor(policy.Index, policy.Enabled))
	}
}

// Destination is the cluster in which a state from a backup becomes a group of the directory.
type Destination struct {
	History   core.History
	IsGuarded bool  // access control is on
	Now       int64 // Unix ns
}

// DetachInto prepares a state from a backup as the initial state of a group of the directory.
// source is the history of the backup. It returns the number of unexpired keys that are lost.
//
// A name and an index identify a user only within a history. So users keep their keys if the state
// is from the history of the destination, or from the one before it and both histories have them.
// Keys made without access control work only without it, and the others only with it.
func (m *Machine) DetachInto(to Destination, source core.HistoryID) (lost int) {
	policy := m.Access().Policy
	if !policy.Enabled && !to.IsGuarded {
		m.Detach(false)
		return 0
	}
	source = cmp.Or(policy.Floor.History, source) // other groups have histories of their own
	isSame, isEarlier := source == to.History.ID, source == to.History.After
	mayKeep := policy.Enabled && to.IsGuarded && source != 0 && (isSame || isEarlier)
	kept := newKeyTable()
	for _, k := range m.keys.queue {
		switch owner, ok := ownerOf(k, policy); {
		case !ok:
		case mayKeep && (isSame || bornOf(owner) <= to.History.From):
			k.name.User = owner
			k.digest = k.sum()
			kept.add(k)
		case k.time >= to.Now-KeyTime && !k.hasWaited():
			lost++
		}
	}
	m.table, m.keys = newTable(), kept // sessions end with their history
	m.Detach(false)
	if mayKeep {
		m.access.Store(guardedFromStart(source))
	}
	return lost
}

// ownerOf returns the name under which a group of the directory keeps a key that was made under a
// policy, and whether any client can still use the key.
func ownerOf(k *key, p *access.Policy) (owner string, ok bool) {
	user := k.name.User
	switch {
	case !p.Enabled:
		return user, true
	case user == "" || !p.MayOwn(user, k.index):
		return "", false
	case p.Floor.History != 0:
		return user, true
	}
	owner = sender{user: user, born: p.Born(user)}.owner()
	return owner, p.Account(user) != nil || access.IsBuiltIn(user)
}

// guardedFromStart returns the state of a group that has had access control since its first entry,
// so that every key may have an owner. The group's first leader replaces the floor.
func guardedFromStart(history core.HistoryID) *access.State {
	s, _ := access.NewState().WithFloor(&core.Entry{ // it refuses only the history 0
		Position: core.Position{Index: 1},
		Data:     access.Encode(access.Floor{History: history, Enabled: true}),
	})
	return s
}

// bornOf returns sender.born from the result of sender.owner.
func bornOf(owner string) core.Index {
	text, _, ok := strings.Cut(owner, "/")
	born, err := strconv.ParseUint(text, 10, 64)
	if !ok || err != nil {
		return 0
	}
	return core.Index(born)
}
