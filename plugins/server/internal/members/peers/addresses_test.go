package peers

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// answering returns the probe of an address at which a node answers; zero: none.
func answering(there core.PeerIdentity) askFunc {
	return func(core.Addr) (core.PeerIdentity, error) {
		if there.Disk == 0 {
			return there, syscall.ECONNREFUSED
		}
		return there, nil
	}
}

// memberForTest is a verifier that has heard run 5 of node 2 before its start.
func memberForTest(t *testing.T) (v *verifier, ended *error) {
	t.Helper()
	fsys := fsForTest(t)
	v, _ = verifierForTest(t, fsys)
	if err := v.VerifyPeer(2, core.PeerIdentity{History: 7, Disk: 9, Run: 5}, nil); err != nil {
		t.Fatal(err)
	}
	return verifierForTest(t, fsys)
}

func TestProcessElsewhereLeavesTheRecordOfAPeer(t *testing.T) {
	type id = core.PeerIdentity
	next := id{History: 7, Disk: 9, Run: 8, Before: 5}
	for name, c := range map[string]struct {
		is, there id
		isRefused bool
	}{
		"copy":            {is: next},
		"older copy":      {is: id{History: 7, Disk: 9, Run: 8, Before: 4}, isRefused: true},
		"empty node":      {is: id{Disk: 10, Run: 8}},
		"another history": {is: next, there: id{History: 8, Disk: 11, Run: 1}},
		"another machine": {is: next, there: id{Disk: 11, Run: 1, Machine: 1}},
		"unknown disk":    {is: next, there: id{Disk: 11, Run: 1}, isRefused: true},
	} {
		v, ended := memberForTest(t)
		before := v.Records.Heard()[2]
		err := v.VerifyPeer(2, c.is, answering(c.there))
		if (err != nil) != c.isRefused || errors.Is(err, core.ErrRunsTwice) || *ended != nil {
			t.Errorf("%s: got %v, ended by %v", name, err, *ended)
		}
		if got := v.Records.Heard()[2]; got != before {
			t.Errorf("%s: got the record %+v, want %+v", name, got, before)
		}
		original := id{History: 7, Disk: 9, Run: 20, Before: 5}
		if err := v.VerifyPeer(2, original, answering(original)); err != nil {
			t.Errorf("%s: the original: %v", name, err)
		}
	}
}

func TestNewOwnerOfAnAddressDoesNotEndAMember(t *testing.T) {
	type id = core.PeerIdentity
	stranger, successor := id{History: 8, Disk: 11}, id{History: 8, After: 7, Disk: 11}
	for name, c := range map[string]struct {
		is      id
		ask     askFunc
		hasPeer bool
		ends    bool
	}{
		"is dialled":              {is: stranger},
		"dials from elsewhere":    {is: stranger, ask: answering(id{})},
		"dials, beside a peer":    {is: stranger, ask: answering(stranger), hasPeer: true},
		"restored, beside a peer": {is: successor, hasPeer: true},
		"has added this node":     {is: stranger, ask: answering(stranger), ends: true},
		"has left this node out":  {is: successor, ends: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, ended := memberForTest(t)
			_ = v.VerifyPeer(2, c.is, c.ask)
			if c.hasPeer {
				_ = v.VerifyPeer(3, id{History: 7, Disk: 12, Run: 1}, nil)
			}
			<-time.After(holdTime)
			err := v.VerifyPeer(2, c.is, c.ask)
			if !errors.Is(err, core.ErrOtherHistory) || (*ended != nil) != c.ends {
				t.Errorf("%s: got %v, ended by %v", name, err, *ended)
			}
		})
	}
}
