package records

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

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
		SetAside: total(11, 1550), SetAsideNames: []string{
			"wal", "wal.before-rejoin-7", "snapshots/a.snap.before-0123abcd", "wal.copy", "aof",
			"aof.new",
		},
	}
	got := Layout{dir, "pebble", []string{"wal", "pebble"}}.Usage()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
