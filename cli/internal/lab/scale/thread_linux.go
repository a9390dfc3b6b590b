package main

import (
	"syscall"
	"unsafe"
)

// threadTime returns the processor time of the calling thread, in nanoseconds.
func threadTime() int64 {
	const thread = 3 // CLOCK_THREAD_CPUTIME_ID
	var t syscall.Timespec
	_, _, _ = syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, thread, uintptr(unsafe.Pointer(&t)), 0)
	return t.Nano()
}
