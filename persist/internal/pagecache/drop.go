package pagecache

import (
	"os"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// hostFile is a file of the host. Other files have no pages.
type hostFile interface{ Fd() uintptr }

// PageBytes returns the length of the smallest page in which a file is cached, or zero if DropFrom
// has no effect on the file.
func PageBytes(f vfs.File) int64 {
	if _, ok := f.(hostFile); !ok || !canDrop {
		return 0
	}
	return int64(os.Getpagesize())
}

// DropFrom evicts the clean pages of a file that begin at off or later. It is only advice: pages
// that are being read stay, and so do all if the system refuses.
func DropFrom(f vfs.File, off int64) {
	if host, ok := f.(hostFile); ok {
		dropFrom(host.Fd(), off)
	}
}
