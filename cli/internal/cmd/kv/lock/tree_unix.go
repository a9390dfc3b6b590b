//go:build unix

package lock

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// lingerTime is the time that processes which outlive the command have before SIGTERM, and again
// before SIGKILL. They may be flushing its output, or cleaning up after Ctrl-C.
const lingerTime = time.Second

// tree is a job: the command and all other descendants of the keeper.
type tree struct {
	family
	log      io.Writer
	group    int            // the process group of the front
	children chan os.Signal // gets SIGCHLD
	killOnce sync.Once
	name     string // of the command

	mu      sync.Mutex
	pid     int // of the command; zero: it has ended, and the number may be used again
	outcome outcome
}

func newTree(f family, log io.Writer) *tree {
	t := &tree{family: f, log: log, children: make(chan os.Signal, 1)}
	t.group, _ = unix.Getpgid(0)
	signal.Notify(t.children, syscall.SIGCHLD)
	return t
}

// start starts the command. As in a shell, a file without #! is a script for sh.
func (t *tree) start(c *exec.Cmd) error {
	runtime.LockOSThread() // the end of this thread would kill the command; see commandAttributes
	err := c.Start()
	if errors.Is(err, syscall.ENOEXEC) {
		c = &exec.Cmd{
			Path: "/bin/sh", Args: slices.Concat([]string{"sh", c.Path}, c.Args[1:]), Env: c.Env,
			Stdin: c.Stdin, Stdout: c.Stdout, Stderr: c.Stderr, SysProcAttr: c.SysProcAttr,
		}
		err = c.Start()
	}
	if err == nil {
		t.pid, t.name = c.Process.Pid, filepath.Base(c.Path)
	}
	return err
}

// reap collects the children that have ended. It reports whether the command runs, and whether any
// child does.
func (t *tree) reap() (hasCommand, hasChild bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil); {
		case err == syscall.EINTR:
		case pid <= 0:
			return t.pid != 0, err == nil
		case pid == t.pid:
			t.pid, t.outcome = 0, outcomeOf(status)
			select {
			case t.children <- syscall.SIGCHLD: // wait may not be the caller
			default:
			}
		}
	}
}

func (t *tree) isEmpty() bool {
	_, hasChild := t.reap()
	return !hasChild && (t.hasOrphans || len(t.members()) == 0)
}

func (t *tree) wait() exit.Code {
	for runs, _ := t.reap(); runs; runs, _ = t.reap() {
		<-t.children
	}
	for _, end := range []func(){t.stop, t.kill} {
		for limit := time.Now().Add(lingerTime); !t.isEmpty() && time.Now().Before(limit); {
			time.Sleep(pollTime)
		}
		if t.isEmpty() {
			break
		}
		end()
	}
	return t.outcome.Code
}

func (t *tree) signal(s os.Signal) {
	if s == os.Kill {
		t.kill()
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pid == 0 {
		return
	}
	of, isOfGroup := s.(groupSignal)
	if !isOfGroup {
		_ = syscall.Kill(t.pid, s.(syscall.Signal)) // it may belong to another user
	} else if group, err := unix.Getpgid(t.pid); err == nil && group != t.group && group > 1 {
		_ = syscall.Kill(-group, of.number) // it has left the group, as timeout does
	}
}

func (t *tree) stop() {
	if reached, _ := t.send(syscall.SIGTERM); reached == 0 {
		t.endCommand(syscall.SIGTERM) // processes cannot be listed everywhere
	}
}

func (t *tree) kill() {
	t.killOnce.Do(func() {
		t.endCommand(syscall.SIGKILL) // first, as the search may be slow
		t.family.kill(t.log, t.isEmpty)
	})
}

// endCommand sends a signal to the command, if that still runs.
func (t *tree) endCommand(s syscall.Signal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pid != 0 && syscall.Kill(t.pid, s) == nil {
		t.ended.add(t.pid, t.name, unix.SignalName(s))
	}
}
