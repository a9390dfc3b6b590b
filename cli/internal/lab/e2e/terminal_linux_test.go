package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// terminal is a program on a pseudo-terminal, in a directory of its own.
type terminal struct {
	t      *testing.T
	dir    string
	master *os.File
	screen output
	seen   int // the length of the screen that await has passed
}

// openTerminal starts a program. All processes in dir are killed at the end of the test.
func openTerminal(t *testing.T, dir string, variables []string, words ...string) *terminal {
	t.Helper()
	command := patient(exec.Command("env", append([]string{"--default-signal"}, words...)...))
	command.Dir, command.Env = dir, append(command.Env, variables...)
	master, err := pty.StartWithSize(command, &pty.Winsize{Rows: 24, Cols: 200})
	if err != nil {
		t.Fatal(err)
	}
	term := &terminal{t: t, dir: dir, master: master}
	go func() { _, _ = io.Copy(&term.screen, master) }() // ends with the last process
	t.Cleanup(func() {
		entries, _ := os.ReadDir("/proc")
		for _, e := range entries {
			if pid, err := strconv.Atoi(e.Name()); err == nil && term.runs(pid) {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
		_ = command.Process.Kill()
		_ = command.Wait()
		master.Close()
		if t.Failed() {
			t.Logf("the terminal shows:\n%s", term.screen.String())
		}
	})
	return term
}

// runs reports whether a process of this terminal has not ended.
func (m *terminal) runs(pid int) bool {
	dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
	return dir == m.dir
}

func (m *terminal) press(keys string) {
	m.t.Helper()
	if _, err := m.master.WriteString(keys); err != nil {
		m.t.Fatal(err)
	}
}

// await waits until the screen shows a text, and returns what has appeared before it.
func (m *terminal) await(text string) (before string) {
	m.t.Helper()
	Eventually(m.t, fmt.Sprintf("%q on the terminal", text), func() (found bool) {
		before, _, found = strings.Cut(m.screen.String()[m.seen:], text)
		return found
	})
	m.seen += len(before) + len(text)
	return before
}

// foreground returns the process group that has the terminal.
func (m *terminal) foreground() int {
	m.t.Helper()
	group, err := unix.IoctlGetInt(int(m.master.Fd()), unix.TIOCGPGRP)
	if err != nil {
		m.t.Fatal(err)
	}
	return group
}

func (m *terminal) kill(pid int, s syscall.Signal) {
	m.t.Helper()
	if err := syscall.Kill(pid, s); err != nil && err != syscall.ESRCH {
		m.t.Fatal(err)
	}
}

// pid returns the number that a process has written to the file pid.
func (m *terminal) pid() (pid int) {
	m.t.Helper()
	Eventually(m.t, "the file pid", func() bool {
		content, _ := os.ReadFile(filepath.Join(m.dir, "pid"))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(content)))
		return pid > 0
	})
	return pid
}

func (m *terminal) awaitStopped(pid int) {
	m.t.Helper()
	Eventually(m.t, "a stop", func() bool { return testcluster.StatOf(pid).State == "T" })
}
