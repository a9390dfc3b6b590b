package space

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// minInodes is the number of free inodes below which a file system counts as full. The rest are for
// the small files that elections and drops replace.
const minInodes = 8

// Measure returns the status of the file system at dir, with only its space and its inodes. One
// that is out of inodes has no free bytes, because the log and the snapshots need new files.
func Measure(fsys vfs.FS, dir string) (s core.DiskStatus) {
	s.FreeBytes, s.SizeBytes = vfs.SpaceOf(fsys, dir)
	if own, ok := fsys.(interface{ Inodes(string) (_, _ uint64) }); ok {
		s.FreeInodes, s.Inodes = own.Inodes(dir)
	} else if fsys == vfs.OS() {
		s.FreeInodes, s.Inodes = hostInodes(dir)
	}
	if s.Inodes > 0 && s.FreeInodes < minInodes {
		s.FreeBytes, s.OutOfInodes = 0, true
	}
	return s
}

// Status is Measure for this disk, with its reserve.
func (d *Disk) Status() core.DiskStatus {
	s := Measure(d.fs, d.dir)
	if s.SizeBytes > 0 {
		s.FreeBytes += uint64(d.retainedBytes())
		s.ReserveBytes = uint64(d.Reserve(int64(min(s.SizeBytes, capacity.MaxDiskBytes))))
	}
	return s
}
