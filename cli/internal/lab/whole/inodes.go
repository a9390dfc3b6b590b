package whole

import (
	"io/fs"
	"syscall"
)

// diskInodes is the number of inodes of a Disk. Only TakeInodes uses them up.
const diskInodes = 100_000

// TakeInodes lets another program take all free inodes, and all that become free later.
func (d *Disk) TakeInodes() { d.lacksInodes.Store(true) }

// Inodes returns the free and all inodes of the disk.
func (v *Volume) Inodes(string) (free, all uint64) {
	if v.disk.lacksInodes.Load() {
		return 0, diskInodes
	}
	return diskInodes / 2, diskInodes
}

// checkInodes returns the error of creating a file, if that needs an inode and there is none.
func (v *Volume) checkInodes(path string) error {
	if !v.disk.lacksInodes.Load() {
		return nil
	}
	if _, err := v.FS.Size(path); err == nil {
		return nil
	}
	return &fs.PathError{Op: "open", Path: path, Err: syscall.ENOSPC}
}
