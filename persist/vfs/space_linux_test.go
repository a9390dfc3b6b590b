package vfs

import (
	"syscall"
	"testing"
)

func TestSpaceCountsFragments(t *testing.T) {
	virtiofs := syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 16384, Bfree: 512, Bavail: 256}
	if free, size := spaceIn(&virtiofs); free != 1<<20 || size != 64<<20 {
		t.Errorf("got %d of %d bytes free, want %d of %d", free, size, 1<<20, 64<<20)
	}
}
