package why

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestCommandForADamagedDirectoryCanBePasted(t *testing.T) {
	got := badDirectory(1, "-rf", core.ErrCorrupt, elsewhere{hasDefault: true}).Next
	if !strings.HasSuffix(got[0], ": tidelock rejoin ./-rf") {
		t.Errorf("got %q", got)
	}
}

func TestOnlyNodeIsToldToRestore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
	})
	if err == nil {
		err = n.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	got := badDirectory(1, dir, core.ErrCorrupt, elsewhere{hasDefault: true}).Next
	if len(got) != 3 || !strings.HasSuffix(got[2], "tidelock restore") {
		t.Errorf("got %q", got)
	}
}

func TestDirectoryWithoutItsListMayHaveMachinesWithoutALeader(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "replicas.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	e := elsewhereOf(&diagnose.View{}, []diagnose.Finding{
		{Cause: "machine_no_leader", Nodes: []core.NodeID{1, 3}, Machines: []string{"shop"}},
		{Cause: "machine_no_quorum", Nodes: []core.NodeID{4}, Machines: []string{"other"}},
	}, 2, dir)
	if !slices.Equal(e.lacks, []string{"shop"}) {
		t.Errorf("got %q, want shop", e.lacks)
	}
}

func TestNoRemovalIsAdvisedWithoutALeader(t *testing.T) {
	got := badDirectory(1, "d", core.ErrCorrupt, elsewhere{}).Next
	if strings.Contains(strings.Join(got, "\n"), "cluster remove") {
		t.Errorf("got %q", got)
	}
}

func TestNewestCopyGivesUpTheWritesOnTheOlderOne(t *testing.T) {
	e := elsewhere{isKnown: true, hasDefault: true, lacks: []string{"shop"}}
	got := badDirectory(1, "d", errOlderCopy, e).Next
	if !strings.Contains(got[0], "gives up the writes to machine shop") ||
		!strings.HasSuffix(got[1], "tidelock log replay d --on-machine NAME --to-end --save FILE") {
		t.Errorf("got %q", got)
	}
}

func TestFlippedBitDoesNotHideALostLog(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "identity.json")
	closed := n.Close()
	content, err := os.ReadFile(path)
	if err := errors.Join(closed, err); err != nil {
		t.Fatal(err)
	}
	content[30] ^= 1
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(want string) {
		t.Helper()
		id, err := examine(dir, nil)
		if err == nil {
			t.Fatal("got no damage")
		}
		if f := badDirectory(id, dir, err, elsewhere{}); !strings.Contains(f.Text, want) {
			t.Errorf("got %q, %v, want %q", f.Text, err, want)
		}
	}
	check("no data are lost")
	logs, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	for _, log := range logs {
		err = errors.Join(err, os.WriteFile(log, bytes.Repeat([]byte("x"), 8192), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	check("it refuses to start")
}

func TestOlderCopyOfAMovedMachineIsSavedFirst(t *testing.T) {
	e := elsewhere{isKnown: true, hasDefault: true, moved: []string{"shop"}}
	for _, err := range []error{errOlderCopy, errLostEntries} {
		for _, r := range badDirectory(1, "d", err, e).Remedies {
			if r.Loses == nil || !slices.Equal(r.Loses.Machines, e.moved) ||
				!slices.Equal(r.Steps[0].Command, replayToEnd("d")) {
				t.Errorf("%v: got %+v, want the loss of shop, and first its backup", err, r)
			}
		}
	}
}
