package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// worker is a process of endure.py or endure.ts. It reads a number of calls from a line, makes
// them, and prints its tally as JSON. It exits if a result is wrong.
type worker struct {
	*child
	tally
}

// tally counts the errors of a worker since its start. It repeats each such call.
type tally struct {
	Repeated int            // after Unknown
	Refused  map[string]int // by code
}

// startWorker starts a process that ends with ctx or stop.
func startWorker(ctx context.Context, p project, c crowd, url string) (*worker, error) {
	words := p.caller("endure", c.kind, url, fmt.Sprint(c.callers))
	process, err := startChild(c.kind, p.command(ctx, words...))
	return &worker{child: process}, err
}

// call makes n calls, and returns the time that they took.
func (w *worker) call(n int) (time.Duration, error) {
	begin := time.Now()
	err := w.ask(n, &w.tally)
	return time.Since(begin), err
}

// child is a process of callers that answers each line of its input with JSON.
type child struct {
	name    string
	command *exec.Cmd
	in      io.Writer
	out     *json.Decoder
}

func startChild(name string, command *exec.Cmd) (*child, error) {
	command.Stderr = os.Stderr
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &child{name, command, in, json.NewDecoder(out)}, command.Start()
}

// ask prints a request as a line, and decodes the answer.
func (c *child) ask(request, answer any) error {
	_, err := fmt.Fprintln(c.in, request)
	if err == nil {
		err = c.out.Decode(answer)
	}
	if err != nil {
		return fmt.Errorf("the %s client has ended: %w", c.name, err)
	}
	return nil
}

func (c *child) stop() {
	_ = c.command.Process.Kill() // it may have ended
	_ = c.command.Wait()         // reports the signal
}
