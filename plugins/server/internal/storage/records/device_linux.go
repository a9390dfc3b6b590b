package records

import (
	"io/fs"
	"syscall"
)

// isSameDevice reports whether two files are on one file system.
func isSameDevice(a, b fs.FileInfo) bool {
	x, isKnown := a.Sys().(*syscall.Stat_t)
	y, ok := b.Sys().(*syscall.Stat_t)
	return !isKnown || !ok || x.Dev == y.Dev
}
