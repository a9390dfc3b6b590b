package archive

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// ErrCold is returned by Bucket.Get for a file that its store has moved to cold storage.
var ErrCold = errors.New("the file is in cold storage")

// Bucket stores files by name. Names have no slashes. Several nodes may use a bucket at the same
// time, but they never write the same name.
type Bucket interface {
	// Put stores the content of r durably. After an error part of it may exist.
	Put(ctx context.Context, name string, r io.Reader) error
	// Get opens a file. The caller closes it.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List calls yield for each file, in any order, and returns its first error.
	List(ctx context.Context, yield func(name string, bytes int64) error) error
	// Delete removes a file. A missing file is not an error.
	Delete(ctx context.Context, name string) error
	// String returns the URL of the bucket, without secrets and parameters.
	String() string
}

// Dir is a Bucket in a directory, which Put creates if needed.
type Dir string

// Put implements Bucket.
func (d Dir) Put(_ context.Context, name string, r io.Reader) error {
	fsys := vfs.OS()
	if err := fsys.MkdirAll(string(d)); err != nil {
		return err
	}
	file, err := fsys.Create(d.path(name))
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.NewOffsetWriter(file, 0), r); err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	return fsys.SyncDir(string(d))
}

// Get implements Bucket.
func (d Dir) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.path(name))
}

// List implements Bucket.
func (d Dir) List(_ context.Context, yield func(string, int64) error) error {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return unlessMissing(err)
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err == nil && !info.IsDir() {
			err = yield(entry.Name(), info.Size())
		}
		if unlessMissing(err) != nil { // another node may have deleted the file
			return err
		}
	}
	return nil
}

// Delete implements Bucket.
func (d Dir) Delete(_ context.Context, name string) error {
	return unlessMissing(os.Remove(d.path(name)))
}

// String implements Bucket.
func (d Dir) String() string { return "file://" + filepath.ToSlash(string(d)) }

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

func (d Dir) has(name string) bool {
	_, err := os.Stat(d.path(name))
	return err == nil
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
