package sim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Limits of the second phase of a run.
const (
	// patience is the time in which a healed majority must elect a leader, catch up and answer.
	patience = 2 * Minute
	// quiet is the time without faults afterwards, in which the leader must not change.
	quiet = 5 * Second
)

// healAndCheck heals a random majority and checks that it makes progress, while the other hosts
// stay faulty. Then it heals all undamaged hosts and compares them.
func (w *World) healAndCheck() error {
	w.EndFaults() // before the choice, as some faults damage a disk at their end
	w.noteDisplaced()
	chosen := w.majority()
	w.heal(chosen)
	if err := w.Until(patience, "leader that a healed majority agrees on", func() bool {
		return w.commonLeader(chosen) != nil
	}); err != nil {
		return err
	}
	acked := w.Report.Acked
	if err := w.Until(patience, "answers from a healed majority", func() bool {
		return w.Report.Acked >= acked+uint64(2*w.Options.Clients)
	}); err != nil {
		return err
	}
	w.StopClients()
	if err := w.Until(patience, "fate of every operation", w.allAnswered); err != nil {
		return err
	}
	if err := w.application.settle(chosen); err != nil {
		return err
	}
	if err := w.converge(chosen); err != nil {
		return err
	}
	if err := w.staysStable(chosen); err != nil {
		return err
	}
	all := w.membersOf(w.undamaged())
	w.heal(all)
	if err := w.application.settle(all); err != nil { // a host may have held back a command
		return err
	}
	if err := w.converge(all); err != nil {
		return err
	}
	if err := w.becomeReady(all); err != nil {
		return err
	}
	w.tell(func(o Observer) { o.Checkpoint() })
	return w.Err()
}

// undamaged returns the hosts whose disks are not damaged.
func (w *World) undamaged() []*Host {
	return slices.DeleteFunc(slices.Clone(w.Hosts), func(h *Host) bool { return h.damaged })
}

// majority draws undamaged hosts that are a quorum of every membership that may decide.
func (w *World) majority() []*Host {
	rules := w.memberships()
	sound := slices.DeleteFunc(w.undamaged(), func(h *Host) bool {
		return !slices.ContainsFunc(rules, func(m core.Membership) bool {
			_, member := m.Find(h.ID)
			return member
		})
	})
	w.schedule.Shuffle(len(sound), func(i, k int) { sound[i], sound[k] = sound[k], sound[i] })
	n := 0
	for n < len(sound) && !isQuorum(rules, func(id core.NodeID) bool {
		return slices.Contains(sound[:n], w.Host(id))
	}) {
		n++
	}
	n += w.schedule.IntN(len(sound) - n + 1)
	return sound[:n]
}

// heal ends all faults and starts the chosen hosts. The others are stopped or partly cut off, which
// a majority must tolerate.
func (w *World) heal(chosen []*Host) {
	w.EndFaults()
	w.Net.Heal()
	w.Net.Release()
	w.Net.Loss, w.Net.Repeat = 0, 0
	for _, h := range w.Hosts {
		h.DiskFault, h.paused, h.stalled = nil, 0, 0
		switch {
		case slices.Contains(chosen, h):
			h.tryStart()
		case w.schedule.IntN(2) == 0:
			h.Kill()
			h.incarnation++ // cancels a restart by the supervisor
		default:
			w.disturb(h)
		}
	}
}

// disturb cuts off a host in one direction or both.
func (w *World) disturb(h *Host) {
	way := w.schedule.IntN(3)
	for _, o := range w.Hosts {
		if way != 0 {
			w.Net.Cut(o.ID, h.ID)
		}
		if way != 1 {
			w.Net.Cut(h.ID, o.ID)
		}
	}
}

// commonLeader returns the leader that all members among the hosts follow, or nil. The leader must
// be one of them: another one may still be heard but hear nothing, and is about to step down.
func (w *World) commonLeader(hosts []*Host) *Host {
	var leader *Host
	for _, h := range w.membersOf(hosts) {
		if !h.Up() {
			return nil
		}
		s := h.Status()
		if s.Leader == 0 || int(s.Leader) > len(w.Hosts) || leader != nil && s.Leader != leader.ID {
			return nil
		}
		leader = w.Host(s.Leader)
	}
	if !slices.Contains(hosts, leader) || !leader.Up() || leader.Status().Role != "leader" {
		return nil
	}
	return leader
}

// allAnswered reports whether no operation is pending.
func (w *World) allAnswered() bool {
	return !slices.ContainsFunc(w.Clients, (*Client).Busy)
}

// converge waits until the hosts have applied the same entries.
func (w *World) converge(hosts []*Host) error {
	return w.Until(patience, "equal states", func() bool {
		first := w.commonLeader(hosts)
		if first == nil {
			return false
		}
		want, hosts := first.Status(), w.membersOf(hosts)
		if want.AppliedIndex != want.LastIndex { // a follower may apply before its leader
			return false
		}
		for _, h := range hosts {
			s := h.Status()
			if s.Quarantined != nil || s.CommitIndex != want.LastIndex ||
				s.AppliedIndex != want.LastIndex || s.LastIndex != want.LastIndex {
				return false
			}
			if h.Machine.Digest() != first.Machine.Digest() {
				w.Fail("equal digests", "hosts %d and %d at index %d: got %x, want %x",
					h.ID, first.ID, s.AppliedIndex, h.Machine.Digest(), first.Machine.Digest())
			}
		}
		return true
	})
}

// becomeReady waits until the members among the hosts report that they are ready, and until the
// membership has their current client addresses, if its feature level allows that.
func (w *World) becomeReady(hosts []*Host) error {
	if err := w.Until(patience, "readiness of every healed member", func() bool {
		return !slices.ContainsFunc(w.membersOf(hosts), func(h *Host) bool {
			return !h.Up() || h.Status().Leader == 0 || h.Status().Unready != ""
		})
	}); err != nil {
		return err
	}
	return w.Until(patience, "address for clients of every healed member", func() bool {
		now := w.oracle.membership
		return now.Level < core.LevelClientAddrs || !slices.ContainsFunc(hosts, func(h *Host) bool {
			m, isMember := now.Find(h.ID)
			return isMember && m.API != h.api()
		})
	})
}

// staysStable checks that leader and term do not change without faults.
func (w *World) staysStable(hosts []*Host) error {
	leader := w.commonLeader(hosts)
	term, didYield := leader.Status().Term, leader.yields
	if err := w.Run(quiet); err != nil {
		return err
	}
	now := w.commonLeader(hosts)
	var id core.NodeID
	if now != nil {
		id = now.ID
	}
	// The manual: a leader "hands over by itself if most commits of 10 s wait 100 ms for its disk".
	// That period may have begun before the faults ended.
	if now != nil && now != leader && !didYield && leader.yields {
		return w.staysStable(hosts)
	}
	if now != leader || now.Status().Term != term {
		w.Fail("calm", "host %d led in term %d; after %.0f s without a fault host %d leads: %+v",
			leader.ID, term, seconds(quiet), id, leader.Status())
	}
	return w.Err()
}
