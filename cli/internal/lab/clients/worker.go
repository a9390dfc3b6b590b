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
	tally
	kind    string
	command *exec.Cmd
	in      io.Writer
	out     *json.Decoder
}

// tally counts the errors of a worker since its start. It repeats each such call.
type tally struct {
	Repeated int            // after Unknown
	Refused  map[string]int // by code
}

// startWorker starts a process that ends with ctx or stop.
func startWorker(ctx context.Context, p project, c crowd, url string) (*worker, error) {
	command := p.caller(ctx, "endure", c.kind, url, fmt.Sprint(c.callers))
	command.Stderr = os.Stderr
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &worker{kind: c.kind, command: command, in: in, out: json.NewDecoder(out)}, command.Start()
}

// call makes n calls, and returns the time that they took.
func (w *worker) call(n int) (time.Duration, error) {
	begin := time.Now()
	_, err := fmt.Fprintln(w.in, n)
	if err == nil {
		err = w.out.Decode(&w.tally)
	}
	if err != nil {
		return 0, fmt.Errorf("the %s client has ended: %w", w.kind, err)
	}
	return time.Since(begin), nil
}

func (w *worker) stop() {
	_ = w.command.Process.Kill() // it may have ended
	_ = w.command.Wait()         // reports the signal
}
