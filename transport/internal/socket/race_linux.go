//go:build race

package socket

import "syscall"

// call reads or writes once, by the functions that report their accesses to the race detector.
func call(number, fd uintptr, p []byte) (int, syscall.Errno) {
	do := syscall.Write
	if number == syscall.SYS_READ {
		do = syscall.Read
	}
	n, err := do(int(fd), p)
	errno, _ := err.(syscall.Errno)
	return max(n, 0), errno
}
