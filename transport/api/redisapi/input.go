package redisapi

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/redcon"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// The limits of the input. A command that is too large for a batch gets an error; one that exceeds
// these also ends the connection.
const (
	inputBytes     = 16 << 10 // the usual size of the buffer
	maxInputBytes  = 8 << 20
	maxInlineBytes = 8 << 10 // of a command that is a plain line
)

// protocolError ends a connection. Its text is sent to the client.
type protocolError string

func (e protocolError) Error() string { return "Protocol error: " + string(e) }

// input reads the commands of a connection.
type input struct {
	link   net.Conn
	budget *core.Budget // counts the bytes of buf beyond inputBytes
	buf    []byte
	rest   []byte       // the part of buf that is not parsed yet
	early  bytes.Buffer // what watch has read
	args   [][]byte
}

// next returns the next command that has arrived, or nil. It is valid until the next call of a
// method other than watch.
func (in *input) next() ([][]byte, error) {
	for len(in.rest) > 0 {
		if err := checkFirstLine(in.rest); err != nil {
			return nil, err
		}
		isComplete, err := in.parse()
		if err != nil || !isComplete {
			return nil, err
		}
		if len(in.args) > 0 {
			return in.args, nil
		}
	}
	return nil, nil
}

// checkFirstLine enforces the limits that redcon does not have.
func checkFirstLine(b []byte) error {
	line, _, _ := bytes.Cut(b, []byte("\n"))
	switch {
	case len(line) > maxInlineBytes:
		return protocolError(fmt.Sprintf("too big inline request, at most %d bytes", maxInlineBytes))
	case b[0] != '*' && isOtherProtocol(line):
		return protocolError("this is HTTP, TLS or another protocol, not that of Redis")
	case b[0] == '$':
		return protocolError("expected '*', got '$'")
	case b[0] == '*' && len(line) > len("*9999\r"):
		if n, _ := strconv.Atoi(string(bytes.TrimSpace(line[1:]))); n > 1+batch.MaxArguments {
			return protocolError(fmt.Sprintf("invalid multibulk length, at most %d arguments",
				batch.MaxArguments))
		}
	}
	return nil
}

// isOtherProtocol reports whether a line begins something that a web page can make a browser send,
// and in which the page can place commands: a request of HTTP, whose method may be SET, or a binary
// message of TLS or TURN.
func isOtherProtocol(line []byte) bool {
	if len(line) > 0 && line[0] < ' ' && line[0] != '\t' && line[0] != '\r' {
		return true
	}
	_, target, _ := bytes.Cut(line, []byte(" "))
	return bytes.HasPrefix(target, []byte("/")) && bytes.HasSuffix(target, []byte(" HTTP/1.1\r"))
}

func (in *input) parse() (isComplete bool, err error) {
	defer func() {
		if recover() != nil { // redcon uses a negative or huge length as an index
			err = protocolError("invalid bulk length")
		}
	}()
	isComplete, in.args, _, in.rest, err = redcon.ReadNextCommand(in.rest, in.args)
	if err != nil {
		err = protocolError(strings.TrimPrefix(err.Error(), "Protocol error: "))
	}
	return isComplete, err
}

// fill waits for more bytes.
func (in *input) fill() error {
	switch n := len(in.rest); {
	case n == maxInputBytes:
		return protocolError(fmt.Sprintf("a command has more than %d bytes", maxInputBytes))
	case n == len(in.buf):
		if !in.budget.Allows(2 * n) {
			return protocolError(fmt.Sprintf("all clients have more than %d bytes in buffers",
				in.budget.Limit()))
		}
		in.resize(2 * n)
	case n < inputBytes && len(in.buf) > inputBytes:
		in.resize(inputBytes)
	}
	var from io.Reader = in.link
	if in.early.Len() > 0 {
		from = &in.early
	}
	kept := copy(in.buf, in.rest)
	n, err := from.Read(in.buf[kept:])
	if in.rest = in.buf[:kept+n]; n > 0 {
		return nil
	}
	return err
}

// resize replaces the buffer.
func (in *input) resize(n int) {
	in.budget.Add(n - len(in.buf))
	in.buf, in.args = make([]byte, n), nil
}

func (in *input) close() { in.budget.Add(inputBytes - len(in.buf)) }

// maxEarlyBytes is how much a client may send while its command is blocked.
const maxEarlyBytes = 1 << 20

// watch reads ahead until stop is called. It closes gone if the client hangs up or sends too much.
func (in *input) watch() (gone <-chan struct{}, stop func()) {
	done := make(chan struct{})
	go func() { // ends with stop
		defer close(done)
		_, _ = in.early.ReadFrom(io.LimitReader(in.link, int64(maxEarlyBytes-in.early.Len())))
	}()
	return done, func() {
		in.interrupt()
		<-done
		_ = in.link.SetReadDeadline(time.Time{})
	}
}

// interrupt makes reads fail. It may be called from any goroutine.
func (in *input) interrupt() { _ = in.link.SetReadDeadline(time.Unix(1, 0)) }
