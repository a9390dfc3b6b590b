//go:build !race

package aio

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func newSyncer(t *testing.T) (*Syncer, *os.File) {
	s, err := New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return s, f
}

// submit gives the kernel another request than a sync, whose outcome a test controls.
func submit(t *testing.T, s *Syncer, op uint16, fd, buf uintptr, length uint64) {
	request := s.request
	request.op, request.fd = op, uint32(fd)
	words := (*[8]uint64)(unsafe.Pointer(&request))
	words[3], words[4] = uint64(buf), length
	list := [1]*iocb{&request}
	n, _, errno := syscall.Syscall(unix.SYS_IO_SUBMIT, s.context, 1, uintptr(unsafe.Pointer(&list)))
	if n != 1 {
		t.Fatal(errno)
	}
}

func TestSyncTakesItsEventAndAllocatesNothing(t *testing.T) {
	s, f := newSyncer(t)
	block := make([]byte, 512)
	allocs := testing.AllocsPerRun(200, func() {
		_, err := f.WriteAt(block, 0)
		if err = errors.Join(err, s.Sync(f)); err != nil {
			t.Fatal(err)
		}
	})
	if left := s.collect(0); allocs != 0 || left {
		t.Errorf("%v allocations, an event is left: %v", allocs, left)
	}
}

func TestErrorOfTheKernelIsReturned(t *testing.T) {
	s, f := newSyncer(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	if _, err := f.WriteString("x"); err != nil {
		t.Fatal(err)
	}
	const opRead, unmapped = 0, 8
	submit(t, s, opRead, f.Fd(), unmapped, 1)
	if err := s.wait("file"); !errors.Is(err, syscall.EFAULT) || errors.Is(err, ErrRefused) {
		t.Errorf("got %v, want EFAULT", err)
	}
	if err := s.Sync(full); !errors.Is(err, ErrRefused) {
		t.Errorf("a file without fdatasync: got %v, want %v", err, ErrRefused)
	}
}

func TestUnreadResultFailsAllLaterSyncs(t *testing.T) {
	s, f := newSyncer(t)
	s.done.SetReadDeadline(time.Unix(1, 0))
	first := s.Sync(f)
	s.done.SetReadDeadline(time.Time{})
	if second := s.Sync(f); first == nil || second != first || errors.Is(first, ErrRefused) {
		t.Errorf("got %v, then %v, want one error twice", first, second)
	}
}
