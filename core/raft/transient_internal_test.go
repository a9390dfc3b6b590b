package raft

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestPeerStaysTransientWhenItsDiskChanges(t *testing.T) {
	r := Raft{memberships: []membershipRecord{{membership: core.Membership{Placed: true}}}}
	p := peer{id: 2, disk: 1, match: 5, isTransient: true}
	m := core.Message{Kind: core.MsgAppendReply, Reject: true}
	m.SetDisk(2)
	if !r.recordDisk(&p, &m) || p.match != 0 || !p.isTransient {
		t.Errorf("got %+v, want a transient peer without progress", p)
	}
}
