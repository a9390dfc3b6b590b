package lock

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/windows"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// action returns the action, which holds the lock in this process.
func action(env connect.Env) cli.ActionFunc {
	return func(c *cli.Context) error {
		signals := make(chan os.Signal, maxSignals)
		signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
		defer signal.Stop(signals)
		var ended endedList
		defer ended.print(env.Err)
		h := host{pid: os.Getpid(), signals: signals}
		h.start = func(command *exec.Cmd, latest time.Time) (job, error) {
			if time.Now().After(latest) {
				return nil, errStale
			}
			g, err := start(command, &ended)
			if err != nil {
				return nil, startError(err)
			}
			return g, nil
		}
		return h.action(env)(c)
	}
}

// group is a job: a job object, whose processes end when its handle is closed, also by the end of
// this process.
type group struct {
	command *exec.Cmd
	close   func()
}

// start starts a command in a new job object, whose end adds its processes to ended.
func start(command *exec.Cmd, ended *endedList) (*group, error) {
	object, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, fmt.Errorf("create a job object: %w", err)
	}
	g := &group{command, sync.OnceFunc(func() {
		for _, pid := range membersOf(object) {
			if name, runs := nameOf(pid); runs {
				ended.add(int(pid), name, "closing its job object")
			}
		}
		_ = windows.CloseHandle(object)
	})}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	_, err = windows.SetInformationJobObject(object, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	if err == nil {
		command.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_SUSPENDED}
		err = command.Start()
	}
	if err != nil {
		g.close()
		return nil, err
	}
	if err := enter(object, uint32(command.Process.Pid)); err != nil {
		_ = command.Process.Kill() // it has not run yet
		g.wait()
		return nil, fmt.Errorf("put the command into a job object: %w", err)
	}
	return g, nil
}

// enter puts a suspended process into a job object, and lets it run.
func enter(object windows.Handle, pid uint32) error {
	const rights = windows.PROCESS_SET_QUOTA | windows.PROCESS_TERMINATE
	process, err := windows.OpenProcess(rights, false, pid)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(process)
	if err := windows.AssignProcessToJobObject(object, process); err != nil {
		return err
	}
	threads, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPTHREAD, 0)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(threads)
	entry := windows.ThreadEntry32{Size: uint32(unsafe.Sizeof(windows.ThreadEntry32{}))}
	for err = windows.Thread32First(threads, &entry); err == nil && entry.OwnerProcessID != pid; {
		err = windows.Thread32Next(threads, &entry)
	}
	if err != nil {
		return err
	}
	thread, err := windows.OpenThread(windows.THREAD_SUSPEND_RESUME, false, entry.ThreadID)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(thread)
	_, err = windows.ResumeThread(thread)
	return err
}

func (g *group) wait() exit.Code {
	_ = g.command.Wait() // ProcessState has the outcome
	g.close()
	return exit.Code(g.command.ProcessState.ExitCode())
}

// signal does nothing: the console sends its events to all of its processes.
func (g *group) signal(os.Signal) {}

// stop is kill, because Windows has no request to end for other processes.
func (g *group) stop() { g.close() }

func (g *group) kill() { g.close() }
