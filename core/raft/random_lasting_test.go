package raft_test

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// This file checks progress while faults stay. If a quorum can reach each other and can sync, and
// one of its voters may lead, then a leader is elected and commits a new entry within
//
//	lastingTimeouts election timeouts + (entries in the longest log) × (slowest round trip + sync).
const (
	lastingTimeouts = 400 // votes may be split many times, with up to 32 timeouts in between
	// The limits of the faults, in election timeouts.
	longestSync  = 3
	longestDelay = 1 // of a message, in one direction
)

// lasting is a world with faults that do not end. Its time passes in ticks of all nodes.
type lasting struct {
	*world
	now      int
	timeout  int // Config.ElectionTicks
	isCutOff map[core.NodeID]bool
	disks    map[core.NodeID]*slowDisk
	links    []*slowLink
}

// slowDisk syncs all pending writes together, one sync after the other.
type slowDisk struct {
	ticks  int // that a sync takes
	writes int // in the sync that is in progress
	end    int // of that sync
}

// slowLink delivers messages in order.
type slowLink struct {
	from, to core.NodeID
	ticks    int   // that a message takes
	due      []int // the arrival of each message in transit
}

// outlast draws faults that stay, and checks that the cluster makes progress in spite of them.
func (w *world) outlast() error {
	if err := w.revive(); err != nil {
		return err
	}
	l := &lasting{
		world: w, timeout: cmp.Or(w.config.ElectionTicks, 10),
		isCutOff: map[core.NodeID]bool{}, disks: map[core.NodeID]*slowDisk{},
	}
	l.cutOffMinority()
	if err := l.barVoters(); err != nil {
		return err
	}
	bound := lastingTimeouts * l.timeout
	if slowest := l.slowDown(); len(w.nodes) > 1 {
		longest := slices.MaxFunc(w.nodes, func(a, b *raftscript.Node) int {
			return cmp.Compare(a.Raft.LastIndex(), b.Raft.LastIndex())
		})
		bound += int(longest.Raft.LastIndex()) * (slowest + 1)
	}
	return l.commitWithin(bound)
}

// memberships returns the memberships that may still decide.
func (l *lasting) memberships() (all []core.Membership) {
	for _, n := range l.nodes {
		all = append(all, n.Memberships()...)
	}
	return all
}

// votes reports whether a node is reachable, and gives a vote that counts in a membership.
func (l *lasting) votes(m core.Membership, id core.NodeID) bool {
	member, _ := m.Find(id)
	n := l.Node(id)
	hasItsDisk := !m.Placed || member.Disk == n.Disk()
	return hasItsDisk && !l.isCutOff[id] && !n.Raft.HasAmnesia()
}

// hasQuorum reports whether the reachable nodes are a quorum of every membership. A joining learner
// must be reachable too, because the leader may have begun to promote it.
func (l *lasting) hasQuorum() bool {
	return !slices.ContainsFunc(l.memberships(), func(m core.Membership) bool {
		votes := func(id core.NodeID) (bool, bool) { return l.votes(m, id), true }
		isCutOff := func(id core.NodeID) bool { return l.isCutOff[id] }
		return quorum.FromMembership(m).Votes(votes) != quorum.Won ||
			slices.ContainsFunc(m.With(core.Joining), isCutOff)
	})
}

// cutOffMinority cuts off nodes in one or both directions, preferably leaders.
func (l *lasting) cutOffMinority() {
	for _, i := range l.rand.Perm(len(l.nodes)) {
		n := l.nodes[i]
		l.isCutOff[n.ID] = l.chance(0.3) || n.Raft.Role() == raft.Leader && l.chance(0.7)
		// The disks that elect the first leader become the only ones that vote, so each is needed.
		mayBeFounder := n.Disk() != 0 && n.Empty() && n.Raft.Status().Vote != 0
		if !l.isCutOff[n.ID] || mayBeFounder || !l.hasQuorum() {
			delete(l.isCutOff, n.ID)
			continue
		}
		way := []string{"in", "out", "both"}[l.rand.IntN(3)]
		l.print("%d: cut off: %s", n.ID, way)
		for _, other := range l.nodes {
			if way != "out" {
				l.Cut(other.ID, n.ID, true)
			}
			if way != "in" {
				l.Cut(n.ID, other.ID, true)
			}
		}
	}
}

// barVoters bars nodes, except one that is a voter in every membership.
func (l *lasting) barVoters() error {
	memberships, spared := l.memberships(), l.node()
	if !l.hasQuorum() || slices.ContainsFunc(memberships, func(m core.Membership) bool {
		return !slices.Contains(m.With(core.Voter), spared.ID) || !l.votes(m, spared.ID)
	}) {
		return nil
	}
	for _, n := range l.nodes {
		if n == spared || l.chance(0.4) {
			continue
		}
		halts := l.chance(0.5) // as a braked or quarantined replica does
		l.print("%d: barred, halted: %v", n.ID, halts)
		if err := l.Step(n, func(r *raft.Raft) { r.Bar(true, halts) }); err != nil {
			return err
		}
	}
	return nil
}

// slowDown draws the speeds of disks and links. It returns the most ticks that an Append, its sync
// and its reply can take.
func (l *lasting) slowDown() int {
	draw := func(most int) int { return l.rand.IntN(most + 1) }
	sync, delay := draw(1)*draw(longestSync*l.timeout), draw(1)*draw(longestDelay*l.timeout)
	areEqual := l.chance(0.5)
	upTo := func(most int) int {
		if areEqual {
			return most
		}
		return draw(most)
	}
	l.print("syncs take up to %d ticks, messages up to %d; equal: %v", sync, delay, areEqual)
	for _, n := range l.nodes {
		n.Auto(false, true)
		l.disks[n.ID] = &slowDisk{ticks: upTo(sync)}
		for _, to := range l.nodes {
			if to != n {
				l.links = append(l.links, &slowLink{from: n.ID, to: to.ID, ticks: upTo(delay)})
			}
		}
	}
	return 2*delay + 2*sync // the sync may wait for another
}

// commitWithin proposes a command on each reachable leader, until one is committed.
func (l *lasting) commitWithin(ticks int) error {
	var goal core.Position // of the newest proposal
	for ; l.now < ticks; l.now++ {
		for _, n := range l.nodes {
			if err := l.Step(n, (*raft.Raft).Tick); err != nil {
				return err
			}
			r := n.Raft
			if r.Role() != raft.Leader || l.isCutOff[n.ID] {
				continue
			}
			if goal.Term == r.Term() && r.Commit() >= goal.Index {
				return nil
			}
			if last := r.LastIndex(); goal.Term < r.Term() {
				if err := l.Propose(n, core.EntryCommand, []byte("meanwhile")); err != nil {
					return err
				}
				if r.LastIndex() > last { // it was not refused
					goal = core.Position{Term: r.Term(), Index: last + 1}
				}
			}
		}
		if err := l.finishDue(); err != nil {
			return err
		}
	}
	for _, n := range l.nodes {
		l.Show(n)
	}
	return fmt.Errorf("no progress in %d ticks while faults stay", ticks)
}

// finishDue completes the syncs and delivers the messages whose time has come.
func (l *lasting) finishDue() error {
	for isBusy := true; isBusy; {
		isBusy = false
		for _, n := range l.nodes {
			d := l.disks[n.ID]
			if d.writes == 0 {
				d.writes, d.end = n.Writes(), l.now+d.ticks
			}
			for ; d.writes > 0 && d.end <= l.now; d.writes-- {
				isBusy = true
				if _, err := l.Wrote(n); err != nil {
					return err
				}
			}
		}
		for _, k := range l.links {
			for len(k.due) < l.Link(k.from, k.to) {
				k.due = append(k.due, l.now+k.ticks)
			}
			for ; len(k.due) > 0 && k.due[0] <= l.now; k.due = k.due[1:] {
				isBusy = true
				if err := l.Deliver(k.from, k.to, 0); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
