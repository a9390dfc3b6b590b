// Package prompt reads commands line by line: from a terminal with editing, history and completion,
// or from any other stream.
package prompt

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// Prompt reads lines. Write may be called from any goroutine, also during ReadLine.
type Prompt interface {
	io.WriteCloser
	// ReadLine shows the text and returns the next line, or io.EOF.
	ReadLine(text string) (string, error)
	// Interruptible returns a context that Ctrl-C on a terminal cancels, until stop is called.
	Interruptible(ctx context.Context) (_ context.Context, stop func())
	// IsTerminal reports whether the lines come from a terminal.
	IsTerminal() bool
}

// Completer returns the words that may follow the given ones, and a hint to show if none does.
type Completer func(before []string) (candidates []string, hint string)

// Open returns a prompt, which the caller closes to restore the terminal.
func Open(in io.Reader, out io.Writer, complete Completer) (Prompt, error) {
	if isTerminal(in) && isTerminal(out) {
		return openTerminal(in.(*os.File), out.(*os.File), complete)
	}
	return &stream{lines: plain.Lines(in, words.MaxCallText), out: out}, nil
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// stream is a Prompt that echoes each line, so that its output reads like that on a terminal.
type stream struct {
	lines *bufio.Scanner
	mu    sync.Mutex
	out   io.Writer
}

func (s *stream) ReadLine(text string) (string, error) {
	if s.lines.Scan() {
		_, err := fmt.Fprintln(s, text+quote.Lines(s.lines.Text()))
		return s.lines.Text(), err
	}
	if errors.Is(s.lines.Err(), bufio.ErrTooLong) {
		return "", fmt.Errorf("a line has more than %d bytes", words.MaxCallText)
	}
	return "", cmp.Or(s.lines.Err(), io.EOF)
}

func (s *stream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out.Write(p)
}

func (*stream) Interruptible(ctx context.Context) (context.Context, func()) {
	return context.WithCancel(ctx)
}

func (*stream) IsTerminal() bool { return false }
func (*stream) Close() error     { return nil }
