package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func TestLeaseCountsOnlyRepliesThatPromiseEnough(t *testing.T) {
	for name, c := range map[string]struct {
		edit   func(*core.Message)
		counts bool
	}{
		"equal":           {func(*core.Message) {}, true},
		"longer":          {func(m *core.Message) { m.SetPromise(501) }, true},
		"shorter":         {func(m *core.Message) { m.SetPromise(499) }, false},
		"none":            {func(m *core.Message) { m.SetPromise(0) }, false},
		"rejection":       {func(m *core.Message) { m.Reject = true }, false},
		"earlier version": {func(m *core.Message) { m.Hint = core.Position{} }, true},
	} {
		x := newEmptyTrial(t, 3, 0, raft.Config{Leases: true, Promise: 500})
		x.goesOn(1, 2, 3)
		leader := x.leader()
		follower := leader%3 + 1
		x.do(leader, (*raft.Raft).Tick)
		x.hear(leader, follower)
		replies := x.take(follower, leader)
		c.edit(&replies[0])
		x.give(replies)
		if r := x.r(leader); (r.Confirmed() == r.Round()) != c.counts {
			t.Errorf("%s: round %d of %d is confirmed", name, r.Confirmed(), r.Round())
		}
	}
}
