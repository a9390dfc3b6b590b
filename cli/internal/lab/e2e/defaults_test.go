package e2e

import (
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// wantPrivate checks that only the owner may use a file, or a directory and all below it.
func wantPrivate(t *testing.T, root string) {
	t.Helper()
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestFilesArePrivate(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		c := programs.Cluster(t, 1, "--store", store)
		c.Client(t, "put", "k", "v").Want(t, exit.OK, "OK")
		file, restored := filepath.Join(c.Dir, "saved.snap"), filepath.Join(c.Dir, "restored")
		c.Client(t, "cluster", "snapshot", "save", file).Want(t, exit.OK, "")
		c.Node(1).Stop(t)
		check(t, programs.Start(t, c.Dir, "tidelock", "restore", file, "--id", "1", "--cluster", "new",
			"--store", store, "--data", restored), exit.OK, "OK")
		for _, path := range []string{c.Node(1).Dir, file, restored} {
			wantPrivate(t, path)
		}
	}
}
