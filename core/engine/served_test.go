package engine

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// gated returns the configuration of a node of this release.
func gated(id core.NodeID) Config {
	c := atLevel(id, core.ServedLevel)
	c.ServedLevel, c.Readiness = core.ServedLevel, true
	return c
}

// oldReleases has the configuration of a node, for the releases whose memberships differ.
var oldReleases = map[string]func(core.NodeID) Config{
	"0.1": func(core.NodeID) Config { return Config{} },
	"0.2": func(id core.NodeID) Config { return atLevel(id, 0) },
	"0.8": func(id core.NodeID) Config { return atLevel(id, core.FeatureLevel8) },
}

// withOldData runs a test on three nodes of each old release, which have committed a command.
func withOldData(t *testing.T, test func(*testing.T, *pool)) {
	for name, config := range oldReleases {
		t.Run(name, func(t *testing.T) {
			p := &pool{t: t, cut: map[core.NodeID]bool{}, paused: map[core.NodeID]bool{}}
			for id := core.NodeID(1); id <= 3; id++ {
				p.start(config(id), id, members(1, 2, 3))
			}
			if r := p.do(p.lead(), command(1, 1)); r.Err != nil {
				t.Fatal(r.Err)
			}
			test(t, p)
		})
	}
}

func (d *desk) id() core.NodeID          { return d.engine.config.Node }
func (d *desk) status() core.GroupStatus { return d.engine.Status()[0] }
func (d *desk) upgrade()                 { d.restart(gated(d.id()), false) }

// after returns the desk of the next node, of three.
func (p *pool) after(d *desk) *desk { return p.desk(d.id()%3 + 1) }

func (p *pool) raise(d *desk) string {
	return said(p.do(d, asking(p.t, core.Change{Level: core.ServedLevel})))
}

func TestOldDataTakesCommandsOnlyAfterTheRaise(t *testing.T) {
	withOldData(t, func(t *testing.T, p *pool) {
		for _, d := range p.desks {
			d.upgrade()
		}
		leader := p.lead()
		follower, last := p.after(leader), leader.status().LastIndex
		for _, kind := range []core.RequestKind{
			core.RequestCommand, core.RequestSession, core.RequestStamped, core.RequestProbe,
		} {
			q := core.Request{Kind: kind, Data: []byte{1}}
			atLeader, atFollower := p.do(leader, q).Err, p.do(follower, q).Err
			if !errors.Is(atLeader, core.ErrBusy) || !errors.Is(atFollower, core.ErrNotLeader) {
				t.Errorf("kind %d: got %v at the leader, and %v at a follower", kind, atLeader, atFollower)
			}
		}
		query := p.do(follower, core.Request{Kind: core.RequestQuery})
		if s := leader.status(); query.Err != nil || s.LastIndex != last ||
			s.UnreadyCause != core.UnreadyOldLevel {
			t.Errorf("got %v for a query, and the status %+v", query.Err, s)
		}
		if got := p.raise(follower); got != "ok" {
			t.Fatalf("raise: %s", got)
		}
		p.sleep(20)
		for _, d := range p.desks {
			before := leader.status().CommitIndex
			d.ask(notes{}, command(1, 1))
			p.until("commit", func() bool { return leader.status().CommitIndex > before })
			if got := d.status().Unready; got != "" {
				t.Errorf("node %d: %s", d.id(), got)
			}
		}
	})
}

func TestRaiseDoesNotWaitForASilentMember(t *testing.T) {
	withOldData(t, func(t *testing.T, p *pool) {
		p.cut[3] = true
		p.desk(3).restart(p.desk(3).engine.config, false) // it no longer leads
		p.desk(1).upgrade()
		p.desk(2).upgrade()
		leader := p.lead()
		p.sleep(200)
		if got := p.raise(leader); got != "ok" || p.do(leader, command(1, 1)).Err != nil {
			t.Fatalf("raise: %s", got)
		}

		before := p.desk(3).status().LastIndex
		p.cut[3] = false
		p.sleep(500)
		if s := leader.status(); p.desk(3).status().LastIndex != before || !leader.leads() ||
			s.Unready != "" {
			t.Errorf("the old node has got entries, or has stopped the leader: %+v", s)
		}

		p.desk(3).upgrade()
		p.until("vote of node 3", func() bool {
			m := leader.status().Members[2]
			return m.Place == "" && m.Match == leader.status().LastIndex
		})
		p.cut[3-leader.id()] = true
		if r := p.do(leader, command(1, 1)); r.Err != nil {
			t.Errorf("with the vote of the returned node: %v", r.Err)
		}
	})
}

func TestNodeBesideAnOldMemberLeavesTheLeadToIt(t *testing.T) {
	withOldData(t, func(t *testing.T, p *pool) {
		leader := p.leader()
		first, second := p.after(leader), p.after(p.after(leader))
		term := leader.status().Term
		for _, d := range []*desk{first, second} {
			d.upgrade()
			p.sleep(500)
			s := d.status()
			if s.UnreadyCause != core.UnreadyOldMember || !strings.Contains(s.Unready, "before 0.9") {
				t.Errorf("node %d: got %s: %s", d.id(), s.UnreadyCause, s.Unready)
			}
			if r := p.do(leader, command(1, 1)); r.Err != nil || leader.status().Term != term {
				t.Errorf("the old leader is disturbed: %v, %+v", r.Err, leader.status())
			}
		}

		leader.restart(leader.engine.config, false)
		for tick := range 2000 {
			p.cut[leader.id()] = tick < 1000 // the restart takes long
			p.step()
			if first.leads() || second.leads() {
				t.Fatal("a new node leads")
			}
		}
		if r := p.do(leader, command(1, 1)); r.Err != nil {
			t.Errorf("the old node is not elected again: %v", r.Err)
		}

		leader.upgrade()
		p.sleep(500)
		if got := p.raise(p.lead()); got != "ok" {
			t.Errorf("raise without an old member: %s", got)
		}
	})
}

func TestLeaderYieldsToAnOldMemberThatReturnsBeforeTheRaise(t *testing.T) {
	withOldData(t, func(t *testing.T, p *pool) {
		old := p.after(p.leader())
		p.cut[old.id()] = true
		p.after(old).upgrade()
		p.after(p.after(old)).upgrade()
		p.lead()
		p.cut[old.id()] = false // it lacks the newest entry
		p.until("old leader", old.leads)
		if r := p.do(old, command(1, 1)); r.Err != nil {
			t.Error(r.Err)
		}
	})
}

// A leader of an earlier release may still be elected, and replace the entry of the raise.
func TestFollowerForwardsOnlyAfterTheRaiseIsCommitted(t *testing.T) {
	old := members(1, 2, 3).Place(func(m core.Member) core.DiskID { return core.DiskID(m.ID) })
	raised, err := old.AtLevel(core.ServedLevel).AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	c, at := gated(1), core.Position{Term: 1, Index: 1}
	c.Node = 1
	d, n := newDeskOf(t, c, old), notes{}
	for commit, m := range []core.Message{
		{Entries: []core.Entry{{Position: at, Kind: core.EntryMembership, Data: raised}}},
		{Log: at, Commit: 1},
	} {
		m.Kind, m.Group, m.From, m.To, m.Term = core.MsgAppend, core.DefaultGroup, 2, 1, 1
		d.in.Messages = append(d.in.Messages, m)
		d.step()
		d.ask(n, command(1, 1))
		d.step()
		if got := len(d.take(core.MsgForward)); got != commit {
			t.Errorf("at commit index %d: got %d forwarded commands", commit, got)
		}
	}
}

// Nodes of the previous release serve such a machine meanwhile.
func TestNamedMachineIsLedOnlyAfterTheRaise(t *testing.T) {
	p := poolAt(t, core.FeatureLevel8)
	p.lead()
	for _, d := range p.desks {
		d.upgrade()
	}
	d := p.desk(1)
	d.openReplica(2, 5, 1)
	leader := p.lead()
	d.openReplica(3, 6, 1)
	p.sleep(500)
	if p.leaderOf(2) != nil || p.leaderOf(3) != nil {
		t.Errorf("got %+v, want no leader of a named machine", d.engine.Status())
	}
	if got := p.raise(leader); got != "ok" {
		t.Fatalf("raise: %s", got)
	}
	p.until("leaders", func() bool { return p.leaderOf(2) != nil && p.leaderOf(3) != nil })
}

func TestOldMemberThatHasStoppedIsGivenUpAfterARestart(t *testing.T) {
	withOldData(t, func(t *testing.T, p *pool) {
		old := p.leader()
		first, second := p.after(old), p.after(p.after(old))
		first.upgrade()
		second.upgrade()
		p.sleep(200)
		p.cut[old.id()] = true
		old.restart(old.engine.config, false) // it no longer leads
		first.upgrade()
		p.until("leader", first.leads)
		p.sleep(200)
		if got := p.raise(first); got != "ok" {
			t.Errorf("raise: %s", got)
		}
		p.until("ready node", func() bool { return second.status().Unready == "" })
	})
}

func TestOldMemberDoesNotHoldUpTheRaiseOfANamedMachine(t *testing.T) {
	s := raft.Status{ID: 1, Membership: members(1, 2, 3)}
	s.Membership = s.Membership.Place(func(m core.Member) core.DiskID { return core.DiskID(m.ID) })
	s.Peers = []raft.Peer{{ID: 3, Active: true, Level: core.FeatureLevel8}}
	for epoch, isRefused := range []bool{true, false} {
		s.Membership.Epoch = uint64(epoch)
		if _, err := raiseLevel(s, core.ServedLevel, core.ServedLevel); (err != nil) != isRefused {
			t.Errorf("epoch %d: got %v", epoch, err)
		}
	}
}
