package vfs

import "syscall"

func space(dir string) (free, size uint64) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0
	}
	return spaceIn(&s)
}

// spaceIn converts blocks to bytes. POSIX counts them in units of Frsize. Bsize is the preferred
// size of a transfer, which on virtiofs is 256 times as large.
func spaceIn(s *syscall.Statfs_t) (free, size uint64) {
	unit := uint64(s.Frsize)
	return s.Bavail * unit, s.Blocks * unit
}
