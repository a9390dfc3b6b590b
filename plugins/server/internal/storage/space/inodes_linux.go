package space

import "syscall"

// hostInodes returns the free and all inodes of the file system at dir. Zeros mean that they are
// unknown, or that there is no fixed number, as with btrfs.
func hostInodes(dir string) (free, all uint64) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0
	}
	return s.Ffree, s.Files
}
