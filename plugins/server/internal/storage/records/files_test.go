package records

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/fstest"

	"github.com/tidelock-raft/tidelock/core"
)

func TestUsageSetsAsideOnlyWhatTheNodeNoLongerUses(t *testing.T) {
	dir := t.TempDir()
	for name, bytes := range map[string]int{
		"pebble.new/1.log": 1, "snapshots/a.snap": 2, "uploads/1.upload": 4, "identity.json": 8,
		"wal/1.wal": 500, "wal.before-rejoin-7/1.wal": 400, "snapshots/a.snap.before-0123abcd": 300,
		"wal.copy/1.wal": 200, "wal.before-upgrade/1.wal": 16, "other.log": 32,
		"aof/log": 100, "aof.store": 0, "aof.new/log": 50, "gone.store": 0, "pebble.store": 0,
		"lost+found/#12": 64, "retained/1.log": 64, "tls/ca.pem": 64,
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, make([]byte, bytes), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("pebble.new", filepath.Join(dir, "pebble")); err != nil {
		t.Fatal(err)
	}
	total := func(files, bytes uint64) core.FileTotal {
		return core.FileTotal{Files: files, Bytes: bytes}
	}
	want := &core.DiskUsage{
		Log: total(2, 1), Snapshots: total(1, 2), Uploads: total(2, 4), Rest: total(4, 8),
		SetAside: total(13, 1566), SetAsideNames: []string{
			"wal", "wal.before-rejoin-7", "snapshots/a.snap.before-0123abcd", "wal.copy", "aof",
			"aof.new",
		},
	}
	got := Layout{dir, "pebble", []string{"wal", "pebble"}}.Usage()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestRenamedStoreCountsAsSetAside lest log purge is silent about it. It is not among the names,
// which why advises to remove.
func TestRenamedStoreCountsAsSetAside(t *testing.T) {
	for path, want := range map[string]uint64{
		"wal.old/1": 1, "wal-2/1": 1, "wal2/1": 1, "old_wal/1": 1, "pebble.bak/1": 1, "my-aof.old/1": 1,
		"snapshots.old/1": 1, "wal/1": 0, "wallet/1": 0, "renewal/1": 0, "my-aof.key": 0, "tls/1": 0,
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{path: {Data: []byte{1}}, "my-aof.store": {}}); err != nil {
			t.Fatal(err)
		}
		got := Layout{dir, "wal", []string{"wal", "pebble"}}.Usage()
		if got.SetAside.Bytes != want || len(got.SetAsideNames) > 0 {
			t.Errorf("%s: got %+v, want %d bytes set aside, and no names", path, got, want)
		}
	}
}
