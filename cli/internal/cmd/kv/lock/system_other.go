//go:build unix && !linux && !darwin

package lock

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

func executable() (string, error) { return os.Executable() }

func commandAttributes() *syscall.SysProcAttr { return nil }

func adoptOrphans() bool { return false }

// listProcesses asks ps, which has no portable way to show a mark.
func listProcesses(string) (list []process) {
	ps := exec.Command("ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "comm=")
	out, _ := ps.Output() // without it, only the command is known
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		pid, _ := strconv.Atoi(fields[0])
		parent, _ := strconv.Atoi(fields[1])
		if pid > 0 && pid != ps.Process.Pid {
			list = append(list, process{pid: pid, parent: parent, name: strings.Join(fields[2:], " ")})
		}
	}
	return list
}

func isIgnored(syscall.Signal) bool { return false }
