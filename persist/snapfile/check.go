package snapfile

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
)

// Check reads the body that meta describes from the disk, not from the page cache. It calls pace as
// core.CheckedStore.Check does. Errors: core.ErrCorrupt, also for a body that is missing; those of
// pace and of the file system.
func (d *Directory) Check(g core.GroupID, meta core.SnapshotMeta, pace func(int) error) error {
	n := name{g, meta.Position}
	f, err := pagecache.Open(d.fs, d.path(n), pace)
	if err != nil {
		return pagecache.AsDamage(d.path(n), err)
	}
	defer f.Close()
	f.ReadsAhead = true
	r := &reader{file: f, name: n, path: d.path(n)}
	if err = r.open(); err == nil && (r.size != meta.Size || r.checksum != meta.Checksum) {
		err = r.corrupt(-1, fmt.Errorf("got size %d and checksum %x, want %d and %x",
			r.size, r.checksum, meta.Size, meta.Checksum))
	}
	for number := int64(0); err == nil && number*blockBytes < r.size; number++ {
		err = r.load(number)
	}
	return pagecache.AsDamage(r.path, err)
}
