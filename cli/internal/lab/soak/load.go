package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// load is the process of load/load.ts. It is safe for concurrent use.
type load struct {
	command *exec.Cmd
	input   io.WriteCloser
	ended   chan struct{}

	mu      sync.Mutex
	waiting map[string]chan []byte // by the name of the command
}

func (s *site) startLoad(ctx context.Context) error {
	settings := fmt.Sprintf(`{"site":"http://%s","proxy":"https://%s","hold":%d,"period":%d}`,
		s.mocks, s.proxy, s.hold().Milliseconds(), s.period.Milliseconds())
	c := exec.Command("node", "--expose-gc", "--max-old-space-size=512", "build/load.js", settings)
	c.Dir, c.Env, c.Stderr = s.dir, s.env, os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C ends it by its input
	input, inputErr := c.StdinPipe()
	output, err := c.StdoutPipe()
	if err = errors.Join(inputErr, err); err == nil {
		err = c.Start()
	}
	if err != nil {
		return err
	}
	s.load = &load{
		command: c, input: input, ended: make(chan struct{}), waiting: map[string]chan []byte{},
	}
	s.meter.follow(loadProcess, c.Process.Pid)
	go s.load.read(output) // ends with the process
	return s.load.ask(ctx, "ready", nil)
}

// ask runs a command of load.ts, and decodes its result unless that is nil. Calls with the same
// name must not overlap.
func (l *load) ask(ctx context.Context, name string, result any) error {
	answer := make(chan []byte, 1)
	l.mu.Lock()
	l.waiting[name] = answer
	l.mu.Unlock()
	if _, err := fmt.Fprintln(l.input, name); err != nil {
		return fmt.Errorf("ask the load for %s: %w", name, err)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-l.ended:
		return errors.New("the load has ended")
	case line := <-answer:
		var failure struct{ Error string }
		if err := json.Unmarshal(line, &failure); err != nil || failure.Error != "" {
			return fmt.Errorf("the load has answered %s", line)
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(line, result)
	}
}

func (l *load) read(output io.Reader) {
	defer close(l.ended)
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var answer struct{ Name string }
		if json.Unmarshal(lines.Bytes(), &answer) != nil {
			return
		}
		l.mu.Lock()
		if waiting, ok := l.waiting[answer.Name]; ok {
			waiting <- []byte(lines.Text())
			delete(l.waiting, answer.Name)
		}
		l.mu.Unlock()
	}
}

func (l *load) close() {
	_ = l.input.Close() // it may have ended
	<-l.ended
	_ = l.command.Wait() // ask has reported an early end
}
