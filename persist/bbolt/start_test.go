package bbolt

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// staleCache is the host's file system, on which an evicted file gets another content: that of the
// disk. Bbolt makes its own system calls, so it cannot run on vfs.Memory.
type staleCache struct {
	vfs.FS
	onDisk []byte
}

type staleFile struct {
	vfs.File
	evict func() error
}

func (s staleCache) Open(path string) (vfs.File, error) {
	f, err := s.FS.Open(path)
	return staleFile{f, func() error { return os.WriteFile(path, s.onDisk, fileMode) }}, err
}

func (f staleFile) Evict() error { return f.evict() }

func TestStartReadsWhatIsOnTheDisk(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	mustWrite(t, s, update(0))
	want := mustLook(t, s)
	onDisk, err := os.ReadFile(filepath.Join(dir, fileName))
	mustWrite(t, s, update(1))
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = open(staleCache{vfs.OS(), onDisk}, dir, small()); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got := mustLook(t, s); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// The process that has created or written the file may have been killed before its sync.
func TestStartSyncsTheFileAndItsName(t *testing.T) {
	dir := t.TempDir()
	if err := mustOpen(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir} {
		s, err := open(vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
			if op.Kind == kind {
				return syscall.EIO
			}
			return nil
		}), dir, small())
		if err == nil {
			err = s.Close()
		}
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%v fails: got %v, want %v", kind, err, syscall.EIO)
		}
	}
}
