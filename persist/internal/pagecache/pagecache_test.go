package pagecache

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestResetKeepsDirtyPagesAndDropsLostOnes(t *testing.T) {
	m := vfs.NewMemory(1)
	if err := vfs.WriteFile(m, "f", []byte("..")); err != nil {
		t.Fatal(err)
	}
	f, err := m.OpenReadWrite("f")
	if err != nil {
		t.Fatal(err)
	}
	_, lost := f.WriteAt([]byte("L"), 0)
	failed := m.FailSync("f")
	_, dirty := f.WriteAt([]byte("D"), 1)
	if err := errors.Join(lost, failed, dirty, Reset(m, "f")); err != nil {
		t.Fatal(err)
	}
	for _, disk := range []*vfs.Memory{m, m.Fork(1).CrashWith(vfs.Cut{})} {
		if got, err := vfs.ReadFile(disk, "f", 2); err != nil || string(got) != ".D" {
			t.Errorf("got %q, %v, want %q", got, err, ".D")
		}
	}
}
