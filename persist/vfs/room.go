package vfs

import (
	"errors"
	"slices"
	"syscall"
)

// IsFull reports whether a write has failed for lack of space: the disk is full (ENOSPC), a quota
// is exhausted (EDQUOT), or the file would exceed its limit (EFBIG, as under ulimit -f).
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		errors.Is(err, syscall.EFBIG) ||
		slices.ContainsFunc(fullErrors, func(full error) bool { return errors.Is(err, full) })
}

// Space returns the bytes that are free for this process in the host's file system at dir, and the
// size of that file system. Zeros mean that they are unknown, as on systems other than Linux.
func Space(dir string) (free, size uint64) { return space(dir) }

// SpaceOf is Space for a file system that has a method Space, as that of the host has. For others
// it returns zeros.
func SpaceOf(fsys FS, dir string) (free, size uint64) {
	if d, ok := fsys.(interface{ Space(string) (_, _ uint64) }); ok {
		return d.Space(dir)
	}
	return 0, 0
}

// Space is the function Space; see SpaceOf.
func (osFS) Space(dir string) (free, size uint64) { return space(dir) }
