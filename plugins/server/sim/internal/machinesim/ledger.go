package machinesim

import (
	"bytes"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// ledger is what has happened in a group, as seen from outside: in the writes to all stores, the
// messages of leaders and the replies to clients. That of core.DefaultGroup covers one history.
type ledger struct {
	w  *world
	id core.GroupID

	leaders   map[core.Term]core.NodeID
	entries   map[core.Position]*entry // all that were ever written
	committed map[core.Index]core.Term
	commit    core.Index
	members   core.Membership // the newest that is committed
	proposed  []*entry        // the memberships after commit, which may yet be committed

	isBegun bool
	begins  []byte               // the items that the operator created it with
	size    int                  // the number of its replicas when it became ready
	disks   map[core.DiskID]fate // of its replicas

	promises
}

// entry is an entry with the term of the one before it.
type entry struct {
	core.Entry
	previous core.Term
	members  core.Membership // of an EntryMembership
}

// fate is what has become of a replica.
type fate uint8

const (
	kept    fate = iota + 1
	deleted      // by its node
	lost         // by a fault
)

func (w *world) ledger(id core.GroupID) *ledger {
	if w.ledgers[id] == nil {
		w.ledgers[id] = &ledger{
			w: w, id: id, leaders: map[core.Term]core.NodeID{}, entries: map[core.Position]*entry{},
			committed: map[core.Index]core.Term{}, disks: map[core.DiskID]fate{},
		}
	}
	return w.ledgers[id]
}

// writes records entries that follow one of the previous term in a log.
func (l *ledger) writes(previous core.Term, entries []core.Entry) {
	for _, e := range entries {
		switch old := l.entries[e.Position]; {
		case old == nil:
			l.add(&entry{Entry: e, previous: previous})
		case old.previous != previous || old.Time != e.Time || !bytes.Equal(old.Data, e.Data):
			l.w.Fail(ruleEntries, "group %d has two entries at %v", l.id, e.Position)
		}
		previous = e.Term
	}
}

func (l *ledger) add(e *entry) {
	l.entries[e.Position] = e
	if e.Kind == core.EntryMembership {
		var err error
		e.members, _, err = core.DecodeMembership(e.Data)
		l.w.Must(err)
		l.proposed = append(l.proposed, e)
	}
}

// leads records the leader of a term and its commit index.
func (l *ledger) leads(id core.NodeID, term core.Term, commit core.Index) {
	if other := l.leaders[term]; other != 0 && other != id {
		l.w.Fail(ruleLeaders, "nodes %d and %d lead group %d in term %d", other, id, l.id, term)
	}
	l.leaders[term] = id
	var fresh []*entry // a leader commits only up to entries of its own term
	for e := l.entries[core.Position{Term: term, Index: commit}]; e != nil; {
		if known, ok := l.committed[e.Index]; ok {
			if known != e.Term {
				l.w.Fail(ruleEntries, "group %d commits %v after term %d there", l.id, e.Position, known)
			}
			break
		}
		fresh = append(fresh, e)
		e = l.entries[core.Position{Term: e.previous, Index: e.Index - 1}]
	}
	for _, e := range slices.Backward(fresh) {
		l.commits(e)
	}
}

func (l *ledger) commits(e *entry) {
	l.committed[e.Index], l.commit = e.Term, e.Index
	l.proposed = slices.DeleteFunc(l.proposed, func(p *entry) bool {
		return p.Index <= e.Index || p.Term < e.Term
	})
	if e.Kind != core.EntryMembership {
		return
	}
	l.w.Logf("group %d commits %v at %v", l.id, e.members, e.Position)
	if e.members.Epoch < l.members.Epoch {
		l.w.Fail(ruleEpochs, "group %d commits %v after %v", l.id, e.members, l.members)
	}
	l.checkStrength(e.members)
	l.members = e.members
	for _, m := range l.members.Members {
		if l.disks[m.Disk] == deleted && !l.isDropped {
			l.w.Fail(ruleNeeded, "group %d gives a vote to the deleted replica of node %d", l.id, m.ID)
		}
	}
}

// creates records a new replica.
func (l *ledger) creates(id core.NodeID, disk core.DiskID, first core.Membership) {
	self, _ := first.Find(id)
	isSeed := slices.Equal(first.With(core.Voter), []core.NodeID{self.ID})
	l.w.Logf("node %d creates a replica of group %d on %v with %v", id, l.id, disk, first)
	switch {
	case l.disks[disk] != 0:
		l.w.Fail(ruleDisks, "node %d creates a second replica of group %d on %v", id, l.id, disk)
	case isSeed && l.isBegun:
		l.w.Fail(ruleBegun, "node %d begins group %d again", id, l.id)
	case isSeed:
		l.isBegun, l.members = true, first
	}
	l.disks[disk] = kept
	if l.w.host(id).isGone {
		l.disks[disk] = lost
	}
}

// deletes records that a node begins to delete its replica.
func (l *ledger) deletes(id core.NodeID, disk core.DiskID) {
	l.w.Logf("node %d deletes its replica of group %d", id, l.id)
	if l.isDropped {
		l.disks[disk] = lost // a recovery may undo the drop
		return
	}
	l.disks[disk] = deleted
	if m, _ := l.members.Find(id); m.Disk == disk {
		l.w.Fail(ruleNeeded, "node %d deletes its replica of group %d, which has %v", id, l.id, l.members)
	}
}

// mayBeLost reports whether faults have destroyed the majority of a membership that may be in
// force.
func (l *ledger) mayBeLost() bool {
	return l.lacksMajority(l.members) ||
		slices.ContainsFunc(l.proposed, func(e *entry) bool { return l.lacksMajority(e.members) })
}

func (l *ledger) lacksMajority(m core.Membership) bool {
	for _, half := range []core.Role{core.Voter, core.Outgoing} {
		voters, left := m.With(half), 0
		for _, id := range voters {
			if member, _ := m.Find(id); member.Disk != 0 && l.disks[member.Disk] != lost {
				left++
			}
		}
		if len(voters) > 0 && 2*left <= len(voters) {
			return true
		}
	}
	return false
}

// watchedStore reports the writes of a process to the ledgers.
type watchedStore struct {
	core.RoomStore
	p *process
}

// Write implements core.Store.
func (s watchedStore) Write(batch []core.Update) error {
	if !s.p.IsRunning() {
		return errPowerCut
	}
	var created []core.Update
	last := map[core.GroupID][]core.Position{} // what the batch has written so far
	for _, u := range batch {
		l := s.p.w.ledger(u.Group)
		if u.Remove {
			l.deletes(s.p.id, s.p.replicas[u.Group])
		}
		if u.Install != nil {
			last[u.Group] = []core.Position{u.Install.Position}
			if _, err := s.State(u.Group); u.Group != core.DefaultGroup {
				s.p.w.countIf(installed, err == nil)
				if err != nil {
					created = append(created, u)
				}
			}
		}
		if len(u.Entries) > 0 {
			l.writes(s.termAt(u.Group, u.Entries[0].Index-1, last[u.Group]), u.Entries)
		}
		for _, e := range u.Entries {
			last[u.Group] = append(last[u.Group], e.Position)
		}
	}
	err := s.RoomStore.Write(batch)
	for _, u := range created {
		if err == nil {
			s.p.w.ledger(u.Group).creates(s.p.id, s.p.replicas[u.Group], u.Install.Membership)
		}
	}
	return err
}

// termAt returns the term at an index of a log to which some positions are about to be written.
func (s watchedStore) termAt(g core.GroupID, i core.Index, written []core.Position) core.Term {
	for _, at := range slices.Backward(written) {
		if at.Index == i {
			return at.Term
		}
	}
	term, err := s.Term(g, i)
	s.p.w.Must(err)
	return term
}
