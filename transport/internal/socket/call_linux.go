//go:build !race

package socket

import (
	"syscall"
	"unsafe"
)

// call reads or writes once.
func call(number, fd uintptr, p []byte) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))),
		uintptr(len(p)))
	return max(int(n), 0), errno
}
