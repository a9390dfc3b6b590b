package supervisor

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// stopTime is how long a node may take to stop before it is killed.
const stopTime = 30 * time.Second

// process is an incarnation of this program whose standard error goes to a log.
type process struct {
	*exec.Cmd
	log *os.File
}

// LogPath returns the path of the log of a node, or for zero of the gateway.
func LogPath(dir string, id core.NodeID) string {
	if id == 0 {
		return filepath.Join(dir, "gateway.log")
	}
	return filepath.Join(dir, fmt.Sprintf("node%d.log", id))
}

// prepare returns a process that has a variable set. The caller closes its log.
func prepare(args []string, variable, logPath string) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this binary: %w", err)
	}
	log, err := os.OpenFile(logPath, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	p := &process{Cmd: exec.Command(program, args...), log: log}
	p.Env, p.Stderr, p.SysProcAttr = append(os.Environ(), variable+"=1"), log, detached()
	return p, nil
}

// watch passes each state that the running process reports to update, and its other output to the
// log. It returns the last state when the process has ended.
func (p *process) watch(reports io.Reader, update func(*State)) State {
	var problem string // see ReportingError
	for lines := bufio.NewScanner(reports); lines.Scan(); {
		state := new(State)
		switch isState := json.Unmarshal(lines.Bytes(), state) == nil; {
		case isState && state.PID != 0:
			update(state)
		case isState && state.Code != exit.OK && state.Problem != "":
			problem = state.Problem
		default:
			_, _ = fmt.Fprintln(p.log, lines.Text()) // the output of a plugin
		}
	}
	_, _ = io.Copy(p.log, reports) // what follows a line that is too long
	err := p.Wait()
	if err == nil {
		return State{Problem: "stopped"}
	}
	if code := p.ProcessState.ExitCode(); code > 0 {
		return State{Problem: cmp.Or(problem, err.Error()), Code: exit.Code(code)}
	}
	return State{Problem: err.Error(), Code: exit.Failed}
}

// child is a process of a node.
type child struct {
	state      atomic.Pointer[State]
	isStopping atomic.Bool
	settled    chan struct{} // closed when it listens, or has ended
	ended      chan struct{}

	process *process // nil: it could not be started
	input   io.Closer
}

// spawn starts a node. If that fails, the child has ended, and its state says why.
func (s *Supervisor) spawn(node Place) *child {
	c := &child{settled: make(chan struct{}), ended: make(chan struct{})}
	settle := sync.OnceFunc(func() { close(c.settled) })
	finish := func(last State) {
		s.log.Info("node has ended", "node", uint64(node.ID), "reason", last.Problem)
		c.state.Store(&last)
		close(c.ended)
		settle()
	}
	reports, err := c.start(node, s.plan.Dir)
	if err != nil {
		finish(State{Problem: err.Error(), Code: exit.Failed})
		return c
	}
	s.log.Info("node is starting", "node", uint64(node.ID), "pid", c.process.Process.Pid)
	c.state.Store(new(starting(c.process.Process.Pid)))
	go func() { // ends with the process
		defer c.process.log.Close()
		finish(c.process.watch(reports, func(state *State) {
			c.state.Store(state)
			settle()
		}))
	}()
	return c
}

func (c *child) start(node Place, dir string) (reports io.Reader, err error) {
	p, err := prepare(node.Args, supervisedVariable, LogPath(dir, node.ID))
	if err != nil {
		return nil, err
	}
	if c.input, err = p.StdinPipe(); err == nil {
		reports, err = p.StdoutPipe()
	}
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		return nil, errors.Join(err, p.log.Close())
	}
	c.process = p
	return reports, nil
}

// stop asks the node to stop, and kills it after stopTime.
func (c *child) stop() {
	if c.process != nil && !c.isStopping.Swap(true) {
		_ = c.input.Close() // fails if the process has ended
		time.AfterFunc(stopTime, c.kill)
	}
}

// kill ends the process at once. Package os sends nothing to a process that was waited for.
func (c *child) kill() {
	if c.process != nil {
		c.isStopping.Store(true)
		_ = c.process.Process.Kill() // fails if the process has ended
	}
}
