//go:build unix

package lock

import (
	"context"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// action returns the action of both the front and the keeper.
func action(env connect.Env) cli.ActionFunc {
	return func(c *cli.Context) error {
		if socket, ok := os.LookupEnv(program.LockKeeper); ok {
			return runKeeper(c.Context, env, socket)
		}
		result, err := runFront(c.Context, env.Streams, program.Line(c))
		if err != nil {
			return err
		}
		if result.IsInterrupted && !env.IgnoresInterrupt {
			interruptSelf()
		}
		return codeError(result.Code)
	}
}

// passedOn returns the signals that are passed on to the command, without those that this process
// was started to ignore, as by nohup. The command inherits that.
func passedOn(s program.Streams) []os.Signal {
	if s.IgnoresInterrupt {
		signal.Ignore(syscall.SIGINT) // program.Main has installed a handler
	}
	return slices.DeleteFunc([]os.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGUSR1,
		syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGTERM, syscall.SIGWINCH,
	}, signal.Ignored)
}

// runFront starts the keeper for a command line, and passes signals to it until it has ended.
func runFront(ctx context.Context, s program.Streams, line []string) (outcome, error) {
	signals, passed := make(chan os.Signal, maxSignals), passedOn(s)
	signal.Notify(signals, passed...)
	if err := ctx.Err(); err != nil { // a signal came before Notify
		return outcome{}, err
	}
	defer guardTerminal()()
	w, err := startWitness(passed)
	if err != nil {
		quote.Fprintf(s.Err, "warning: the command will get signals such as Ctrl-C twice: %v\n", err)
	}
	defer w.close()
	orphans := adopt("")
	keeper, socket, err := startKeeper(s, line)
	if err != nil {
		return outcome{}, exit.WithCode(fmt.Errorf("start %s: %w", keeperName, err), cannotRun)
	}
	defer socket.Close()
	ended := make(chan syscall.WaitStatus)
	go func() { ended <- awaitKeeper(keeper) }() // ends with the keeper
	for {
		select {
		case got := <-signals:
			n := got.(syscall.Signal)
			_, _ = socket.Write([]byte{encodeSignal(n, w.hasSeen(n))}) // the keeper may have ended
		case status := <-ended:
			var result outcome
			if gob.NewDecoder(socket).Decode(&result) == nil {
				return result, nil
			}
			w.close()
			orphans.killOrphans(s.Err)
			if status.Signaled() && slices.Contains(passed, os.Signal(status.Signal())) {
				return outcomeOf(status), nil // it was not yet ready for signals
			}
			return result, exit.WithCode(fmt.Errorf("%s has ended with code %d, so the command was "+
				"killed; the lock is left to expire", keeperName, outcomeOf(status).Code), exit.NoLock)
		}
	}
}

// startKeeper starts this program again, and returns the pid and a socket to it.
func startKeeper(s program.Streams, line []string) (pid int, _ *os.File, _ error) {
	path, err := executable()
	if err != nil {
		return 0, nil, err
	}
	// The keeper inherits its end under the same number. ExtraFiles would replace descriptor 3,
	// which may be meant for the command.
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return 0, nil, err
	}
	syscall.CloseOnExec(ends[0])
	socket := os.NewFile(uintptr(ends[0]), keeperName)

	name := slices.Index(line[1:], commandName) + 1
	o := order{
		Line: slices.Concat(line[:1], line[name:]), Files: s.Files, IgnoresInterrupt: s.IgnoresInterrupt,
	}
	keeper := &exec.Cmd{
		Path: path, Args: slices.Concat([]string{keeperName}, line[1:name+1]),
		Env:   []string{fmt.Sprint(program.LockKeeper, "=", ends[1])},
		Stdin: s.In, Stdout: s.Out, Stderr: s.Err,
	}
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "RAFT_") {
			o.Variables = append(o.Variables, variable)
		} else {
			keeper.Env = append(keeper.Env, variable)
		}
	}
	err = keeper.Start()
	_ = syscall.Close(ends[1])
	if err != nil {
		socket.Close()
		return 0, nil, err
	}
	_ = gob.NewEncoder(socket).Encode(o) // if the keeper has ended, awaitKeeper says how
	return keeper.Process.Pid, socket, nil
}

// awaitKeeper waits for the end of the keeper. Once the keeper has a session of its own, a command
// depends on it, so it is continued whenever it is stopped.
func awaitKeeper(pid int) (status syscall.WaitStatus) {
	for {
		_, err := syscall.Wait4(pid, &status, syscall.WUNTRACED, nil)
		if err != syscall.EINTR && (err != nil || status.Exited() || status.Signaled()) {
			return status
		}
		if session, _ := unix.Getsid(pid); session == pid {
			_ = syscall.Kill(pid, syscall.SIGCONT) // it may have ended
		}
	}
}

// guardTerminal returns a function that takes the terminal back from a process group that has
// ended without returning it, as a shell does that is killed.
func guardTerminal() (restore func()) {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return func() {}
	}
	own, _ := unix.Getpgid(0)
	before, _ := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return func() {
		defer tty.Close()
		now, _ := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
		if before == own && now > 1 && syscall.Kill(-now, 0) == syscall.ESRCH {
			signal.Ignore(syscall.SIGTTOU)                                  // the next call raises it
			_ = unix.IoctlSetPointerInt(int(tty.Fd()), unix.TIOCSPGRP, own) // it may have hung up
		}
	}
}

// interruptSelf ends this process by SIGINT. After Ctrl-C, a shell continues its script if the
// child has merely exited with 130.
func interruptSelf() {
	if os.Getpid() == 1 { // the kernel does not let it end that way
		return
	}
	signal.Reset(syscall.SIGINT)
	if syscall.Kill(os.Getpid(), syscall.SIGINT) == nil {
		time.Sleep(time.Minute) // another thread may handle the signal
	}
}
