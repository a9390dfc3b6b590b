package lock

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOrphanThatHasEndedByItselfIsNotNamed(t *testing.T) {
	orphans := family{ended: &endedList{}}
	zombie := func(script string) int {
		c := exec.Command("sh", "-c", script)
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		var err error = unix.EINTR
		for err == unix.EINTR {
			err = unix.Waitid(unix.P_PID, c.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		return c.Process.Pid
	}
	zombie("exit 0")
	zombie("kill -TERM $$")
	killed := zombie("kill -KILL $$")
	want := fmt.Sprintf("warning: lock has ended process %d (sh) by SIGKILL\n", killed)
	var log strings.Builder
	orphans.killOrphans(&log)
	if log.String() != want {
		t.Errorf("got %q, want %q", log.String(), want)
	}
}
