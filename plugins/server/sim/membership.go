package sim

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxHosts limits the hosts of a world, including removed ones.
const maxHosts = 16

// addHost adds a host with a new id and an empty disk. Like a node that is started with --join, it
// begins as a learner in the current membership. An empty address selects a new one.
func (w *World) addHost(addr core.Addr) *Host {
	id := core.NodeID(len(w.Hosts) + 1)
	h := newHost(w, id)
	h.addr = addr
	if addr == "" {
		h.addr = address(id, 0)
	}
	h.bootstrap = core.Membership{Retired: w.oracle.membership.Retired}
	for _, m := range w.oracle.membership.Members {
		m.Disk = 0 // --join names nodes, not their disks
		m.API = "" // a node learns these from the log
		h.bootstrap.Members = append(h.bootstrap.Members, m)
	}
	h.bootstrap.Members = append(h.bootstrap.Members,
		core.Member{ID: id, Role: core.Learner, Addr: h.addr})
	w.Hosts = append(w.Hosts, h)
	w.byAddr[h.addr] = h
	return h
}

// address returns the address of a host after a number of moves.
func address(id core.NodeID, moves int) core.Addr {
	if moves == 0 {
		return core.Addr(fmt.Sprint(id))
	}
	return core.Addr(fmt.Sprintf("%d-%d", id, moves))
}

// target returns the host that a fault applies to: the one with the id, or the last in its line of
// successors.
func (w *World) target(id core.NodeID) *Host {
	h := w.Host(1 + (id-1)%core.NodeID(len(w.Hosts)))
	for h.successor != nil {
		h = h.successor
	}
	return h
}

// inSet returns 1 if the host is in the set of a fault, else 0. Hosts that joined later are
// represented by an initial one.
func (w *World) inSet(set uint64, id core.NodeID) uint64 {
	return set >> (int(id-1) % w.Options.Nodes) & 1
}

// move changes the address of a host. The old one leads nowhere.
func (h *Host) move() {
	delete(h.w.byAddr, h.addr)
	h.formerAddrs = append(h.formerAddrs, h.addr)
	h.addr = address(h.ID, len(h.formerAddrs))
	h.w.byAddr[h.addr] = h
}

// redirect makes all former addresses lead to the host.
func (h *Host) redirect() {
	for _, addr := range h.formerAddrs {
		h.w.byAddr[addr] = h
	}
}

// memberships returns all memberships that may decide, now or later: the newest committed one,
// those after it in a log, and those that follow from them when a joint membership is left or a
// joining node is promoted.
func (s *oracle) memberships() []core.Membership {
	all := []core.Membership{s.membership}
	for _, p := range s.entries.memberships {
		if p.Index > s.commit && s.mayExist(p) {
			all = append(all, s.entries.at(p).membership)
		}
	}
	for _, m := range all {
		if m.Joint() {
			all = append(all, m.Leave())
		}
	}
	for _, m := range all {
		if len(m.With(core.Joining)) > 0 {
			all = append(all, promoted(m))
		}
	}
	return all
}

// mayExist reports whether a disk holds an entry, or its leader may still write it.
func (s *oracle) mayExist(p core.Position) bool {
	for i, d := range s.disks {
		led := i < len(s.statuses) && s.statuses[i].Role == "leader" && s.statuses[i].Term == p.Term
		if led || d.entry(p.Index) != nil && d.holds(p) {
			return true
		}
	}
	return false
}

// promoted returns m with all joining learners as voters.
func promoted(m core.Membership) core.Membership {
	next := m
	next.Members = slices.Clone(m.Members)
	for i := range next.Members {
		if next.Members[i].Role&core.Joining != 0 {
			next.Members[i].Role, next.Members[i].Disk = core.Voter, 1 // some disk
		}
	}
	return next
}

// votesOfDisks reports whether votes belong to disks in every membership that may decide.
func (w *World) votesOfDisks() bool {
	return !slices.ContainsFunc(w.memberships(), func(m core.Membership) bool { return !m.Placed })
}

// isQuorum reports whether the hosts for which has is true are a quorum of every membership. A
// voter without a disk does not count if votes belong to disks.
func isQuorum(rules []core.Membership, has func(id core.NodeID) bool) bool {
	return !slices.ContainsFunc(rules, func(m core.Membership) bool {
		return quorum.FromMembership(m).Votes(func(id core.NodeID) (bool, bool) {
			member, _ := m.Find(id)
			return has(id) && (!m.Placed || member.Disk != 0), true
		}) != quorum.Won
	})
}

// memberships returns the memberships that may decide. Without an oracle there are no changes.
func (w *World) memberships() []core.Membership {
	if w.oracle == nil {
		return []core.Membership{w.Options.initialMembers()}
	}
	return w.oracle.memberships()
}

// membersOf returns those of the hosts that are members now.
func (w *World) membersOf(hosts []*Host) []*Host {
	if w.oracle == nil {
		return hosts
	}
	now := w.oracle.membership
	return slices.DeleteFunc(slices.Clone(hosts), func(h *Host) bool {
		_, member := now.Find(h.ID)
		return !member
	})
}

// newDisk returns an empty disk.
func (w *World) newDisk() *vfs.Memory { return vfs.NewMemory(w.disk.Uint64()) }
