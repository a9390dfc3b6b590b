package pebble

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/vfs"

	"github.com/tidelock-raft/tidelock/core"
	ours "github.com/tidelock-raft/tidelock/persist/vfs"
)

// errDisabled is returned by all files after disable was called.
var errDisabled = errors.New("the store has been shut down")

// errMissing is the damage that files.open reports.
var errMissing = errors.New("the file or its directory is missing")

// files adapts a file system to pebble's vfs.FS. All I/O of a store passes through it, so that it
// can record disk errors and disable the store.
type files struct {
	fs     ours.FS
	tables *tableGuard // may be nil

	mu    sync.RWMutex // held for reading during each operation
	ended bool
	fault faults

	reusing   sync.Mutex // held by ReuseForWrite, and guards isErasing
	isErasing bool       // no log is reused

	written sync.Map // *appended by path
}

// faults holds the first error of the file system.
type faults struct {
	mu    sync.Mutex
	first error
}

func (f *faults) note(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.first == nil {
		f.first = err
	}
}

func (f *faults) err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.first
}

// disable makes all further operations fail, including those of pebble's background goroutines.
func (f *files) disable() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ended = true
}

// use runs do unless disable was called, and records disk errors.
func (f *files) use(do func() error) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.ended {
		return errDisabled
	}
	err := do()
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) {
		f.fault.note(err)
	}
	return err
}

// open opens or creates a file. For a table or a log, it returns a *core.CorruptError instead of
// fs.ErrNotExist, on which pebble calls Fatalf in the middle of an operation. Other goroutines
// would then wait forever, or a mutex would be unlocked twice.
func (f *files) open(path string, open func(string) (ours.File, error)) (vfs.File, error) {
	opened := &file{files: f, path: path}
	err := f.use(func() (err error) {
		opened.file, err = open(path)
		return err
	})
	mustExist := filepath.Ext(path) == tableSuffix || filepath.Ext(path) == logSuffix
	if mustExist && errors.Is(err, fs.ErrNotExist) {
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: errMissing}
	}
	if err != nil {
		return nil, err
	}
	return opened, nil
}

// Create implements vfs.FS. Pebble creates a manifest, creates a marker that names it, removes the
// old marker, and only then syncs the directory. A power cut may keep any of these changes without
// the earlier ones. So the names of manifests and markers are synced at once.
func (f *files) Create(path string) (vfs.File, error) {
	created, err := f.open(path, f.fs.Create)
	if err == nil {
		f.record(created.(*file))
	}
	name := filepath.Base(path)
	isOrdered := strings.HasPrefix(name, manifestPrefix) || strings.HasPrefix(name, markerPrefix)
	if err != nil || !isOrdered {
		return created, err
	}
	if err := f.syncDir(filepath.Dir(path)); err != nil {
		return nil, errors.Join(err, created.Close())
	}
	return created, nil
}

func (f *files) syncDir(dir string) error {
	return f.use(func() error { return f.fs.SyncDir(dir) })
}

// Open implements vfs.FS.
func (f *files) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.open(path, f.fs.Open)
	if err == nil {
		for _, o := range options {
			o.Apply(file)
		}
	}
	return file, err
}

// OpenReadWrite implements vfs.FS.
func (f *files) OpenReadWrite(path string, _ ...vfs.OpenOption) (vfs.File, error) {
	return f.open(path, f.fs.OpenReadWrite)
}

// OpenDir implements vfs.FS.
func (f *files) OpenDir(path string) (vfs.File, error) {
	return &directory{files: f, path: path}, nil
}

// ReuseForWrite implements vfs.FS. It creates a file in the place of one that Repair or Erase
// removes.
func (f *files) ReuseForWrite(from, to string) (vfs.File, error) {
	f.reusing.Lock()
	defer f.reusing.Unlock()
	if f.isErasing {
		if err := f.Remove(from); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		return f.Create(to)
	}
	f.written.Delete(from)
	if err := f.Rename(from, to); errors.Is(err, fs.ErrNotExist) {
		return f.Create(to)
	} else if err != nil {
		return nil, err
	}
	reused, err := f.OpenReadWrite(to)
	if err == nil {
		f.record(reused.(*file))
	}
	return reused, err
}

// Remove implements vfs.FS.
func (f *files) Remove(path string) error {
	f.written.Delete(path)
	return f.use(func() error { return f.fs.Remove(path) })
}

// Rename implements vfs.FS.
func (f *files) Rename(from, to string) error {
	f.written.Delete(to)
	w, isRecorded := f.written.LoadAndDelete(from)
	err := f.use(func() error { return f.fs.Rename(from, to) })
	if isRecorded && err == nil {
		f.written.Store(to, w)
	}
	return err
}

// MkdirAll implements vfs.FS.
func (f *files) MkdirAll(dir string, _ os.FileMode) error {
	return f.use(func() error { return f.fs.MkdirAll(dir) })
}

// Lock implements vfs.FS. It does nothing, because the store has its own lock.
func (f *files) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// List implements vfs.FS.
func (f *files) List(dir string) (names []string, err error) {
	err = f.use(func() error {
		names, err = f.fs.List(dir)
		names = slices.DeleteFunc(names, ours.IsIncidental)
		return err
	})
	return names, err
}

// Stat implements vfs.FS.
func (f *files) Stat(path string) (os.FileInfo, error) {
	i := info{name: filepath.Base(path)}
	err := f.use(func() (err error) {
		i.size, err = f.fs.Size(path)
		return err
	})
	if err != nil {
		return nil, err
	}
	return i, nil
}

// Link implements vfs.FS. It is not used here.
func (f *files) Link(string, string) error { return errors.ErrUnsupported }

// RemoveAll implements vfs.FS. It is not used here.
func (f *files) RemoveAll(string) error { return errors.ErrUnsupported }

// GetDiskUsage implements vfs.FS. It is unsupported; pebble then removes files at its normal pace.
func (f *files) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, vfs.ErrUnsupported
}

// PathBase implements vfs.FS.
func (f *files) PathBase(path string) string { return filepath.Base(path) }

// PathJoin implements vfs.FS.
func (f *files) PathJoin(parts ...string) string { return filepath.Join(parts...) }

// PathDir implements vfs.FS.
func (f *files) PathDir(path string) string { return filepath.Dir(path) }

// file is a vfs.File with an offset for Read and Write.
type file struct {
	files *files
	file  ours.File
	path  string
	at    int64

	written *appended // nil: a table, or a file that is only read
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.at)
	f.at += int64(n)
	if n > 0 && err == io.EOF {
		err = nil
	}
	return n, err
}

func (f *file) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.files.use(func() error {
		n, err = f.file.ReadAt(p, off)
		return err
	})
	return n, err
}

func (f *file) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, f.at)
	if f.written != nil {
		f.written.add(p[:n])
	}
	f.at += int64(n)
	return n, err
}

func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	if f.files.tables.covers(f.path) {
		return f.files.tables.write(f, p, off)
	}
	err = f.files.use(func() error {
		n, err = f.file.WriteAt(p, off)
		return err
	})
	return n, err
}

func (f *file) Preallocate(off, n int64) error {
	return f.files.use(func() error { return f.file.Preallocate(off, n) })
}

func (f *file) Sync() error { return f.files.use(f.file.Sync) }

func (f *file) SyncData() error { return f.Sync() }

func (f *file) SyncTo(int64) (bool, error) { return true, f.Sync() }

func (f *file) Stat() (os.FileInfo, error) {
	i := info{name: filepath.Base(f.path)}
	err := f.files.use(func() (err error) {
		i.size, err = f.file.Size()
		return err
	})
	return i, err
}

// Close works even after disable.
func (f *file) Close() error { return f.file.Close() }

func (f *file) Prefetch(int64, int64) error { return nil }

func (f *file) Fd() uintptr { return vfs.InvalidFd }

// directory is a vfs.File that supports only Sync and Close.
type directory struct {
	vfs.File
	files *files
	path  string
}

func (d *directory) Sync() error { return d.files.syncDir(d.path) }

func (d *directory) Close() error { return nil }

func (d *directory) Fd() uintptr { return vfs.InvalidFd }

// info is an os.FileInfo with a name and a size.
type info struct {
	name string
	size int64
}

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) Mode() fs.FileMode  { return 0o600 }
func (i info) ModTime() time.Time { return time.Time{} }
func (i info) IsDir() bool        { return false }
func (i info) Sys() any           { return nil }
