package vfs

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/persist/internal/aio"
)

// Sync implements File by fdatasync, which writes the content and the length, but not the time
// stamps. Those would need a journal commit in every call.
func (f osFile) Sync() error {
	err := syscall.Fdatasync(int(f.Fd()))
	for errors.Is(err, syscall.EINTR) {
		err = syscall.Fdatasync(int(f.Fd()))
	}
	if err != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

// SyncBy implements aio.File.
func (f osFile) SyncBy(s *aio.Syncer) error { return s.Sync(f.File) }

// Evict implements pagecache.Evicter.
func (f osFile) Evict() error {
	if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
		return &os.PathError{Op: "fadvise", Path: f.Name(), Err: err}
	}
	return nil
}

// Preallocate implements File by fallocate, or with zeros if the file system does not support it.
func (f osFile) Preallocate(off, n int64) error {
	err := syscall.Fallocate(int(f.Fd()), 0, off, n)
	for errors.Is(err, syscall.EINTR) {
		err = syscall.Fallocate(int(f.Fd()), 0, off, n)
	}
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS) {
		return extendWithZeros(f, off, n)
	}
	if err != nil {
		return &os.PathError{Op: "fallocate", Path: f.Name(), Err: err}
	}
	return nil
}
