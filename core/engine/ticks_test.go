package engine

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestIdleGroupsAreVisitedOnceAHeartbeat: their leaders send all heartbeats in the same tick, also
// for groups that were opened at different times, and stay leaders.
func TestIdleGroupsAreVisitedOnceAHeartbeat(t *testing.T) {
	const last = 9
	p := newPool(t, placedConfig, 1, 2, 3)
	for id := core.GroupID(2); id <= last; id++ {
		p.sleep(3)
		for i, d := range p.desks {
			d.openReplica(id, core.DiskID(i+1), 1, 2, 3)
		}
	}
	p.sleep(500)
	visits, terms := 0, p.desks[0].engine.Status()
	for range 200 {
		p.step()
		for _, d := range p.desks {
			for _, g := range d.engine.groups[1:] {
				if g.ticks == d.engine.ticks {
					visits++
				}
			}
			for _, m := range d.in.Messages {
				if m.Kind == core.MsgAppend && d.engine.ticks%10 != 0 {
					t.Fatalf("%v in tick %d", m, d.engine.ticks)
				}
			}
		}
	}
	// For each heartbeat a leader is visited to send it and for the replies, a follower once.
	if want := 20 * (last - 1) * 4; visits != want {
		t.Errorf("%d visits, want %d", visits, want)
	}
	for i, g := range p.desks[0].engine.Status() {
		if g.Term != terms[i].Term || g.Leader == 0 {
			t.Errorf("group %d: term %d after %d, leader %d", g.Group, g.Term, terms[i].Term, g.Leader)
		}
	}
}

// TestIdleFollowersCampaignInTime: the first does so in the same tick as if it had got every tick.
func TestIdleFollowersCampaignInTime(t *testing.T) {
	var campaigns [2]map[core.GroupID]int
	for run := range campaigns {
		p := newReplicas(t, placedConfig, 9)
		p.sleep(200)
		p.cut[1], p.cut[2], p.cut[3], campaigns[run] = true, true, true, map[core.GroupID]int{}
		d := p.desks[0]
		for tick := 1; tick <= 110; tick++ {
			for _, g := range d.engine.groups {
				if run == 1 {
					d.engine.touch(g)
				}
			}
			d.step()
			for _, m := range d.take(core.MsgPreVote) {
				if campaigns[run][m.Group] == 0 {
					campaigns[run][m.Group] = tick
				}
			}
		}
	}
	if !maps.Equal(campaigns[0], campaigns[1]) || len(campaigns[0]) < 3 {
		t.Errorf("campaigns by group in ticks %v, want %v", campaigns[0], campaigns[1])
	}
}

// TestIdleGroupsRecoverFromStalls: nodes pause and are cut off at random, from the start on.
// Afterwards every replica is ready, and every group commits.
func TestIdleGroupsRecoverFromStalls(t *testing.T) {
	const last = 12
	c := placedConfig
	c.Readiness = true
	for seed := range uint64(10) {
		p, random := newPool(t, c, 1, 2, 3), rand.New(rand.NewPCG(seed, 0))
		for id := core.GroupID(2); id <= last; id++ {
			for i, d := range p.desks {
				d.openReplica(id, core.DiskID(i+1), 1, 2, 3)
			}
		}
		for range 30 {
			for id := core.NodeID(1); id <= 3; id++ {
				p.paused[id], p.cut[id] = random.IntN(3) == 0, random.IntN(8) == 0
			}
			p.sleep(1 + random.IntN(1<<random.IntN(9)))
		}
		clear(p.paused)
		clear(p.cut)
		p.sleep(400)
		for _, d := range p.desks {
			for _, g := range d.engine.Status() {
				if g.Unready != "" || g.Leader == 0 {
					t.Fatalf("seed %d: got %+v", seed, g)
				}
				if r := p.do(p.leaderOf(g.Group), to(g.Group, command(1, 0))); r.Err != nil {
					t.Errorf("seed %d, group %d: %v", seed, g.Group, r.Err)
				}
			}
		}
	}
}

// TestLateTicksDoNotShortenALease: the ticks before a heartbeat do not count after it, and neither
// do those in its Step.
func TestLateTicksDoNotShortenALease(t *testing.T) {
	p := newReplicas(t, placedConfig, 2)
	p.sleep(200)
	d, leader := p.followerOf(2), p.leaderOf(2).engine.config.Node
	p.until("heartbeat", func() bool {
		return slices.ContainsFunc(d.in.Messages, func(m core.Message) bool { return m.Group == 2 })
	})
	d.now += 30 * 10e6
	d.step()
	g := d.engine.byID[2]
	for range 48 {
		d.step()
	}
	d.in.Messages = append(d.in.Messages, core.Message{
		Kind: core.MsgVote, Group: 2, From: 6 - leader - g.node, To: g.node, Term: g.raft.Term() + 1,
	})
	d.step()
	if g.raft.Leader() != leader {
		t.Error("the follower has left its leader within the election timeout")
	}
}
