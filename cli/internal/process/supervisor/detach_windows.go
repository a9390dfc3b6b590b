package supervisor

import "syscall"

// detachedProcess is DETACHED_PROCESS, which package syscall lacks.
const detachedProcess = 0x8

// detached returns the attributes of a process that has no console.
func detached() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP | detachedProcess}
}
