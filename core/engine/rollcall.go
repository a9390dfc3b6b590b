package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// rollCall is a change that waits for the members to answer a new round. A membership is in force
// as soon as it is appended, and cannot be taken back, while raft.Peer.Active is up to two election
// timeouts old.
//
// During the call, the leader uses the addresses that the change would set, so the answers also
// show whether those work. The call lasts at most half an election timeout, so a wrong address
// causes no election.
type rollCall struct {
	call   Call
	change core.Change
	term   core.Term
	round  uint64
	commit core.Index // when the call began
	age    int        // in ticks
}

func (r *rollCall) tick() {
	if r != nil {
		r.age++
	}
}

// addr returns the address that the call tries for a node, or an empty one. r may be nil.
func (r *rollCall) addr(id core.NodeID) core.Addr {
	if r == nil {
		return ""
	}
	return movedTo(r.change.Steps, id)
}

// movedTo returns the address that steps give to a member, or an empty one.
func movedTo(steps []core.ChangeStep, id core.NodeID) core.Addr {
	for _, s := range slices.Backward(steps) {
		if s.Op == core.ChangeAddress && s.Node == id {
			return s.Addr
		}
	}
	return ""
}

// finishRoll decides on the change of a roll call, once all members that can be expected to answer
// have done so, or the time is up.
func (g *group) finishRoll(at moment, out *Effects) {
	r := g.roll
	if r == nil {
		return
	}
	if !g.leads() || g.raft.Term() != r.term {
		g.roll = nil
		g.refuse(&r.call, &core.NotLeaderError{Leader: g.raft.Leader()}, out)
		return
	}
	s := g.raft.Status()
	isPresent := func(p *raft.Peer) bool { // a node whose disk is full or hangs may still reply
		return g.raft.HasAnswered(p.ID, r.round) && (!p.Barred || p.Match >= r.commit)
	}
	for i := range s.Peers {
		p := &s.Peers[i]
		isExpected := p.Active || r.addr(p.ID) != ""
		p.Active = isPresent(p)
		if isExpected && !p.Active && 2*r.age < g.config.Raft.ElectionTicks {
			return
		}
	}
	g.roll = nil
	if g.mayChange(s, &r.call, out) {
		g.decideChange(s, r.change, g.logTime(at.now, at.wall), r.call, out)
	}
}
