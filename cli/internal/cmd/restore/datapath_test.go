package restore

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestDataPathOfAnotherNodeIsRefused(t *testing.T) {
	path, fsys := t.TempDir(), vfs.OS()
	lock, err := lockDataPath(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if _, err := lockDataPath(path); !strings.Contains(fmt.Sprint(err), "is in use") {
		t.Errorf("beside a waiting node: got %v", err)
	}
	dir := filepath.Join(path, "node4")
	if err := fsys.MkdirAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := nodedir.NewIdentity(4, "c", "wal").Write(fsys, dir); err != nil {
		t.Fatal(err)
	}
	if _, err := lockDataPath(path); !strings.Contains(fmt.Sprint(err), "holds node 4") {
		t.Errorf("beside a member: got %v", err)
	}
}

func TestRunningNodeIsFoundByItsLock(t *testing.T) {
	path := t.TempDir()
	lock, err := lockDataPath(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if has, err := hasNode(t.Context(), path); !has || err != nil {
		t.Errorf("got %v, %v", has, err)
	}
}
