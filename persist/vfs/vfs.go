// Package vfs defines the file system interface of logs and snapshots. It has three
// implementations:
//
//   - OS is the file system of the host.
//   - Memory is a model of a disk. It records which writes were synced, and can simulate power
//     cuts: unsynced writes then survive in part, out of order and torn, chosen by a seed.
//   - Faulty calls a hook before every operation, which can make it fail, have no effect, or return
//     damaged data.
//
// After a power cut, all of them guarantee: bytes covered by File.Sync and names covered by
// FS.SyncDir are there, and a write has changed no byte outside its range. There is no other
// guarantee: an unsynced write may survive in full, in part, or not at all, independently of other
// writes.
package vfs

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
)

// Modes of new files and directories: only the owner can read a log.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

var (
	// ErrCrashed is returned by all files and locks that were opened before a power cut.
	ErrCrashed = errors.New("vfs: the machine has crashed")
	// ErrLocked is returned by FS.Lock if another process holds the lock.
	ErrLocked = errors.New("vfs: locked by another process")
	// ErrSync is wrapped by WriteFile after a failed sync, except if the disk is full. The state of
	// the disk is then unknown, and nothing may be retried on it.
	ErrSync = errors.New("vfs: a sync failed")
)

// FS is a file system. Its methods may be called from several goroutines. Errors are those of
// package os, such as fs.ErrNotExist for a missing file. IsFull reports whether an error means a
// full disk.
type FS interface {
	// Create creates an empty file for reading and writing, and replaces a file of that name. The
	// name is durable after SyncDir of its directory.
	Create(path string) (File, error)

	// Open opens a file for reading. Stores use the File of this package to evict from the page
	// cache what a failed sync has left there, which they cannot do if an FS wraps that File.
	Open(path string) (File, error)

	// OpenReadWrite opens an existing file for reading and writing.
	OpenReadWrite(path string) (File, error)

	// Remove removes a file. The removal is durable after SyncDir of its directory. Open handles stay
	// usable.
	Remove(path string) error

	// Rename renames a file within its directory, and replaces a file of that name. It is atomic, and
	// durable after SyncDir of the directory.
	Rename(from, to string) error

	// List returns the names of the files in a directory, ascending, without subdirectories.
	List(dir string) ([]string, error)

	// MkdirAll creates a directory and its parents durably.
	MkdirAll(dir string) error

	// SyncDir makes the creations, renames and removals in a directory durable.
	SyncDir(dir string) error

	// Size returns the length of a file in bytes.
	Size(path string) (int64, error)

	// Lock acquires an exclusive lock, which Close or the end of the process releases. It creates the
	// file if needed; the file is never removed. Errors: ErrLocked.
	Lock(path string) (io.Closer, error)
}

// File is an open file. Reads and writes of different ranges may overlap in time.
type File interface {
	io.ReaderAt // returns io.EOF at the end of the file
	io.WriterAt // grows the file as needed; a gap reads as zeros
	io.Closer

	// Sync makes the content and the length durable. After an error the state of the disk is unknown,
	// and another Sync does not repair it.
	Sync() error

	// Preallocate allocates n bytes at off, and extends the file if needed. New bytes read as zeros.
	// Errors: those of IsFull.
	Preallocate(off, n int64) error

	// Size returns the length of the file in bytes.
	Size() (int64, error)
}

// ReadFile returns the content of a file of at most limit bytes.
func ReadFile(fsys FS, path string, limit int64) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("read %s: %d bytes, limit %d", path, size, limit)
	}
	buf := make([]byte, size)
	if n, err := f.ReadAt(buf, 0); int64(n) < size {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return buf, nil
}

// WriteFile replaces the content of a file atomically and durably: it syncs a temporary file,
// renames it, and syncs the directory. Errors: ErrSync, and those of the file system.
func WriteFile(fsys FS, path string, content []byte) error {
	temporary := path + ".tmp"
	err := writeSynced(fsys, temporary, content)
	if err == nil {
		err = fsys.Rename(temporary, path)
	}
	if err != nil {
		_ = fsys.Remove(temporary) // errors are harmless: the next call replaces it
		return fmt.Errorf("write %s: %w", path, err)
	}
	return syncError(fsys.SyncDir(filepath.Dir(path)))
}

// syncError wraps the error of a sync in ErrSync.
func syncError(err error) error {
	if err == nil || IsFull(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrSync, err)
}

func writeSynced(fsys FS, path string, content []byte) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = syncError(f.Sync())
	}
	return errors.Join(err, f.Close())
}

// extendWithZeros is Preallocate where the system has nothing better. Like Preallocate, it
// preserves what the file already holds.
func extendWithZeros(f File, off, n int64) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	zeros := make([]byte, min(n, 1<<20))
	for end := off + n; size < end; {
		piece := zeros[:min(end-size, int64(len(zeros)))]
		if _, err := f.WriteAt(piece, size); err != nil {
			return err
		}
		size += int64(len(piece))
	}
	return nil
}
