package engine

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestOnlyVoterWaitsForTheOtherNodes starts node 1 with the only replica of group 2.
func TestOnlyVoterWaitsForTheOtherNodes(t *testing.T) {
	const waitTicks = 400
	for _, c := range []struct {
		name        string
		nodes       []core.NodeID
		silent      []core.NodeID
		least, most int // ticks until it answers
	}{
		{"single node", []core.NodeID{1}, nil, 0, 1},
		{"all answer", []core.NodeID{1, 2, 3}, nil, 50, waitTicks - 1},
		{"one is silent", []core.NodeID{1, 2, 3}, []core.NodeID{3}, waitTicks, waitTicks + 2},
		{"no majority", []core.NodeID{1, 2, 3}, []core.NodeID{2, 3}, waitTicks, waitTicks + 2},
	} {
		config := placedConfig
		config.Readiness, config.PeerWait = true, waitTicks*10e6
		p, n := newPool(t, config, c.nodes...), notes{}
		d := p.desk(1)
		d.openReplica(2, 5, 1)
		for _, id := range c.nodes[1:] {
			p.cut[id] = slices.Contains(c.silent, id)
			if !p.cut[id] {
				d.in.Messages = append(d.in.Messages, core.Message{From: id, To: 1}) // a greeting
			}
		}
		ticks := 0
		for ; ticks <= c.most; ticks++ {
			d.ask(n, to(2, core.Request{Kind: core.RequestQuery, Level: core.Stale, Token: 1}))
			p.step()
			if !errors.As(n[1].Err, new(*core.NotLeaderError)) {
				break
			}
			if p.leaderOf(2) != nil {
				t.Fatalf("%s: it leads while it waits", c.name)
			}
		}
		if n[1].Err != nil || ticks < c.least || !slices.Equal(d.out.Unheard, c.silent) {
			t.Errorf("%s: got %v after %d ticks, without %v", c.name, n[1].Err, ticks, d.out.Unheard)
		}
		p.until("leader", func() bool { return p.leaderOf(2) != nil })
	}
}
