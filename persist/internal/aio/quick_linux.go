package aio

import (
	"syscall"
	"time"
)

// slowCall is the duration from which a system call counts as delayed.
const slowCall = 10 * time.Millisecond

// quickCall makes a system call that returns at once, unless a tracer or a sandbox delays it.
//
// The call is raw, because the runtime would otherwise often pass the processor to another thread,
// which costs a node with one processor several percent of its writes. But a delayed raw call stops
// that whole node, which then cannot tell that only its disk is slow. So the call after a slow one
// goes through the runtime.
type quickCall struct{ wasSlow bool }

// do makes the call.
//
//go:uintptrescapes
func (c *quickCall) do(trap, a1, a2, a3, a4, a5 uintptr) (n uintptr, errno syscall.Errno) {
	began := time.Now()
	if c.wasSlow {
		n, _, errno = syscall.Syscall6(trap, a1, a2, a3, a4, a5, 0)
	} else {
		n, _, errno = syscall.RawSyscall6(trap, a1, a2, a3, a4, a5, 0)
	}
	c.wasSlow = time.Since(began) >= slowCall
	return n, errno
}
