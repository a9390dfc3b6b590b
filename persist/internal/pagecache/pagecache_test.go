package pagecache

import (
	"errors"
	"syscall"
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

// unevictable is a file system whose files fail to evict their pages.
type unevictable struct {
	vfs.FS
	err error
}

func (u unevictable) Open(path string) (vfs.File, error) {
	f, err := u.FS.Open(path)
	return unevictableFile{f, u.err}, err
}

type unevictableFile struct {
	vfs.File
	err error
}

func (f unevictableFile) Evict() error { return f.err }

func TestResetIgnoresOnlyAnUnsupportedEviction(t *testing.T) {
	m := vfs.NewMemory(1)
	if err := vfs.WriteFile(m, "f", nil); err != nil {
		t.Fatal(err)
	}
	for cause, want := range map[error]error{syscall.ENOSYS: nil, syscall.EIO: syscall.EIO} {
		if got := Reset(unevictable{m, cause}, "f"); !errors.Is(got, want) {
			t.Errorf("%v: got %v, want %v", cause, got, want)
		}
	}
}
