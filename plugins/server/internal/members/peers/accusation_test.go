package peers

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

func threeVoters(leader core.NodeID) core.GroupStatus {
	return core.GroupStatus{Leader: leader, Members: []core.MemberStatus{
		{ID: 1, Role: "voter"}, {ID: 2, Role: "voter"}, {ID: 3, Role: "voter"},
	}}
}

// TestAccuserStopsOnlyANodeThatMayHaveLostData: node 2 was heard in run 5, and knows run 4 of this
// node, which never had it.
func TestAccuserStopsOnlyANodeThatMayHaveLostData(t *testing.T) {
	type id = core.PeerIdentity
	accuser := id{Disk: 9, Run: 8, Before: 6, HeardDisk: 1, HeardRun: 4}
	older, lost := accuser, accuser
	older.Before, lost.HeardRun = 4, records.LostRun
	alone, behind := threeVoters(1), threeVoters(3)
	alone.Members, behind.Unready = alone.Members[:1], "the node is catching up"
	for _, c := range []struct {
		name      string
		is, there id
		was, now  core.GroupStatus
		isHeld    bool
		ends      bool
	}{
		{name: "just started", is: accuser, there: accuser, ends: true},
		{name: "beside the member", is: accuser, there: id{Disk: 9, Run: 5}},
		{name: "not at its address", is: accuser, isHeld: true},
		{name: "itself older", is: older, there: older},
		{name: "has served", is: accuser, there: accuser, was: threeVoters(3)},
		{name: "has served alone", is: accuser, there: accuser, was: alone, ends: true},
		{name: "has not caught up", is: accuser, there: accuser, was: behind, ends: true},
		{name: "lost entries", is: lost, there: lost, was: threeVoters(3), ends: true},
		{name: "lost entries, but led", is: lost, there: lost, was: threeVoters(3), now: threeVoters(3)},
	} {
		v, ended := verifierForTest(t, fsForTest(t))
		if err := v.VerifyPeer(2, id{Disk: 9, Run: 5, Before: 4}, nil); err != nil {
			t.Fatal(err)
		}
		v.Standing.Observe(c.was)
		v.Group = func() core.GroupStatus { return threeVoters(c.now.Leader) }
		err := v.VerifyPeer(2, c.is, func(core.Addr) (id, error) {
			if c.there == (id{}) {
				return id{}, syscall.ECONNREFUSED
			}
			return c.there, nil
		})
		if err == nil || (*ended != nil) != c.ends || v.Standing.isHeld() != c.isHeld ||
			v.Records.Heard()[2].Run != 5 {
			t.Errorf("%s: got %v, ended by %v, held: %v", c.name, err, *ended, v.Standing.isHeld())
		}
		if c.ends && !strings.Contains((*ended).Error(), "tidelock recover DIR…") {
			t.Errorf("%s: got %v", c.name, *ended)
		}
	}
}

func TestMajorityOfAccusersStopsACopy(t *testing.T) {
	v, ended := verifierForTest(t, fsForTest(t))
	for _, peer := range []core.NodeID{2, 3} {
		if err := v.VerifyPeer(peer, core.PeerIdentity{Disk: 9, Run: 5}, nil); err != nil {
			t.Fatal(err)
		}
		v.Refused(peer, core.PeerIdentity{Disk: 9, Run: 4, Before: 2, HeardDisk: 1, HeardRun: 4},
			core.ErrSetBack)
		if errors.Is(*ended, core.ErrCorrupt) != (peer == 3) {
			t.Errorf("after node %d: ended by %v", peer, *ended)
		}
	}
}

func TestNodeThatServesIsNotEndedForACopyOfItself(t *testing.T) {
	v, ended := verifierForTest(t, fsForTest(t))
	v.Group = func() core.GroupStatus { return threeVoters(3) }
	v.Standing.Observe(v.Group())
	v.Refused(2, core.PeerIdentity{}, core.ErrRunsTwice)
	if *ended != nil {
		t.Errorf("ended by %v", *ended)
	}
}

// counter is an inbox that counts messages.
type counter struct {
	core.Inbox
	n int
}

func (c *counter) Deliver(msgs []core.Message) int {
	c.n += len(msgs)
	return len(msgs)
}

func TestHeldNodeTakesNoMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := verifierForTest(t, fsForTest(t))
		next := new(counter)
		inbox := NewWitness(WitnessConfig{Records: v.Records, Standing: v.Standing}).Inbox(next)
		_ = v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 8, HeardDisk: 1, HeardRun: 4},
			func(core.Addr) (core.PeerIdentity, error) { return core.PeerIdentity{}, syscall.ETIMEDOUT })
		for want := range 2 {
			inbox.Deliver([]core.Message{{Kind: core.MsgVote, From: 3, Term: 2}})
			if next.n != want {
				t.Errorf("got %d messages, want %d", next.n, want)
			}
			<-time.After(holdTime + 1)
		}
	})
}
