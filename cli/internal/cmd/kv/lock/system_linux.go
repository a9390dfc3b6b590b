package lock

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// executable returns a path of this program. That in /proc is right even after an upgrade, and
// gives the process a name that killall tidelock does not match.
func executable() (string, error) {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err != nil {
		return exec.LookPath(os.Args[0])
	}
	return self, nil
}

// commandAttributes has the kernel kill the command if front and keeper are killed together.
func commandAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// adoptOrphans makes this process the parent of descendants that lose theirs, if it can.
func adoptOrphans() bool { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil }

// listProcesses lists nothing if /proc is missing, or has the numbers of another namespace.
func listProcesses(string) (list []process) {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // the process may have ended
		// The fields are pid, (name), state and parent; the 20th is the number of threads. The name
		// may have any characters. The state is Z even if only the first thread has ended.
		lo, hi := bytes.IndexByte(stat, '(')+1, bytes.LastIndexByte(stat, ')')
		if fields := bytes.Fields(stat[hi+1:]); lo <= hi && len(fields) >= 18 {
			parent, _ := strconv.Atoi(string(fields[1]))
			threads, _ := strconv.Atoi(string(fields[17]))
			list = append(list, process{
				pid: pid, parent: parent, name: string(stat[lo:hi]),
				isZombie: fields[0][0] == 'Z' && threads <= 1,
			})
		}
	}
	return list
}

// isIgnored is signal.Ignored for the signals of job control, which that does not know about.
func isIgnored(s syscall.Signal) bool {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := bytes.Cut(status, []byte("\nSigIgn:"))
	var mask uint64
	_, _ = fmt.Sscanf(string(rest), "%x", &mask) // without /proc, none is ignored
	return mask>>(s-1)&1 != 0
}
