package archive

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Folders is a Bucket that has folders. In any other Bucket, the files of the folder a/b have names
// that begin with "a.b.".
type Folders interface {
	// Folder returns the bucket at a path, whose parts are separated by slashes. List of the outer
	// bucket does not yield its files. It may be called from several goroutines, and does not block.
	Folder(path string) Bucket
}

// FolderLister is a Bucket that can list its folders. A restore then finds those of the log whose
// markers are missing.
type FolderLister interface {
	// ListFolders calls yield for each folder directly in the bucket, in any order, and returns its
	// first error.
	ListFolders(ctx context.Context, yield func(name string) error) error
}

// ListFolders implements FolderLister.
func (d Dir) ListFolders(_ context.Context, yield func(string) error) error {
	entries, err := os.ReadDir(string(d))
	for _, entry := range entries {
		if entry.IsDir() {
			if err := yield(entry.Name()); err != nil {
				return err
			}
		}
	}
	return unlessMissing(err)
}

// Folder implements Folders.
func (d Dir) Folder(path string) Bucket { return Dir(d.path(filepath.FromSlash(path))) }

// folderOf returns the bucket with the backups of a machine.
func folderOf(b Bucket, machine string) Bucket { return folderAt(b, "machines/"+machine) }

// folderAt is Folders.Folder for any bucket.
func folderAt(b Bucket, path string) Bucket {
	if f, ok := b.(Folders); ok {
		return f.Folder(path)
	}
	return prefixed{b, strings.ReplaceAll(path, "/", ".") + "."}
}

// prefixed is a Bucket of the files of another whose names have a prefix.
type prefixed struct {
	outer  Bucket
	prefix string
}

// Put implements Bucket.
func (p prefixed) Put(ctx context.Context, name string, r io.Reader) error {
	return p.outer.Put(ctx, p.prefix+name, r)
}

// Get implements Bucket.
func (p prefixed) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return p.outer.Get(ctx, p.prefix+name)
}

// List implements Bucket.
func (p prefixed) List(ctx context.Context, yield func(string, int64) error) error {
	return p.outer.List(ctx, func(name string, bytes int64) error {
		if name, ok := strings.CutPrefix(name, p.prefix); ok {
			return yield(name, bytes)
		}
		return nil
	})
}

// Delete implements Bucket.
func (p prefixed) Delete(ctx context.Context, name string) error {
	return p.outer.Delete(ctx, p.prefix+name)
}

// String implements Bucket.
func (p prefixed) String() string { return p.outer.String() + "/" + p.prefix + "*" }
