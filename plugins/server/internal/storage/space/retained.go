package space

import "github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"

// Retained is the retained log of a node: files that it does not need. They count as free space,
// and are removed before anything else lacks room.
type Retained interface {
	// Bytes returns the space that the files take.
	Bytes() int64
	// Limit removes files until they take at most this space, and keeps to it until the next call.
	Limit(bytes int64)
}

// SetRetained sets the retained log. It is called before the Disk is shared.
func (d *Disk) SetRetained(r Retained) { d.retained = r }

func (d *Disk) retainedBytes() int64 {
	if d.retained == nil {
		return 0
	}
	return d.retained.Bytes()
}

// limitRetained leaves the retained log the space that is free beyond what the usual pace of
// compaction needs with a machine of this size.
func (d *Disk) limitRetained(largest int64) {
	if d.retained == nil {
		return
	}
	if free, size := d.Space(); size > 0 {
		disk := capacity.Disk{Size: size, Reserve: d.Reserve(size)}
		margin := disk.RetainedMargin(largest) + d.forStore.Load()
		d.retained.Limit(d.retained.Bytes() + free - margin)
	} else {
		d.retained.Limit(capacity.MaxDiskBytes)
	}
}

// dropRetained removes the retained log until the next round, and reports whether there was one.
func (d *Disk) dropRetained() bool {
	if d.retainedBytes() == 0 {
		return false
	}
	d.retained.Limit(0)
	return true
}
