package records

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxSmallBytes is the length of the largest small file that a node accepts.
const maxSmallBytes = 16 << 20

// smallNames are the small files that a start reads.
var smallNames = []string{
	nodedir.IdentityName, nodedir.RunsName, nodedir.ReplicasName, nodedir.AuditName,
	nodedir.DigestsName, nodedir.BackupsName,
}

// copies is a file system that keeps the content of the small files: as it was at the start, or as
// vfs.WriteFile has last written it.
type copies struct {
	vfs.FS

	mu       sync.Mutex
	contents map[string][]byte // by name; never modified
	created  *copiedFile       // the last one; each write holds Records.mu
}

// newCopies reads the small files of a directory. The start reports those that cannot be read.
func newCopies(fsys vfs.FS, dir string) *copies {
	c := &copies{FS: fsys, contents: map[string][]byte{}}
	for _, name := range smallNames {
		if content, err := vfs.ReadFile(fsys, filepath.Join(dir, name), maxSmallBytes); err == nil {
			c.contents[name] = content
		}
	}
	return c
}

// Create implements vfs.FS.
func (c *copies) Create(path string) (vfs.File, error) {
	file, err := c.FS.Create(path)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.created = &copiedFile{File: file, path: path}
	return c.created, nil
}

// Rename implements vfs.FS.
func (c *copies) Rename(from, to string) error {
	if err := c.FS.Rename(from, to); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	name := filepath.Base(to)
	delete(c.contents, name)
	if f := c.created; f != nil && f.path == from && slices.Contains(smallNames, name) {
		c.contents[name] = f.content
	}
	return nil
}

// forget excludes a file from checks and repairs.
func (c *copies) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.contents, name)
}

func (c *copies) content(name string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.contents[name]
}

// copiedFile is a file that keeps what is written to it.
type copiedFile struct {
	vfs.File
	path    string
	content []byte
}

// WriteAt implements vfs.File.
func (f *copiedFile) WriteAt(p []byte, off int64) (int, error) {
	f.content = append(f.content[:off], p...)
	return f.File.WriteAt(p, off)
}

// SmallFiles checks and repairs the small files of a running node.
type SmallFiles struct{ r *Records }

// SmallFiles returns the small files of the data directory.
func (r *Records) SmallFiles() SmallFiles { return SmallFiles{r} }

// Names lists the files that the directory must have.
func (s SmallFiles) Names() []string {
	c := s.r.copies
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.contents))
}

// Check compares a file with what the node has last written or read. Errors: core.ErrCorrupt, and
// those of the file system.
func (s SmallFiles) Check(name string) error {
	r := s.r
	r.mu.Lock()
	defer r.mu.Unlock()
	return nodedir.CompareFile(r.fs, filepath.Join(r.dir, name), r.copies.content(name))
}

// Rewrite writes a file again, unless the directory was removed or replaced.
func (s SmallFiles) Rewrite(name string) error {
	r := s.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if !s.isInPlace() {
		return fmt.Errorf("the data directory %s was removed or replaced while the node ran", r.dir)
	}
	path := filepath.Join(r.dir, name)
	err := r.withRoom(func() error { return vfs.WriteFile(r.fs, path, r.copies.content(name)) })
	if err == nil && r.held[path] != nil {
		err = r.held.open(path) // writing has replaced the file
	}
	return err
}

// isInPlace reports whether the directory of the store is still the same, or, if there is none,
// the identity. The caller holds mu.
func (s SmallFiles) isInPlace() bool {
	if store := s.r.held[s.r.store]; store != nil {
		return heldFiles{s.r.store: store}.check() == nil
	}
	return s.r.held.check() == nil
}

// removal is the error of a file that another process has removed or replaced.
type removal struct {
	error
	how string
}

func (r removal) Unwrap() error { return r.error }

// Removal returns what an error of Records.Present says about a single file, if the directory is
// still in place; else nil.
func (s SmallFiles) Removal(err error) error {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	if r, ok := errors.AsType[removal](err); ok && s.isInPlace() {
		return nodedir.Corrupt(errors.New(r.how))
	}
	return nil
}
