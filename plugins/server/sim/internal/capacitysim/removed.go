package capacitysim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxFreeDelay bounds the time that a file system takes to free a file in the background. It is
// longer than a round of the guard, so some measurements miss what the last round has removed.
const maxFreeDelay = 300 * millisecond

// removed has the files of a disk that have lost their names, but still take space: as long as they
// are open, and then for a delay.
type removed struct {
	clock core.Clock
	delay core.Instant

	open      map[string]*openFile // those that still have a name
	openBytes int64                // of those that have none
	closed    []closedFile         // the oldest first
}

type openFile struct {
	handles int
	bytes   int64 // once it is removed
}

type closedFile struct {
	freeAt core.Instant
	bytes  int64
}

// add is called when a file of this size loses its name.
func (r *removed) add(path string, bytes int64) {
	if f := r.open[path]; f != nil && f.handles > 0 {
		f.bytes, r.openBytes = bytes, r.openBytes+bytes
	} else {
		r.freeLater(bytes)
	}
	delete(r.open, path)
}

func (r *removed) freeLater(bytes int64) {
	r.closed = append(r.closed, closedFile{r.clock.Now() + r.delay, bytes})
}

// freeing returns the space of the files that are closed, and not free yet.
func (r *removed) freeing() (bytes int64) {
	now := r.clock.Now()
	r.closed = slices.DeleteFunc(r.closed, func(f closedFile) bool { return f.freeAt <= now })
	for _, f := range r.closed {
		bytes += f.bytes
	}
	return bytes
}

// closeAll is called when a process has ended.
func (r *removed) closeAll() {
	r.freeLater(r.openBytes)
	r.open, r.openBytes = map[string]*openFile{}, 0
}

// handle is a file that a process has opened.
type handle struct {
	vfs.File
	of      *openFile
	removed *removed
}

// Close implements vfs.File.
func (h handle) Close() error {
	if h.of.handles--; h.of.handles == 0 {
		h.removed.openBytes -= h.of.bytes
		h.removed.freeLater(h.of.bytes)
	}
	return h.File.Close()
}

// Create implements vfs.FS.
func (v volume) Create(path string) (vfs.File, error) {
	v.unlink(path)
	return v.hold(path, v.FS.Create)
}

// Open implements vfs.FS.
func (v volume) Open(path string) (vfs.File, error) { return v.hold(path, v.FS.Open) }

// OpenReadWrite implements vfs.FS.
func (v volume) OpenReadWrite(path string) (vfs.File, error) {
	return v.hold(path, v.FS.OpenReadWrite)
}

// Remove implements vfs.FS.
func (v volume) Remove(path string) error {
	v.unlink(path)
	return v.FS.Remove(path)
}

// Rename implements vfs.FS.
func (v volume) Rename(from, to string) error {
	v.unlink(to)
	open := v.disk.removed.open
	open[to] = open[from]
	delete(open, from)
	return v.FS.Rename(from, to)
}

// unlink is called before the file of a name, if there is one, is removed or replaced.
func (v volume) unlink(path string) {
	if size, err := v.disk.files.Size(path); err == nil {
		v.disk.removed.add(path, inBlocks(size))
	}
}

// hold opens a file, and counts the handle.
func (v volume) hold(path string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	r := &v.disk.removed
	if r.open[path] == nil {
		r.open[path] = new(openFile)
	}
	r.open[path].handles++
	return handle{f, r.open[path], r}, nil
}
