package discovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeNode(t *testing.T, path string, id core.NodeID, isRemoved bool) {
	t.Helper()
	d := directory{path, nodedir.NewIdentity(id, "tidelock", "wal")}
	d.Removed = isRemoved
	check(t, d.write(vfs.OS()))
}

func TestNodeResumesTheOneDirectoryThatWasNotRemoved(t *testing.T) {
	c := configFor(t)
	writeNode(t, c.Path, 2, true) // as --data named it before discovery
	writeNode(t, DirOf(c.Path, 5), 5, true)
	writeNode(t, DirOf(c.Path, 9), 9, false)
	writeNode(t, filepath.Join(c.Path, "node3.old"), 3, false)
	check(t, os.Mkdir(DirOf(c.Path, 4), 0o700)) // a crash came before the identity
	a := openAgent(t, c)
	seat, hasID, err := a.Resume(t.Context())
	if err != nil || !hasID || seat.ID != 9 || seat.Dir != DirOf(c.Path, 9) {
		t.Errorf("got %+v, %v, %v", seat, hasID, err)
	}
	if former := a.Status().Former; len(former) != 2 {
		t.Errorf("got the former directories %q", former)
	}
}

func TestDataPathsThatAreRefused(t *testing.T) {
	for want, prepare := range map[string]func(c *Config){
		"holds several nodes": func(c *Config) {
			writeNode(t, DirOf(c.Path, 1), 1, false)
			writeNode(t, DirOf(c.Path, 2), 2, false)
		},
		"is in use by another node": func(c *Config) { openAgent(t, *c) },
		"start it without an id": func(c *Config) {
			writeNode(t, c.Path, 3, true)
			c.ID = 3
		},
	} {
		c := configFor(t)
		prepare(&c)
		_, err := Open(c)
		if _, is := errors.AsType[*DirError](err); !is || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLogWithoutAnIdentityIsNoEmptyNode(t *testing.T) {
	c := configFor(t)
	log := filepath.Join(DirOf(c.Path, 2), "wal")
	check(t, os.MkdirAll(log, 0o700))
	check(t, os.WriteFile(filepath.Join(log, "1.wal"), []byte("x"), 0o600))
	if _, err := Open(c); !errors.Is(err, core.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
}

func TestJoinReplacesNoDirectory(t *testing.T) {
	c := configFor(t)
	writeNode(t, DirOf(c.Path, 3), 2, true)
	_, err := openAgent(t, c).take(joinAnswer{Node: 3, Peers: []Peer{{1, "x:1"}}})
	if kept := must(nodedir.ReadIdentity(c.FS, DirOf(c.Path, 3))); err == nil || !kept.Removed {
		t.Errorf("got %v, and the identity %+v", err, kept)
	}
}

func TestFounderStaysTheFounderUntilItHasAHistory(t *testing.T) {
	c := configFor(t)
	a, err := Open(c)
	check(t, err)
	check(t, a.found())
	if err := a.found(); !errors.Is(err, ErrHasData) {
		t.Errorf("the second time: got %v", err)
	}
	if seat, err := a.take(joinAnswer{Node: 4, Peers: []Peer{{1, "x:1"}}}); seat.ID != 1 {
		t.Errorf("after a late answer to join: got %+v, %v", seat, err)
	}
	check(t, a.Close())
	if a = openAgent(t, c); !a.IsFounder() || !a.IsForming() {
		t.Errorf("after a restart: got %+v", a.Status())
	}
	a.holdings.current.History.ID = 7
	if a.IsFounder() {
		t.Error("a node that has lost the log of its history founds another cluster")
	}
}
