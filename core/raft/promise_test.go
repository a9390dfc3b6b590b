package raft_test

import (
	"math/rand/v2"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

// promiser is a replica of three that receives random messages, and the leases that it has granted.
type promiser struct {
	*testing.T
	rand  *rand.Rand
	disk  *raftscript.Disk
	r     *raft.Raft
	quiet int // ticks since a leader was heard, or since the start
}

const promiseTicks = 5

func (p *promiser) start() {
	r, err := raft.New(raft.Config{
		ID: 1, Group: 1, ElectionTicks: promiseTicks, Leases: true, Seed: p.rand.Uint64(),
	}, p.disk.State(), p.disk)
	if err != nil {
		p.Fatal(err)
	}
	p.r, p.quiet = r, 0
}

// message returns a random message that a correct node could send: each term has one leader.
func (p *promiser) message() core.Message {
	kinds := []core.MessageKind{
		core.MsgAppend, core.MsgAppend, core.MsgAppendReply, core.MsgPreVote, core.MsgPreVoteReply,
		core.MsgVote, core.MsgVote, core.MsgVoteReply, core.MsgReadIndex, core.MsgReadIndexReply,
		core.MsgTimeoutNow,
	}
	m := core.Message{
		Kind: kinds[p.rand.IntN(len(kinds))], Group: 1, From: core.NodeID(2 + p.rand.IntN(2)), To: 1,
		Term: max(1, p.r.Term()+core.Term(p.rand.IntN(3))-p.r.Term()%2), Reject: p.rand.IntN(2) == 0,
	}
	switch m.Kind {
	case core.MsgAppend, core.MsgTimeoutNow:
		m.From, m.Reject = core.NodeID(2+m.Term%2), false
	case core.MsgPreVote, core.MsgVote:
		m.Log, m.Reject = p.disk.State().Last, false
		m.Force = m.Kind == core.MsgVote && p.rand.IntN(8) == 0
	}
	return m
}

// act performs one random step, and reports whether a leader requested the resulting vote.
func (p *promiser) act() (asked bool) {
	switch p.rand.IntN(20) {
	case 0:
		p.start()
	case 1:
		p.r.Campaign()
	case 2, 3, 4, 5, 6:
		p.r.Tick()
		p.quiet++
	default:
		m := p.message()
		before := p.r.Term()
		p.r.Step(m)
		switch {
		case m.Kind == core.MsgAppend && p.r.Term() == m.Term && p.r.Leader() == m.From:
			p.quiet = 0
		case m.Force && m.Term > before:
			p.quiet = promiseTicks // the leader before has given up its lease
		}
		return m.Force || m.Kind == core.MsgTimeoutNow
	}
	return false
}

// TestVoteWaitsForThePromise: with leases, a replica grants no vote, not even to itself, within the
// minimum election timeout of its start or of a message from a leader, whatever happens in between.
func TestVoteWaitsForThePromise(t *testing.T) {
	votes := 0
	for seed := range uint64(300) {
		p := &promiser{T: t, rand: rand.New(rand.NewPCG(seed, 1))}
		p.disk = raftscript.NewDisk(core.Membership{Members: []core.Member{
			{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter}, {ID: 3, Role: core.Voter},
		}})
		p.start()
		var out raft.Output
		for range 500 {
			before := p.r.Status()
			asked := p.act()
			now := p.r.Status()
			isKept := now.Role == raft.Follower && now.Vote == now.ID // elects nobody: see keepVote
			if now.Vote != 0 && !isKept && (now.Vote != before.Vote || now.Term != before.Term) {
				votes++
				if p.quiet < promiseTicks && !asked {
					t.Fatalf("seed %d: vote for node %d in term %d, %d ticks after a leader was heard",
						seed, now.Vote, now.Term, p.quiet)
				}
			}
			settle(t, p.r, p.disk, &out)
		}
	}
	if votes < 1000 {
		t.Errorf("only %d votes were given", votes)
	}
}
