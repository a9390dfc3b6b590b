package peers

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

func TestCopyFromARunIsRefusedUntilTheNewestReturns(t *testing.T) {
	fsys := fsForTest(t)
	v, _ := verifierForTest(t, fsys)
	if err := v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 5, Before: 4}, nil); err != nil {
		t.Fatal(err)
	}
	v.Records.HearProgress(2, nodedir.PeerRun{Disk: 9, Run: 5, Reached: 9})
	v.Records.HearProgress(2, nodedir.PeerRun{Disk: 9, Run: 5, Reached: 7})  // delayed
	v.Records.HearProgress(2, nodedir.PeerRun{Disk: 8, Run: 5, Reached: 99}) // of another disk
	err := v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 20, Before: 7}, nil)
	v, _ = verifierForTest(t, fsys) // a restart
	if got := v.Records.Heard()[2].Older; !errors.Is(err, core.ErrSetBack) || got.Node != 2 {
		t.Errorf("the copy: got %v, and the evidence %+v", err, got)
	}
	err = v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 21, Before: 9}, nil)
	if got := v.Records.Heard()[2].Older; err != nil || got.Node != 0 {
		t.Errorf("the newest: got %v, and the evidence %+v", err, got)
	}
}

func TestDiskThatHasLostEntriesIsRefusedUntilItIsReplaced(t *testing.T) {
	fsys := fsForTest(t)
	v, _ := verifierForTest(t, fsys)
	running := core.PeerIdentity{Disk: 9, Run: 5, Before: 4}
	if err := v.VerifyPeer(2, running, nil); err != nil {
		t.Fatal(err)
	}
	for _, disk := range []core.DiskID{8, 9} {
		c := core.OlderCopy{Node: 2, Disk: disk, Witness: 3, LostEntries: true}
		if isNew, err := v.Records.Accuse(c); err != nil || isNew != (disk == 9) {
			t.Errorf("disk %v: got %v, %v", disk, isNew, err)
		}
	}
	v, _ = verifierForTest(t, fsys) // a restart
	v.Records.HearProgress(2, nodedir.PeerRun{Disk: 9, Run: 5, Reached: 7})
	for _, is := range []core.PeerIdentity{running, {Disk: 9, Run: 30, Before: 20}} {
		err := v.VerifyPeer(2, is, nil)
		if !errors.Is(err, core.ErrSetBack) || v.Identity(2).HeardRun != records.LostRun {
			t.Errorf("%+v: got %v, and tells it %+v", is, err, v.Identity(2))
		}
	}
	err := v.VerifyPeer(2, core.PeerIdentity{Disk: 10, Run: 31, Before: 5}, nil)
	if got := v.Records.Heard()[2].Older; err != nil || got.Node != 0 {
		t.Errorf("after rejoin: got %v, and the evidence %+v", err, got)
	}
}
