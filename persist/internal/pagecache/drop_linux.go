package pagecache

import "golang.org/x/sys/unix"

const canDrop = true

func dropFrom(fd uintptr, off int64) {
	_ = unix.Fadvise(int(fd), off, 0, unix.FADV_DONTNEED) // see DropFrom
}
