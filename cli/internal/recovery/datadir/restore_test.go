package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// saved has a node with some state write a backup of it.
func saved(t *testing.T) (path string) {
	t.Helper()
	n := runForTest(t, server.Config{ID: 1, Dir: t.TempDir(), Cluster: "old"})
	defer n.close(t)
	n.do(t, core.RequestCommand, "put", "x", "1")
	n.do(t, core.RequestCommand, "incr", "n")
	path = filepath.Join(t.TempDir(), "file.snap")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(n.Backup(t.Context(), file), file.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestRestoredNodesHaveTheStateAndAreANewCluster restores twice and starts one of them.
func TestRestoredNodesHaveTheStateAndAreANewCluster(t *testing.T) {
	path := saved(t)
	two := server.Config{ID: 1, Dir: t.TempDir(), Cluster: "new", Peers: []server.Peer{{ID: 2}}}
	first, err := restoreForTest(t, two, path)
	if err != nil {
		t.Fatal(err)
	}
	alone := server.Config{ID: 7, Dir: filepath.Join(t.TempDir(), "data"), Cluster: "new"}
	second, err := restoreForTest(t, alone, path)
	if err != nil {
		t.Fatal(err)
	}
	if first.Digest == 0 || first.Digest != second.Digest ||
		first.Meta.Membership.String() != "voters=1,2" || second.Meta.Membership.String() != "voters=7" {
		t.Errorf("got %+v and %+v", first, second)
	}
	n := runForTest(t, alone)
	defer n.close(t)
	n.continues(t, path)
	if got := n.do(t, core.RequestQuery, "get", "x"); got != "1" {
		t.Errorf("got x = %v, want 1", got)
	}
	if got := n.do(t, core.RequestCommand, "incr", "n"); got != int64(2) {
		t.Errorf("got n = %v, want 2", got)
	}
}

// continues makes sure that the node is of a history of its own that goes on where a backup ends.
func (n *running) continues(t *testing.T, path string) {
	t.Helper()
	saved, err := backup.Verify(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.client.Do(t.Context(), client.Request{Kind: core.RequestProbe}); err != nil {
		t.Fatal(err) // now it leads
	}
	is := n.Status()
	if saved.History.ID == 0 || is.History == nil || is.History.ID == 0 ||
		is.History.ID == saved.History.ID || is.History.After != saved.History.ID {
		t.Errorf("got %+v, want what continues %+v", is.History, saved.History)
	}
}

// TestFreshVolumes: what new volumes hold by themselves, that of the data directory and that of the
// store, does not keep a node from being restored or begun there.
func TestFreshVolumes(t *testing.T) {
	path := saved(t)
	for _, restore := range []bool{true, false} {
		c := server.Config{ID: 1, Cluster: "new", Dir: t.TempDir()}
		for _, dir := range []string{c.Dir, filepath.Join(c.Dir, "wal")} {
			for _, name := range []string{"lost+found", ".Trash-1000", ".snapshot"} {
				if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			write(t, filepath.Join(dir, ".DS_Store"), "places of icons")
			write(t, filepath.Join(dir, "._0000000000000001.wal"), "attributes")
		}
		if restore {
			if _, err := restoreForTest(t, c, path); err != nil {
				t.Fatal(err)
			}
		}
		n := runForTest(t, c)
		if got, want := n.do(t, core.RequestCommand, "incr", "n"), int64(2); restore && got != want {
			t.Errorf("got n = %v, want %v", got, want)
		}
		n.close(t)
	}
}

func TestRestoreRefusesAndLeavesNothingBehind(t *testing.T) {
	path := saved(t)
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damaged := filepath.Join(t.TempDir(), "damaged.snap")
	write(t, damaged, string(slices.Delete(bytes.Clone(content), len(content)-40, len(content)-39)))
	full := t.TempDir()
	write(t, filepath.Join(full, "precious"), "data")
	for _, c := range []struct {
		what   string
		config server.Config
		path   string
		is     error
		says   string
	}{
		{"the same cluster", server.Config{ID: 1, Cluster: "old"}, path, exit.ErrUsage,
			"choose another name"},
		{"no empty directory", server.Config{ID: 1, Cluster: "new", Dir: full}, path, exit.ErrUsage,
			"it holds precious"},
		{"damage", server.Config{ID: 1, Cluster: "new"}, damaged, core.ErrCorrupt, "offset"},
		{"a directory", server.Config{ID: 1, Cluster: "new"}, full, core.ErrCorrupt,
			full + ": corrupt: is a"},
		{"no file", server.Config{ID: 1, Cluster: "new"}, path + "x", os.ErrNotExist, "no such file"},
	} {
		if c.config.Dir == "" {
			c.config.Dir = t.TempDir()
		}
		_, err := restoreForTest(t, c.config, c.path)
		if err == nil || c.is != nil && !errors.Is(err, c.is) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v", c.what, err)
		}
		for _, name := range []string{"wal", "snapshots", "identity.json"} {
			if _, err := os.Stat(filepath.Join(c.config.Dir, name)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s: %s is there", c.what, name)
			}
		}
	}
}
