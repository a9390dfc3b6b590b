package keyvalue

import (
	"bufio"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// Output buffers many short lines, and remembers whether they go to a terminal.
type Output struct {
	*bufio.Writer
	isTerminal bool
}

// NewOutput returns an Output to w. The caller flushes it.
func NewOutput(w io.Writer) Output { return Output{bufio.NewWriter(w), program.IsTerminal(w)} }

// IsTerminal is for program.IsTerminal.
func (o Output) IsTerminal() bool { return o.isTerminal }
