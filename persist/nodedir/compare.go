package nodedir

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// CompareFile checks that a small file has a content on the disk, not only in the page cache.
// Errors: core.ErrCorrupt, and those of the file system.
func CompareFile(fsys vfs.FS, path string, want []byte) error {
	f, err := pagecache.Open(fsys, path, func(int) error { return nil })
	if err != nil {
		return pagecache.AsDamage(path, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	if size != int64(len(want)) {
		return &core.CorruptError{Path: path, Offset: -1,
			Err: fmt.Errorf("got %d bytes, want %d", size, len(want))}
	}
	got := make([]byte, size)
	if _, err := f.ReadAt(got, 0); err != nil {
		return pagecache.AsDamage(path, err)
	}
	for i := range got {
		if got[i] != want[i] {
			return &core.CorruptError{Path: path, Offset: int64(i),
				Err: errors.New("the file differs from what the node last wrote or read")}
		}
	}
	return nil
}
