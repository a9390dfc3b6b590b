package server

import (
	"math"
	"syscall"
)

// diskSpace returns the space that is free for this process in a file system, and the size of the
// file system. Zeros mean that they are unknown.
func diskSpace(dir string) (free, size uint64) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0
	}
	unit := uint64(s.Bsize)
	return s.Bavail * unit, s.Blocks * unit
}

// maxFiles returns the limit of open files of this process.
func maxFiles() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil || r.Cur > math.MaxInt32 {
		return math.MaxInt32
	}
	return int(r.Cur)
}
