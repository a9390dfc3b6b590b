package lock

import (
	"bytes"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func executable() (string, error) { return os.Executable() }

func commandAttributes() *syscall.SysProcAttr { return nil }

func adoptOrphans() bool { return false }

// listProcesses lists all processes, and marks the orphans with a mark in their environment.
func listProcesses(mark string) (list []process) {
	const zombie = 5 // SZOMB
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for _, k := range all {
		p := process{pid: int(k.Proc.P_pid), parent: int(k.Eproc.Ppid), isZombie: k.Proc.P_stat == zombie}
		p.name = unix.ByteSliceToString(k.Proc.P_comm[:])
		if mark != "" && p.parent == 1 {
			environment, _ := unix.SysctlRaw("kern.procargs2", p.pid) // it may be another user's
			p.isMarked = bytes.Contains(environment, []byte(mark))
		}
		list = append(list, p)
	}
	return list
}

// isIgnored is signal.Ignored for the signals of job control, which that does not know about.
func isIgnored(s syscall.Signal) bool {
	k, err := unix.SysctlKinfoProc("kern.proc.pid", os.Getpid())
	return err == nil && k.Proc.P_sigignore>>(s-1)&1 != 0
}
