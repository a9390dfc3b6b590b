package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func TestHeldReplicaCampaignsOnlyWithALog(t *testing.T) {
	w := &spindles{}
	for i := range w.nodes {
		st := core.State{}
		st.Snapshot.Membership.Members = []core.Member{
			{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter}, {ID: 3, Role: core.Voter},
		}
		c := raft.Config{ID: core.NodeID(i + 1), Group: 1, ElectionTicks: 50, HeartbeatTicks: 10}
		var err error
		if w.nodes[i], err = raft.New(c, st, nullDisk{}); err != nil {
			t.Fatal(err)
		}
		w.nodes[i].HoldBootstrap(true)
		w.nodes[i].Campaign()
	}
	w.run(1000)
	w.want(t, 0, 0)

	w.nodes[1].HoldBootstrap(false)
	w.run(200)
	w.want(t, 2, 0)

	w.nodes[1].Bar(true, false)
	w.run(400)
	if got := w.nodes[0].Leader(); got != 1 && got != 3 {
		t.Errorf("got the leader %d, want a held replica that has a log", got)
	}
}
