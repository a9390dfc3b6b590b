package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// TestDamageIsNamedWithItsFile damages the files of a stopped node, one at a time, and has the node
// started, its directory looked into and its log opened.
func TestDamageIsNamedWithItsFile(t *testing.T) {
	whole := server.Config{ID: 7, Dir: filepath.Join(t.TempDir(), "data"), Cluster: "new"}
	if _, err := restoreForTest(t, whole, saved(t)); err != nil {
		t.Fatal(err)
	}
	runForTest(t, whole).close(t)
	const audit = `{"recovered":true}`
	write(t, filepath.Join(whole.Dir, nodedir.AuditName), audit)
	runForTest(t, whole).close(t)
	bodies, err := filepath.Glob(filepath.Join(whole.Dir, "snapshots", "*.snap"))
	if err != nil || len(bodies) != 1 {
		t.Fatal(bodies, err)
	}
	snapshot := "snapshots/" + filepath.Base(bodies[0])
	for _, c := range []struct {
		file, kind  string // directory, gone, or the content
		start, look bool   // who notices
	}{
		{"wal/0000000000000001.wal", "directory", true, true},
		{"wal/0000000000000001.wal", "gone", true, true},
		{"wal/0000000000000001.wal", "", true, true},
		{"wal/0000000000000001.wal", audit, true, true},
		{snapshot, "directory", true, true},
		{snapshot, "gone", true, true},
		{snapshot, "", true, true},
		{snapshot, audit, true, true},
		{"lock", "directory", true, true},
		{"wal/lock", "directory", true, false},
		{nodedir.AuditName, "directory", true, true},
	} {
		d := whole
		d.Dir = filepath.Join(t.TempDir(), "co[py") // which is no valid pattern
		if err := os.CopyFS(d.Dir, os.DirFS(whole.Dir)); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(d.Dir, c.file)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		named := path
		switch c.kind {
		case "directory":
			err = os.Mkdir(path, 0o700)
		case "gone":
			if c.file != snapshot {
				named = filepath.Dir(path)
			}
		default:
			write(t, path, c.kind)
		}
		if err != nil {
			t.Fatal(err)
		}
		what := c.file + ": " + c.kind
		wantDamage(t, what+": started", startBriefly(t, d), named, c.start)
		_, err := Examine(d.Dir, nil)
		wantDamage(t, what+": examined", err, named, c.look)
		if stopped, err := Open(t.Context(), d.Dir, nil); err == nil {
			if err := stopped.Close(); err != nil {
				t.Error(err)
			}
		} else {
			wantDamage(t, what+": opened", err, named, true)
		}
	}
}

func TestDamagedRecordOfARecoveryCostsNothing(t *testing.T) {
	c := server.Config{ID: 7, Dir: filepath.Join(t.TempDir(), "data"), Cluster: "new"}
	if _, err := restoreForTest(t, c, saved(t)); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(c.Dir, nodedir.AuditName)
	for _, content := range []string{"\x00\x00\x00", `{"recover`} {
		write(t, path, content)
		runForTest(t, c).close(t)
		_, err := Examine(c.Dir, nil)
		wantDamage(t, content, err, path, true)
		if !errors.As(err, &ReplicaError{}) {
			t.Errorf("%q: got %v, want damage despite which the node starts", content, err)
		}
	}
}

// startBriefly runs a node until it ends, or runs.
func startBriefly(t *testing.T, c server.Config) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	c.Listen, c.APIListen = "127.0.0.1:0", "127.0.0.1:0"
	return server.Run(ctx, c)
}

func wantDamage(t *testing.T, what string, err error, path string, want bool) {
	t.Helper()
	if errors.Is(err, core.ErrCorrupt) != want || want && !strings.Contains(err.Error(), path) {
		t.Errorf("%s: got %v, want damage %v, with %s", what, err, want, path)
	}
}
