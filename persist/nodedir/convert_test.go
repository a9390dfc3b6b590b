package nodedir_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/bbolt"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/pebble"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// mirrored is a bbolt store whose file is kept on a vfs.FS, which bbolt cannot use itself. It works
// on a copy on the host, and writes that back after each call.
type mirrored struct {
	core.Store
	save func() error
}

func (m mirrored) Write(b []core.Update) error { return errors.Join(m.Store.Write(b), m.save()) }
func (m mirrored) Close() error                { return errors.Join(m.Store.Close(), m.save()) }

func openMirrored(fsys vfs.FS, dir, host string) (core.Store, error) {
	path, copied := filepath.Join(dir, "log.bbolt"), filepath.Join(host, "log.bbolt")
	content, err := vfs.ReadFile(fsys, path, 1<<30)
	if errors.Is(err, fs.ErrNotExist) {
		err = fsys.MkdirAll(dir)
	} else if err == nil {
		err = os.WriteFile(copied, content, 0o600)
	}
	if err != nil {
		return nil, err
	}
	store, err := bbolt.Open(host, bbolt.Config{MapBytes: 1})
	return mirrored{store, func() error {
		content, err := os.ReadFile(copied)
		return errors.Join(err, vfs.WriteFile(fsys, path, content))
	}}, err
}

// swap is the conversion of a data directory from one store to another.
type swap struct {
	*testing.T
	dir, from, to string
	want          nodedir.Source
}

// eachSwap runs a test for all directions, with a disk that has the log in the first store.
func eachSwap(t *testing.T, test func(swap, *vfs.Memory)) {
	if nodedir.IsDirectory("/dev/shm") {
		t.Setenv("TMPDIR", "/dev/shm") // the syncs of the copies on the host would take minutes
	}
	stores := []string{"wal", "bbolt", "pebble"}
	for i, from := range stores {
		for _, to := range []string{stores[(i+1)%3], stores[(i+2)%3]} {
			t.Run(from+"-"+to, func(t *testing.T) {
				s, disk := swap{t, t.TempDir(), from, to, full(t, 9<<10)}, vfs.NewMemory(1)
				_, err := s.want.Clone(t.Context(), s.opener(disk, from))
				s.check("set-up", errors.Join(err, nodedir.NewIdentity(1, "c", from).Write(disk, s.dir)))
				test(s, disk)
			})
		}
	}
}

func (s swap) check(when string, err error) {
	s.Helper()
	if err != nil {
		s.Fatalf("%s: %v", when, err)
	}
}

func (s swap) opener(fsys vfs.FS, store string) func() (core.Store, error) {
	return func() (core.Store, error) {
		switch dir := filepath.Join(s.dir, store); store {
		case "wal":
			return wal.Open(fsys, dir, wal.Config{
				SegmentBytes: 64 << 10, Logger: slog.New(slog.DiscardHandler),
			})
		case "pebble":
			return pebble.Open(fsys, dir, pebble.Config{MemtableBytes: 64 << 10})
		default:
			return openMirrored(fsys, dir, s.TempDir())
		}
	}
}

// start does what a node does at its start with a store.
func (s swap) start(fsys vfs.FS, store string) error {
	owner, err := nodedir.ReadIdentity(fsys, s.dir)
	if err != nil {
		return err
	}
	if owner.Store == store {
		_, err = owner.DeleteUnused(fsys, s.dir)
		return err
	}
	src, err := s.opener(fsys, owner.Store)()
	if err != nil {
		return err
	}
	_, err = nodedir.Source{Store: src}.Convert(s.Context(), fsys, s.dir, store, s.opener(fsys, store))
	if err = errors.Join(err, src.Close()); err != nil {
		return err
	}
	return s.start(fsys, store)
}

// recovers checks that after a start with one of the stores, that store has the whole log, and the
// other has no files.
func (s swap) recovers(when string, disk *vfs.Memory, store string) {
	s.Helper()
	when += ", then a start with " + store
	s.check(when, s.start(disk, store))
	disk = disk.CrashWith(vfs.Cut{})
	for _, name := range []string{s.from, s.to} {
		if found, err := nodedir.HasFiles(disk, filepath.Join(s.dir, name)); found != (name == store) {
			s.Fatalf("%s: %s has files: %v, %v", when, name, found, err)
		}
	}
	got, err := s.opener(disk, store)()
	s.check(when, err)
	_, err = s.want.Compare(s.Context(), got)
	s.check(when, errors.Join(err, got.Close()))
}

func TestConversionSurvivesAPowerCutAtEveryStep(t *testing.T) {
	eachSwap(t, func(s swap, disk *vfs.Memory) {
		var steps []vfs.Op
		var disks []*vfs.Memory
		s.check("no fault", s.start(vfs.NewFaulty(disk, func(op vfs.Op) error {
			if op.Kind.Changes() {
				steps, disks = append(steps, op), append(disks, disk.Fork(op.Number))
			}
			return nil
		}), s.to))
		for i, before := range disks {
			when := fmt.Sprint("a power cut before ", steps[i])
			s.recovers(when, before.Fork(1).CrashWith(vfs.Cut{}), s.from)
			s.recovers(when, before.Fork(2).CrashWith(vfs.Cut{Names: 1}), s.to)
			s.recovers(when, before.Crash(), []string{s.from, s.to}[i%2])
		}
		s.Logf("%d steps", len(steps))
	})
}

func TestConversionSurvivesAFullDiskAtEveryStep(t *testing.T) {
	eachSwap(t, func(s swap, intact *vfs.Memory) {
		for step := int64(1); ; step++ {
			var changes atomic.Int64
			for _, lasts := range []bool{true, false} {
				changes.Store(0)
				disk := intact.Fork(uint64(step))
				err := s.start(vfs.NewFaulty(disk, func(op vfs.Op) error {
					if !op.Kind.Changes() {
						return nil
					}
					if n := changes.Add(1); n == step || n > step && lasts && op.Kind != vfs.OpRemove {
						return syscall.ENOSPC
					}
					return nil
				}), s.to)
				when := fmt.Sprintf("a full disk at step %d (lasts: %v), with error %v", step, lasts, err)
				s.recovers(when, disk.Fork(1), s.from)
				s.recovers(when, disk.Crash(), s.to)
			}
			if changes.Load() < step {
				s.Logf("%d steps", step-1)
				return
			}
		}
	})
}

func TestUnusedStoreLosesItsSubdirectoriesButNotItsLink(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	owner := nodedir.NewIdentity(1, "c", "wal")
	owner.UnusedStore = "tree"
	err := errors.Join(os.Symlink(other, filepath.Join(dir, "tree")),
		os.MkdirAll(filepath.Join(other, "a", "b"), 0o700),
		os.Mkdir(filepath.Join(other, "lost+found"), 0o700))
	_, deleting := owner.DeleteUnused(vfs.OS(), dir)
	left, reading := os.ReadDir(filepath.Join(dir, "tree"))
	if err = errors.Join(err, deleting, reading); err != nil || len(left) != 1 {
		t.Errorf("got %v, %v, want only lost+found", left, err)
	}
}

func TestUnusedStoreMustBeAnotherStore(t *testing.T) {
	for _, name := range []string{"wal", ".", "..", "/"} {
		disk, owner := vfs.NewMemory(1), nodedir.NewIdentity(1, "c", "wal")
		owner.UnusedStore = name
		written := owner.Write(disk, ".")
		if _, err := nodedir.ReadIdentity(disk, "."); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%q: got %v, %v, want ErrCorrupt", name, written, err)
		}
	}
}
