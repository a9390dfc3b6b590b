package aio

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Syncer syncs one file at a time. Its methods must not overlap.
type Syncer struct {
	context uintptr
	done    *os.File // an eventfd, which the kernel signals
	poller  syscall.RawConn
	attempt func(uintptr) bool // collect, so that a sync allocates nothing
	request iocb
	list    [1]*iocb // of request
	event   ioEvent
	noWait  syscall.Timespec // zero
	errno   syscall.Errno    // of io_getevents
	lost    error            // the result of a sync is unknown

	submit, getEvents quickCall
}

// iocb and ioEvent are the structs of linux/aio_abi.h.
type iocb struct {
	_, _           uint64
	op, _          uint16
	fd             uint32
	_, _, _, _     uint64
	flags, eventFD uint32
}

type ioEvent struct {
	_, _      uint64
	result, _ int64
}

// Constants of linux/aio_abi.h.
const (
	opFdatasync = 3
	flagEventFD = 1
)

// New returns a Syncer. Errors: ErrRefused.
func New() (*Syncer, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("%w: eventfd: %v", ErrRefused, err)
	}
	s := &Syncer{done: os.NewFile(uintptr(fd), "eventfd")}
	s.request = iocb{op: opFdatasync, flags: flagEventFD, eventFD: uint32(fd)}
	s.list[0], s.attempt = &s.request, s.collect
	s.poller, _ = s.done.SyscallConn() // fails only for a nil file
	_, _, errno := syscall.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&s.context)), 0)
	if errno != 0 {
		_ = s.done.Close() // nothing was written
		return nil, fmt.Errorf("%w: io_setup: %v", ErrRefused, errno)
	}
	// A filter of system calls could allow io_submit, but not the call that returns its result.
	if s.collect(0) {
		s.Close()
		return nil, fmt.Errorf("%w: io_getevents: %v", ErrRefused, s.errno)
	}
	return s, nil
}

// Sync is fdatasync, and returns when the kernel has finished it. Errors: ErrRefused, and those of
// fdatasync. After a sync whose result could not be read, all calls fail, because a later one would
// take that result for its own.
func (s *Syncer) Sync(f *os.File) error {
	if s.lost != nil {
		return s.lost
	}
	s.request.fd = uint32(f.Fd())
	n, errno := s.submit.do(unix.SYS_IO_SUBMIT, s.context, 1, uintptr(unsafe.Pointer(&s.list)), 0, 0)
	if n != 1 {
		return fmt.Errorf("%w: io_submit: %v", ErrRefused, errno)
	}
	return s.wait(f.Name())
}

// wait returns the result of the submitted sync.
func (s *Syncer) wait(path string) error {
	err := s.poller.Read(s.attempt)
	if err == nil && s.errno != 0 {
		err = s.errno
	}
	if err != nil {
		s.lost = &os.PathError{Op: "wait for fdatasync", Path: path, Err: err}
		return s.lost
	}
	if s.event.result != 0 {
		return &os.PathError{Op: "fdatasync", Path: path, Err: syscall.Errno(-s.event.result)}
	}
	return nil
}

// collect reports whether it has taken the event or failed. The poller is edge-triggered, and each
// event is an edge, so the counter of the eventfd is never read.
func (s *Syncer) collect(uintptr) bool {
	for {
		n, errno := s.getEvents.do(unix.SYS_IO_GETEVENTS, s.context, 0, 1,
			uintptr(unsafe.Pointer(&s.event)), uintptr(unsafe.Pointer(&s.noWait)))
		s.errno = errno
		if errno != syscall.EINTR {
			return n != 0
		}
	}
}

// Close frees the Syncer. It does not wait for the kernel.
func (s *Syncer) Close() {
	_ = s.done.Close()                                       // nothing was written
	go syscall.Syscall(unix.SYS_IO_DESTROY, s.context, 0, 0) // ends by itself
}
