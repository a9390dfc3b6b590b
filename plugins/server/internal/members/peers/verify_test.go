package peers

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal" // the machine lua
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// fsForTest returns a disk with the directory d of node 1, in its third run.
func fsForTest(t *testing.T) vfs.FS {
	t.Helper()
	fsys, owner := vfs.NewMemory(1), nodedir.NewIdentity(1, "tidelock", "wal")
	owner.Disk, owner.History.ID = 1, 7
	err := errors.Join(fsys.MkdirAll("d"), owner.Write(fsys, "d"),
		nodedir.Runs{Format: 1, Last: 3, Before: 2}.Write(fsys, "d"))
	if err != nil {
		t.Fatal(err)
	}
	return fsys
}

// errJoin stands for a *JoinError.
var errJoin = errors.New("cannot join")

// verifierForTest is one of node 1, which was to join node 2. What ends the node is left in ended.
func verifierForTest(t *testing.T, fsys vfs.FS) (v *verifier, ended *error) {
	t.Helper()
	r, err := records.Open(records.Config{
		FS: fsys, Dir: "d", Node: 1, Cluster: "tidelock", Store: "wal", Machine: "ticks",
	})
	if err != nil {
		t.Fatal(err)
	}
	ended = new(error)
	return &verifier{VerifierConfig{
		Records: r, Dir: "d", Machine: "ticks", Join: []core.NodeID{2},
		Group: func() core.GroupStatus { return threeVoters(0) }, Standing: new(Standing),
		Log: slog.New(slog.DiscardHandler),
		End: func(reason error) {
			*ended = reason
			if errors.As(reason, new(*JoinError)) {
				*ended = fmt.Errorf("%w: %w", errJoin, reason)
			}
		},
		Addr: func(id core.NodeID) core.Addr { return core.Addr(fmt.Sprint("at:", id)) },
	}}, ended
}

// TestPeersAreVerified by what they say of themselves after node 2 was heard in its run 5.
func TestPeersAreVerified(t *testing.T) {
	type id = core.PeerIdentity
	for _, c := range []struct {
		name  string
		is    id
		there id // who answers at the address of node 2; zero: nobody
		want  error
		ended error // of this node; nil: it continues
	}{
		{name: "earlier version"},
		{name: "same run", is: id{Disk: 9, Run: 5, Before: 4}},
		{name: "next run", is: id{Disk: 9, Run: 8, Before: 5, History: 7}, there: id{Disk: 9, Run: 8}},
		{name: "next run but one", is: id{Disk: 9, Run: 8, Before: 6}, there: id{Disk: 9, Run: 8}},
		{name: "new disk", is: id{Disk: 10, Run: 1}, there: id{Disk: 10, Run: 1}},
		{name: "set back", is: id{Disk: 9, Run: 8, Before: 4}, want: core.ErrSetBack},
		{name: "set back to its first run", is: id{Disk: 9, Run: 8}, want: core.ErrSetBack},
		{name: "copy", is: id{Disk: 9, Run: 8, Before: 5}, there: id{Disk: 9, Run: 5},
			want: core.ErrRunsTwice},
		{name: "another disk beside it", is: id{Disk: 10, Run: 1}, there: id{Disk: 9, Run: 5},
			want: core.ErrRunsTwice},
		{name: "another cluster", is: id{Disk: 9, Run: 5, History: 8}, want: core.ErrOtherHistory},
		{name: "restored from this one", is: id{Disk: 10, Run: 1, After: 7},
			want: core.ErrOtherHistory},
		{name: "knows this run", is: id{Disk: 9, Run: 5, HeardDisk: 1, HeardRun: 3}},
		{name: "knows the run before", is: id{Disk: 9, Run: 5, HeardDisk: 1, HeardRun: 2}},
		{name: "knows another disk", is: id{Disk: 9, Run: 5, HeardDisk: 2, HeardRun: 9}},
		{name: "knows a forgotten run", is: id{Disk: 9, Run: 5, HeardDisk: 1, HeardRun: 4},
			there: id{Disk: 9, Run: 5}, want: core.ErrCorrupt, ended: core.ErrCorrupt},
	} {
		v, ended := verifierForTest(t, fsForTest(t))
		if err := v.VerifyPeer(2, id{Disk: 9, Run: 5, Before: 4}, nil); err != nil {
			t.Fatal(err)
		}
		err := v.VerifyPeer(2, c.is, func(at core.Addr) (id, error) {
			if c.there == (id{}) || at != "at:2" {
				return id{}, syscall.ECONNREFUSED
			}
			return c.there, nil
		})
		if !errors.Is(err, c.want) || !errors.Is(*ended, c.ended) {
			t.Errorf("%s: got %v and ended by %v, want %v and %v", c.name, err, *ended, c.want, c.ended)
		}
		if told := v.Identity(2); told.HeardDisk == 9 && told.HeardRun != 5 {
			t.Errorf("%s: before a report, the peer is told of run %d", c.name, told.HeardRun)
		}
		v.Records.HearProgress(2, incarnationOf(c.is))
		heard := v.Identity(2)
		if now := err == nil && c.is.Disk != 0; now != (heard.HeardRun == c.is.Run) && c.is.Run != 5 {
			t.Errorf("%s: run %d is the newest heard", c.name, heard.HeardRun)
		}
	}
}

// TestRunOfAPeerIsDurableBeforeItIsHeard, but for want of room, which must shut nobody out.
func TestRunOfAPeerIsDurableBeforeItIsHeard(t *testing.T) {
	for _, c := range []struct {
		fault error
		heard bool
	}{{nil, true}, {errors.New("broken"), false}, {syscall.ENOSPC, true}, {syscall.EDQUOT, true}} {
		memory := fsForTest(t)
		v, _ := verifierForTest(t, vfs.NewFaulty(memory, func(o vfs.Op) error {
			if o.Kind == vfs.OpCreate {
				return c.fault
			}
			return nil
		}))
		err := v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 5}, nil)
		if (err == nil) != c.heard {
			t.Errorf("%v: got %v", c.fault, err)
		}
		found, err := nodedir.ReadRuns(memory, "d")
		durable := found.Heard[2] == nodedir.PeerRun{Disk: 9, Run: 5}
		if err != nil || durable != (c.fault == nil) {
			t.Errorf("%v: got %+v, %v", c.fault, found, err)
		}
	}
}

// TestRefusalEndsTheNode only if it is the one that must not go on.
func TestRefusalEndsTheNode(t *testing.T) {
	for _, c := range []struct {
		by     core.NodeID
		is     core.PeerIdentity
		reason error
		want   error
		text   string
	}{
		{2, core.PeerIdentity{History: 8}, core.ErrOtherHistory, errJoin, "data of another cluster"},
		{3, core.PeerIdentity{History: 8}, core.ErrOtherHistory, nil, ""},
		{3, core.PeerIdentity{HeardDisk: 1, HeardRun: 9}, core.ErrSetBack, core.ErrCorrupt, "rejoin d"},
		{3, core.PeerIdentity{}, core.ErrSetBack, nil, ""},
		{3, core.PeerIdentity{}, core.ErrRunsTwice, core.ErrCorrupt, "another process runs as this node"},
		{3, core.PeerIdentity{HeardDisk: 99}, core.ErrRunsTwice, core.ErrCorrupt, "has taken the id"},
	} {
		v, ended := verifierForTest(t, fsForTest(t))
		v.Refused(c.by, c.is, c.reason)
		if !errors.Is(*ended, c.want) || *ended != nil && !strings.Contains((*ended).Error(), c.text) {
			t.Errorf("%v by node %d: got %v, want %v, %s", c.reason, c.by, *ended, c.want, c.text)
		}
	}
}

func TestSurvivorKeepsItsDirectoryWhileARecoveryIsUnfinished(t *testing.T) {
	v, ended := verifierForTest(t, fsForTest(t))
	v.stranger(2, core.PeerIdentity{After: 7}, core.PeerIdentity{History: 7}, nil)
	if got := fmt.Sprint(*ended); !strings.Contains(got, "finish tidelock recover") ||
		strings.Contains(got, "move the directory") {
		t.Errorf("got %s", got)
	}
}

func TestPeerWithAnotherMachineIsRefused(t *testing.T) {
	v, ended := verifierForTest(t, fsForTest(t))
	for _, id := range []core.MachineID{0, core.MachineIDOf("ticks")} {
		if err := v.VerifyPeer(2, core.PeerIdentity{Disk: 9, Run: 5, Machine: id}, nil); err != nil {
			t.Errorf("machine %d: %v", id, err)
		}
	}
	other := core.PeerIdentity{Disk: 9, Run: 5, Machine: core.MachineIDOf("lua")}
	err := v.VerifyPeer(2, other, nil)
	if !errors.Is(err, core.ErrOtherMachine) || *ended != nil ||
		!strings.Contains(err.Error(), "this node runs machine ticks, node 2 machine lua") {
		t.Errorf("got %v, and the member ended with %v", err, *ended)
	}
	v, ended = verifierForTest(t, fsForTest(t))
	if err := v.Records.Learn(core.History{}); err != nil {
		t.Fatal(err)
	}
	v.Refused(2, other, core.ErrOtherMachine)
	if !errors.Is(*ended, errJoin) {
		t.Errorf("a node that is to join ended with %v", *ended)
	}
}
