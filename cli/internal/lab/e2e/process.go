package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// Patience is the timeout of all waits.
const Patience = testcluster.Patience

// patient sets the default timeout of a client to half of Patience, so that a busy machine does not
// fail a test. It also hides the contexts of the user.
func patient(command *exec.Cmd) *exec.Cmd {
	command.Env = append(os.Environ(), fmt.Sprint("RAFT_TIMEOUT=", Patience/2),
		"XDG_CONFIG_HOME=/nonexistent")
	return command
}

// Programs are the built programs.
type Programs struct{ dir string }

// Build builds the programs into a directory.
func Build(dir string) (*Programs, error) {
	return &Programs{dir}, testcluster.Build(dir, "raft-node", "raft-client", "tidelock")
}

// Process is a running program. It is killed at the end of the test.
type Process struct {
	name    string // heads the output in the log of a test; by default the command line
	process *testcluster.Process
	output  output
}

// output collects the standard output and standard error of a process.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

// Start starts a program in a directory. If the test fails, its output is logged.
func (p *Programs) Start(t *testing.T, dir, program string, args ...string) *Process {
	t.Helper()
	command := exec.Command(filepath.Join(p.dir, program), args...)
	command.Dir = dir
	return launch(t, command)
}

// launch is Start for a command, which may have its own streams.
func launch(t *testing.T, command *exec.Cmd) *Process {
	t.Helper()
	p := &Process{name: strings.Join(command.Args, " ")}
	if patient(command).Stderr == nil {
		command.Stdout, command.Stderr = &p.output, &p.output
	}
	// Local nodes default to one thread on a small host, which would hide races between threads.
	command.Env = append(command.Env, "GOMAXPROCS=2")
	var err error
	if p.process, err = testcluster.Start(command); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill(t)
		if t.Failed() {
			t.Logf("%s:\n%s", p.name, p.Output())
		}
	})
	return p
}

// Output returns the output so far.
func (p *Process) Output() string { return p.output.String() }

// Signal sends a signal, unless the process has ended.
func (p *Process) Signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := p.process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// Wait waits for the end of the process and returns its exit code, or -1 if a signal ended it.
func (p *Process) Wait(t *testing.T) exit.Code {
	t.Helper()
	select {
	case <-p.process.Ended():
		return exit.Code(p.process.Wait())
	case <-time.After(Patience):
		t.Fatalf("process %d does not exit", p.process.PID())
		return 0
	}
}

// Kill ends the process with SIGKILL.
func (p *Process) Kill(t *testing.T) {
	t.Helper()
	p.Signal(t, syscall.SIGKILL)
	p.Wait(t)
}

// Stop shuts the process down cleanly and returns its exit code.
func (p *Process) Stop(t *testing.T) exit.Code {
	t.Helper()
	p.Signal(t, syscall.SIGTERM)
	return p.Wait(t)
}

// WaitFor waits until the output contains text.
func (p *Process) WaitFor(t *testing.T, text string) {
	t.Helper()
	Eventually(t, fmt.Sprintf("output %q", text), func() bool {
		return strings.Contains(p.Output(), text)
	})
}

// Eventually waits until a condition holds.
func Eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if err := testcluster.Await(context.Background(), what, holds); err != nil {
		t.Fatal(err)
	}
}

// FreePorts returns free ports; see testcluster.FreePorts.
func FreePorts(t *testing.T, n int) []int {
	t.Helper()
	ports, err := testcluster.FreePorts(n)
	if err != nil {
		t.Fatal(err)
	}
	return ports
}
