package supervisor

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	// stopTime is how long a node may take to stop before it is killed.
	stopTime = 30 * time.Second
	// lastBytes is how much of the end of a log is searched for the error of a process.
	lastBytes = 8 << 10
)

// process is an incarnation of this program whose standard error goes to a log.
type process struct {
	*exec.Cmd
	log   *os.File
	begin int64 // the size of the log at the start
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
	log, err := os.OpenFile(logPath, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	p := &process{Cmd: exec.Command(program, args...), log: log}
	p.Env, p.Stderr, p.SysProcAttr = append(os.Environ(), variable+"=1"), log, detached()
	if p.begin, err = log.Seek(0, io.SeekEnd); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return p, nil
}

// wait waits for the end of the process, and returns its last state.
func (p *process) wait() State {
	err := p.Wait()
	if err == nil {
		return State{Problem: "stopped"}
	}
	state := State{Problem: err.Error(), Code: exit.Failed}
	if code := p.ProcessState.ExitCode(); code > 0 {
		state.Code = exit.Code(code)
		if message := p.lastError(); message != "" {
			state.Problem = message
		}
	}
	return state
}

// lastError returns the last error that program.Report has written to the log, or an empty string.
func (p *process) lastError() string {
	end, _ := p.log.Seek(0, io.SeekEnd) // without it there is nothing to read
	buf := make([]byte, max(min(end-p.begin, lastBytes), 0))
	n, _ := p.log.ReadAt(buf, end-int64(len(buf)))
	text := "\n" + string(buf[:n])
	prefix := "\n" + strings.TrimSuffix(filepath.Base(p.Path), ".exe") + ": "
	at := strings.LastIndex(text, prefix)
	if at < 0 {
		return ""
	}
	message, _, _ := strings.Cut(text[at+len(prefix):], "\nTry: ")
	return strings.TrimSpace(message)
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
		for lines := bufio.NewScanner(reports); lines.Scan(); {
			if state := new(State); json.Unmarshal(lines.Bytes(), state) == nil && state.PID != 0 {
				c.state.Store(state)
				settle()
			} else {
				_, _ = fmt.Fprintln(c.process.log, lines.Text()) // the output of a plugin
			}
		}
		_, _ = io.Copy(c.process.log, reports) // what follows a line that is too long
		finish(c.process.wait())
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
