package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// caller runs commands and queries of the machine, one at a time.
type caller interface {
	// call returns an error that wraps core.ErrUnknownOutcome if the command may have taken effect.
	call(name string, args ...any) error
	// query returns the number that a linearizable query returns.
	query(name string, args ...any) (int, error)
	Close() error
}

// goClient is the Go client of this version.
type goClient struct{ *client.Client }

func newGoClient(c *cluster) (caller, error) {
	connected, err := client.New(c.Config())
	return goClient{connected}, err
}

func (l goClient) call(name string, args ...any) error {
	_, err := l.ask(client.Request{Kind: core.RequestCommand}, name, args)
	return err
}

func (l goClient) query(name string, args ...any) (n int, err error) {
	value, err := l.ask(client.Request{Kind: core.RequestQuery, Level: core.Linearizable}, name, args)
	if err == nil {
		_, err = fmt.Sscan(fmt.Sprint(value), &n)
	}
	return n, err
}

func (l goClient) ask(r client.Request, name string, args []any) (value any, err error) {
	if r.Data, err = scripting.EncodeCall(name, args...); err != nil {
		return nil, err
	}
	reply, err := l.Do(context.Background(), r)
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Value)
}

// batchClient is a process of raft-client batch, of any version. It reads calls from standard
// input, and prints a line for each.
type batchClient struct {
	process *exec.Cmd
	lines   io.WriteCloser
	answers *bufio.Scanner
}

func newBatchClient(c *cluster, programs string) (caller, error) {
	b := &batchClient{process: exec.Command(filepath.Join(programs, "raft-client"), "batch", "-",
		"--keep-going", "--endpoints", c.endpoints())}
	answers, err := b.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	b.answers = bufio.NewScanner(answers)
	if b.lines, err = b.process.StdinPipe(); err != nil {
		return nil, err
	}
	return b, b.process.Start()
}

func (b *batchClient) call(name string, args ...any) error {
	return b.ask(append([]any{"call", name}, args...))
}

func (b *batchClient) query(name string, args ...any) (n int, err error) {
	if err = b.ask(append([]any{"query", name}, args...)); err == nil {
		_, err = fmt.Sscan(b.answers.Text(), &n)
	}
	return n, err
}

// ask writes a call and reads its result. It returns io.ErrUnexpectedEOF after the process has
// ended.
func (b *batchClient) ask(words []any) error {
	if _, err := fmt.Fprintln(b.lines, words...); err != nil {
		return fmt.Errorf("raft-client batch: %w: %w", io.ErrUnexpectedEOF, err)
	}
	if !b.answers.Scan() {
		return fmt.Errorf("raft-client batch: %w", io.ErrUnexpectedEOF)
	}
	return errorOf(b.answers.Bytes())
}

// errorOf returns the error in a line of output, or nil.
func errorOf(line []byte) error {
	var body exit.Body
	switch {
	case json.Unmarshal(line, &body) != nil || body.Error == "":
		return nil
	case body.Outcome != "":
		return fmt.Errorf("%w: %s", core.ErrUnknownOutcome, body.Message)
	}
	return errors.New(string(line))
}

// Close ends the process, which has read all input.
func (b *batchClient) Close() error { return errors.Join(b.lines.Close(), b.process.Wait()) }
