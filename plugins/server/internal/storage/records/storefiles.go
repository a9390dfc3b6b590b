package records

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// storeFiles is the file system of the host for a store. It tracks the files that the store has
// used and not removed, so that check detects when another process removes one. Writes to a removed
// file succeed, and are lost when the node stops.
type storeFiles struct {
	vfs.FS
	dir string // of the store; files elsewhere are not tracked

	untracked openFiles // for a store that uses no file through this file system

	mu    sync.Mutex          // held during an operation, so that files agrees with the directory
	files map[string]vfs.File // by path, with the newest handle for writing, if any
}

func newStoreFiles(dir string) *storeFiles {
	return &storeFiles{
		FS: vfs.OS(), dir: filepath.Clean(dir), untracked: openFiles{dir: dir},
		files: map[string]vfs.File{},
	}
}

// tracker is the vfs.Tracker that a store gets. Tracking is the store's choice, because one that
// also removes files by other means would be reported as damaged.
type tracker struct {
	vfs.FS
	files *storeFiles
}

// Tracked implements vfs.Tracker.
func (t tracker) Tracked() vfs.FS { return t.files }

// Space passes on vfs.SpaceOf.
func (t tracker) Space(dir string) (free, size uint64) { return vfs.SpaceOf(t.FS, dir) }

// Space passes on vfs.SpaceOf.
func (s *storeFiles) Space(dir string) (free, size uint64) { return vfs.SpaceOf(s.FS, dir) }

// Create implements vfs.FS.
func (s *storeFiles) Create(path string) (vfs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file, err := s.FS.Create(path)
	return file, s.track(path, file, err)
}

// OpenReadWrite implements vfs.FS.
func (s *storeFiles) OpenReadWrite(path string) (vfs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file, err := s.FS.OpenReadWrite(path)
	return file, s.track(path, file, err)
}

// Open implements vfs.FS.
func (s *storeFiles) Open(path string) (vfs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file, err := s.FS.Open(path)
	return file, s.track(path, nil, err)
}

// Size implements vfs.FS. It tracks the file too, because a store may open old files on demand.
func (s *storeFiles) Size(path string) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	size, err := s.FS.Size(path)
	return size, s.track(path, nil, err)
}

// Remove implements vfs.FS.
func (s *storeFiles) Remove(path string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.untrack(path)
	return s.FS.Remove(path)
}

// Rename implements vfs.FS.
func (s *storeFiles) Rename(from, to string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.FS.Rename(from, to); err != nil {
		return err
	}
	writer := s.files[filepath.Clean(from)]
	s.untrack(from)
	s.untrack(to)
	return s.track(to, writer, nil)
}

// track tracks a file unless its operation has failed, and returns the error of that operation.
func (s *storeFiles) track(path string, writer vfs.File, err error) error {
	path = filepath.Clean(path)
	if err == nil && isBelow(path, s.dir) && (writer != nil || s.files[path] == nil) {
		s.files[path] = writer
	}
	return err
}

// untrack untracks a file, or a directory with its files.
func (s *storeFiles) untrack(path string) {
	path = filepath.Clean(path)
	maps.DeleteFunc(s.files, func(p string, _ vfs.File) bool { return p == path || isBelow(p, path) })
}

func isBelow(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, dir)
	return ok && rest != "" && os.IsPathSeparator(rest[0])
}

// check checks that the tracked files exist, and that those which are open for writing were not
// replaced. It skips temporary files, which hold nothing acknowledged. Errors: as checkFile.
func (s *storeFiles) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.files) == 0 {
		return s.untracked.check()
	}
	for path, writer := range s.files {
		var was os.FileInfo
		if open, ok := writer.(interface{ Stat() (os.FileInfo, error) }); ok {
			was, _ = open.Stat() // nil if the store has closed it
		}
		if err := checkFile(path, was); err != nil && filepath.Ext(path) != ".tmp" {
			return err
		}
	}
	return nil
}
