//go:build unix

package lock

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// passedOn returns the signals that are passed on to the command.
func passedOn() []os.Signal {
	return []os.Signal{
		syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1,
		syscall.SIGUSR2,
	}
}

// watchdogScript kills its process group when its input ends, which is when this process does, by
// SIGKILL too. It prints a line once it is safe from the signals that are passed on.
const watchdogScript = `trap '' INT TERM HUP QUIT USR1 USR2 TTIN TTOU; echo; read _; kill -KILL 0`

// group is a job: a process group with the command and a watchdog.
type group struct {
	command, watchdog *exec.Cmd // the watchdog may be nil
	terminal          *os.File  // that the group has been given; may be nil

	mu sync.Mutex
	id int // zero: the group has ended, and its number may be used again
}

// start starts a command in a new process group. If its input is a terminal that this process may
// read, the group gets that. Neither can be suspended by Ctrl-Z, as the lock would expire.
func start(command *exec.Cmd, log io.Writer) (*group, error) {
	signal.Ignore(syscall.SIGTSTP)
	g := &group{command: command}
	if err := g.startWatchdog(); err != nil {
		fmt.Fprintf(log, "warning: the command goes on if this process is killed: %v\n", err)
	}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.id}
	if in, ok := command.Stdin.(*os.File); ok {
		owner, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCGPGRP)
		if own, _ := unix.Getpgid(0); err == nil && owner == own {
			g.terminal, command.SysProcAttr.Foreground, command.SysProcAttr.Ctty = in, true, int(in.Fd())
		}
	}
	if err := command.Start(); err != nil {
		g.end()
		return nil, err
	}
	if g.id == 0 {
		g.id = command.Process.Pid
	}
	return g, nil
}

func (g *group) startWatchdog() error {
	w := exec.Command("/bin/sh", "-c", watchdogScript)
	w.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := w.StdinPipe(); err != nil { // w keeps it open until Wait
		return err
	}
	ready, err := w.StdoutPipe()
	if err != nil {
		return err
	}
	if err := w.Start(); err != nil {
		return err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("/bin/sh has ended: %v", w.Wait())
	}
	g.watchdog, g.id = w, w.Process.Pid
	return nil
}

func (g *group) wait() exit.Code {
	_ = g.command.Wait() // ProcessState has the outcome
	g.end()
	if status, ok := g.command.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + exit.Code(status.Signal())
	}
	return exit.Code(g.command.ProcessState.ExitCode())
}

// end kills what is left of the group, and takes the terminal back.
func (g *group) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.id != 0 {
		_ = syscall.Kill(-g.id, syscall.SIGKILL) // it may be empty
	}
	if g.id = 0; g.watchdog != nil {
		_ = g.watchdog.Wait() // it was killed
	}
	if g.terminal != nil {
		signal.Ignore(syscall.SIGTTOU) // which the next call raises in the background
		own, _ := unix.Getpgid(0)
		_ = unix.IoctlSetPointerInt(int(g.terminal.Fd()), unix.TIOCSPGRP, own) // it may be closed
	}
}

// signal signals the group, and the command's own if it has begun one, as interactive shells do.
func (g *group) signal(s os.Signal) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.id == 0 {
		return
	}
	number, pid := s.(syscall.Signal), g.command.Process.Pid
	if id, err := unix.Getpgid(pid); err == nil && id == pid && id != g.id {
		_ = syscall.Kill(-pid, number) // the processes may have ended
	}
	_ = syscall.Kill(-g.id, number)
}

func (g *group) stop() { g.signal(syscall.SIGTERM) }

func (g *group) kill() { g.signal(syscall.SIGKILL) }
