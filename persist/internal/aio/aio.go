// Package aio runs fdatasync without blocking a thread. It does no other I/O.
//
// A goroutine in a system call holds its thread, and at first its processor: the monitor of the
// runtime has to notice that and wake another thread. A Syncer submits the same fdatasync to the
// kernel (io_submit, from Linux 4.18 on), and waits for it in the poller, as for a socket.
//
// The kernel needs some tens of milliseconds to free a Syncer, also at the exit of a process. So
// only the log has one.
package aio

import "errors"

// ErrRefused is wrapped by New and Sync if the kernel has not begun a sync. The caller can still
// sync in the usual way.
var ErrRefused = errors.New("aio: the system refuses asynchronous syncs")

// File is a file of the host's file system. A wrapper of a vfs.File is no File, so its own Sync is
// never bypassed.
type File interface {
	// SyncBy is Sync, carried out by s.
	SyncBy(s *Syncer) error
}
