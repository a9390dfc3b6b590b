package records

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// descriptors is the directory in which Linux lists the open files of the process.
const descriptors = "/proc/self/fd"

// openFiles detects that another process has removed a file of a store that makes its own system
// calls. Such a store removes files too, so a removal counts only if the file stays open for
// writing from one check to the next, and
//
//   - it was written in between, or
//   - the store has no other file with data open for writing.
//
// Without the directory descriptors, it detects nothing.
type openFiles struct {
	dir string // of the store

	mu    sync.Mutex
	named []namedFile // in dir at the last check, or gone from it but open
}

// namedFile is a file with its state at the last check.
type namedFile struct {
	os.FileInfo
	path   string
	isGone bool
}

// in returns the entry of list for the same file.
func (f namedFile) in(list []namedFile) (namedFile, bool) {
	i := slices.IndexFunc(list, func(g namedFile) bool { return os.SameFile(f.FileInfo, g.FileInfo) })
	if i < 0 {
		return namedFile{}, false
	}
	return list[i], true
}

// check compares the directory with its state at the last call. Errors: core.ErrCorrupt.
func (o *openFiles) check() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	present := filesBelow(o.dir)
	gone := slices.DeleteFunc(slices.Clone(o.named), func(f namedFile) bool {
		_, ok := f.in(present)
		return ok
	})
	if len(gone) == 0 { // usually; a node may have too many connections to list them each time
		o.named = present
		return nil
	}
	writers := openForWriting()
	hasOther := slices.ContainsFunc(present, func(f namedFile) bool {
		_, ok := f.in(writers)
		return ok && f.Size() > 0
	})
	for _, was := range gone {
		is, ok := was.in(writers)
		if !ok {
			continue
		}
		isWritten := is.Size() != was.Size() || !is.ModTime().Equal(was.ModTime())
		if was.isGone && (isWritten || !hasOther && is.Size() > 0) {
			return removed(was.path + " is gone")
		}
		present = append(present, namedFile{is.FileInfo, was.path, true})
	}
	o.named = present
	return nil
}

// filesBelow returns the regular files below a directory, which may be a link. It omits those that
// it cannot stat.
func filesBelow(dir string) (files []namedFile) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			path := filepath.Join(dir, name)
			if info, err := os.Stat(path); err == nil {
				files = append(files, namedFile{FileInfo: info, path: path})
			}
		}
		return nil
	})
	return files
}

// openForWriting returns the regular files that the process has open for writing.
func openForWriting() (files []namedFile) {
	entries, _ := os.ReadDir(descriptors) // none on other systems
	for _, entry := range entries {
		path := filepath.Join(descriptors, entry.Name())
		file, err := os.Stat(path)
		if err != nil || !file.Mode().IsRegular() {
			continue
		}
		if link, err := os.Lstat(path); err == nil && link.Mode()&0o200 != 0 {
			files = append(files, namedFile{FileInfo: file})
		}
	}
	return files
}
