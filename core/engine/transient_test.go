package engine

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func TestTransientRemovalNeedsASilentTransientLearner(t *testing.T) {
	transient := core.Member{Role: core.Learner, Transient: true}
	s := raft.Status{Peers: []raft.Peer{
		{ID: 1, Member: transient},
		{ID: 2, Member: transient, Active: true},
		{ID: 3, Member: core.Member{Role: core.Learner}},
		{ID: 4, Member: core.Member{Role: core.Voter, Transient: true}},
	}}
	for id := core.NodeID(1); id <= 5; id++ {
		steps := []core.ChangeStep{{Op: core.ChangeRemove, Node: id, Transient: true}}
		if _, err := expandReplacements(s, steps); (err == nil) != (id == 1) {
			t.Errorf("node %d: got %v", id, err)
		}
	}
}

func TestRemovalOfAFormerMemberSucceeds(t *testing.T) {
	p, leader := poolWithLearners(t)
	remove := func(ids ...core.NodeID) string {
		var steps []core.ChangeStep
		for _, id := range ids {
			steps = append(steps, step(core.ChangeRemove, id))
		}
		return said(p.do(leader, change(t, steps...)))
	}
	for _, ids := range [][]core.NodeID{{4}, {4}, {4, 5}} {
		if got := remove(ids...); got != "ok" {
			t.Errorf("remove %v: %s", ids, got)
		}
	}
	for _, id := range []core.NodeID{0, 6} {
		if got := remove(id); !strings.Contains(got, "is not a member") {
			t.Errorf("remove %d: %s", id, got)
		}
	}
	if got := leader.membership(); got != "voters=1,2,3 retired=4,5" {
		t.Errorf("got %s", got)
	}
}
