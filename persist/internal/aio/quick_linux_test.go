package aio

import (
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestCallAfterASlowOneFreesTheProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var c quickCall
	// A signal can shorten a call, and a busy host can lengthen one.
	repeatUntil := func(wasSlow bool, trap uintptr, length *unix.Timespec) {
		for range 1000 {
			c.do(trap, uintptr(unsafe.Pointer(length)), 0, 0, 0, 0)
			if c.wasSlow == wasSlow {
				return
			}
		}
		t.Fatalf("system call %d: got wasSlow %v, want %v", trap, c.wasSlow, wasSlow)
	}
	repeatUntil(true, unix.SYS_NANOSLEEP, new(unix.NsecToTimespec(int64(2*slowCall))))

	// The read returns only if the goroutine runs meanwhile.
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	written := make(chan error)
	go func() {
		_, err := unix.Write(fd, []byte{1, 0, 0, 0, 0, 0, 0, 1})
		written <- err
	}()
	var count uint64
	n, errno := c.do(unix.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&count)), 8, 0, 0)
	if err := <-written; err != nil || n != 8 {
		t.Fatalf("got %d bytes, %v; the write: %v", n, errno, err)
	}

	repeatUntil(false, unix.SYS_GETPID, nil)
}
