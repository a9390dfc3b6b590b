package persisttest_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// onMachine opens a log on the machine's file system, as changed by wrap. It uses the given one for
// its directory only.
func onMachine(wrap func(vfs.FS) vfs.FS) persisttest.Subject {
	return persisttest.Subject{Open: func(given vfs.FS, dir string) (core.Store, error) {
		if err := given.MkdirAll(dir); err != nil {
			return nil, err
		}
		return openWAL(wrap(vfs.OS()), dir)
	}}
}

// careless is a file system whose files drop the errors of writes or of syncs.
type careless struct {
	vfs.FS
	writes bool
}

type carelessFile struct {
	vfs.File
	writes bool
}

func (c careless) Create(path string) (vfs.File, error) { return c.wrap(c.FS.Create(path)) }

func (c careless) OpenReadWrite(path string) (vfs.File, error) {
	return c.wrap(c.FS.OpenReadWrite(path))
}

func (c careless) wrap(f vfs.File, err error) (vfs.File, error) {
	return carelessFile{f, c.writes}, err
}

func (f carelessFile) WriteAt(p []byte, at int64) (int, error) {
	if n, err := f.File.WriteAt(p, at); !f.writes {
		return n, err
	}
	return len(p), nil
}

func (f carelessFile) Sync() error {
	if err := f.File.Sync(); f.writes {
		return err
	}
	return nil
}

// recordLocks is a file system that locks by fcntl, which does not exclude the same process.
type recordLocks struct{ vfs.FS }

func (recordLocks) Lock(path string) (io.Closer, error) {
	f, err := os.OpenFile(filepath.Clean(path), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return f, syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
}

// callsFirstFull returns ErrFull for the error that makes it unusable.
type callsFirstFull struct{ core.Store }

func (s callsFirstFull) Write(batch []core.Update) error {
	err := s.Store.Write(batch)
	if err != nil && !errors.Is(err, core.ErrPoisoned) {
		return core.ErrFull
	}
	return err
}

func TestStoresWithTheirOwnSystemCallsAreWatched(t *testing.T) {
	sound := onMachine(func(fs vfs.FS) vfs.FS { return fs })
	neverSyncs := onMachine(func(fs vfs.FS) vfs.FS {
		return vfs.NewFaulty(fs, func(op vfs.Op) error {
			if op.Kind == vfs.OpSync {
				return vfs.ErrPretend
			}
			return nil
		})
	})
	for _, c := range []struct {
		check   string
		subject persisttest.Subject
		want    string // in the error; empty: it passes
	}{
		{"PowerCutAfterWrite", sound, ""},
		{"PowerCutAfterWrite", neverSyncs, "drops the pages that were not synced"},
		{"Poisoned", sound, ""},
		{"Poisoned", neverSyncs, "every sync of its files fails: Write returned nil"},
		{"Poisoned", onMachine(func(fs vfs.FS) vfs.FS { return careless{fs, true} }),
			"every write to its files fails: Write returned nil"},
		{"Poisoned", onMachine(func(fs vfs.FS) vfs.FS { return careless{fs, false} }),
			"every sync of its files fails: Write returned nil"},
		{"FullDisk", sound, ""},
		{"FullDisk", persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
			s, err := sound.Open(fs, dir)
			return goesOn{s}, err
		}}, "write after a failed write"},
		{"FullDisk", persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
			s, err := sound.Open(fs, dir)
			return callsFirstFull{s}, err
		}}, "write the batch again once there is room"},
		{"Lock", onMachine(func(fs vfs.FS) vfs.FS { return recordLocks{fs} }), ""},
		{"PowerCut", sound, "does not use Env.FS"},
	} {
		checks := persisttest.Checks()
		i := slices.IndexFunc(checks, func(k persisttest.Check) bool { return k.Name == c.check })
		err := checks[i].Run(c.subject)
		if errors.Is(err, persisttest.ErrNotApplicable) && strings.Contains(err.Error(), "TMPDIR") {
			t.Log(err) // it is not passed either
		} else if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.check, err, c.want)
		}
	}
}
