//go:build unix

package supervisor

import "syscall"

// detached returns the attributes of a process that gets no signals from a terminal.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
