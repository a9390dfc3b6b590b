// Package pagecache makes the cached content of a file equal to that on the disk.
//
// When Linux cannot write a page, it reports the error to one sync and marks the page clean. Later
// syncs succeed, and reads return the page until it is evicted. So a process cannot tell by reading
// and syncing whether the last write of its predecessor is durable.
//
// Writing the data again is no cure: it may have been acknowledged, and a power cut during the
// write could damage it. A copy of the file needs space, which a full disk lacks. Reset writes
// nothing.
//
// Reader reads past the cache, and DropFrom evicts the end of a file.
package pagecache

import (
	"cmp"
	"errors"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Evicter is a vfs.File that can evict its pages. The files of vfs.Memory and vfs.Faulty implement
// it, and on Linux those of vfs.OS.
type Evicter interface {
	// Evict removes the clean pages of the file from the page cache.
	Evict() error
}

// Reset syncs a file, which writes its dirty pages, and evicts its pages if the system can. Reads
// then return only what is durable. The file must not be mapped, because mapped pages stay.
func Reset(fsys vfs.FS, path string) error {
	f, err := fsys.OpenReadWrite(path)
	if err != nil {
		return err
	}
	if err := cmp.Or(f.Sync(), f.Close()); err != nil {
		return err
	}
	// A file system that wraps its writable files hides their Evict.
	if f, err = fsys.Open(path); err != nil {
		return err
	}
	if e, ok := f.(Evicter); ok {
		err = e.Evict()
	}
	if errors.Is(err, errors.ErrUnsupported) { // a kernel or a sandbox without fadvise
		err = nil
	}
	return cmp.Or(err, f.Close())
}
