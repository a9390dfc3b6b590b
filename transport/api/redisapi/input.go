package redisapi

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/tidwall/redcon"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The limits of the input. A command that is too large for a batch or the buffer gets an error;
// one that exceeds the other limits also ends the connection.
const (
	inputBytes     = 16 << 10 // the usual size of the buffer
	maxInputBytes  = 8 << 20
	maxSkipBytes   = 512 << 20 // of a command that is read only to be refused
	maxInlineBytes = 20 << 10  // of a command that is a plain line, such as AUTH with a JWT
)

// protocolError ends a connection. Its text is sent to the client.
type protocolError string

func (e protocolError) Error() string { return "Protocol error: " + string(e) }

// errLongCommand is returned by fill for a command beyond maxInputBytes. The caller has to skip it.
var errLongCommand = errors.New("redisapi: the command does not fit into the buffer")

// input reads the commands of a connection.
type input struct {
	link  net.Conn
	hold  core.Hold // counts buf beyond inputBytes, and args
	buf   []byte
	rest  []byte       // the part of buf that is not parsed yet
	early bytes.Buffer // what watch has read
	args  [][]byte
	most  int // number of arguments that hold counts

	earlyHold lasting // counts early
	isFlooded bool    // watch has stopped reading; it may be read once gone is closed
	wasWatch  bool    // the command that skip last discarded may have been WATCH
}

// next returns the next command that has arrived, or nil. It is valid until the next call of a
// method other than watch. After a core.ErrBusy, also of fill, the caller has to skip the command.
func (in *input) next() ([][]byte, error) {
	for len(in.rest) > 0 {
		n, err := checkFirstLine(in.rest)
		if err != nil {
			return nil, err
		}
		if n > in.most {
			if err := in.hold.Take((n-in.most)*argumentBytes, n*len("$0\r\n\r\n")); err != nil {
				return nil, err
			}
			in.most = n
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

// checkFirstLine enforces the limits that redcon does not have. It returns the number of arguments
// of an array that has at least 100.
func checkFirstLine(b []byte) (int, error) {
	line, _, _ := bytes.Cut(b, []byte("\n"))
	switch {
	case len(line) > maxInlineBytes:
		return 0, protocolError(fmt.Sprintf("too big inline request, at most %d bytes",
			maxInlineBytes))
	case b[0] != '*' && isOtherProtocol(line):
		return 0, protocolError("this is HTTP, TLS or another protocol, not that of Redis")
	case b[0] == '$':
		return 0, protocolError("expected '*', got '$'")
	case b[0] == '*' && len(line) > len("*99\r"):
		n, _ := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
		if n > 1+batch.MaxArguments {
			return 0, protocolError(fmt.Sprintf("invalid multibulk length, at most %d arguments",
				batch.MaxArguments))
		}
		return n, nil
	}
	return 0, nil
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
		err = asProtocolError(err)
	}
	return isComplete, err
}

// fill waits for more bytes.
func (in *input) fill() error {
	switch n := len(in.rest); {
	case n == maxInputBytes:
		return errLongCommand
	case n == len(in.buf):
		size := n
		if isLarge(in.rest) { // its beginning must not take the room for small requests
			size = max(n, core.SmallBytes+1)
		}
		if err := in.hold.Buffer(n, size); err != nil {
			return err
		}
		in.resize(2 * n)
	case n < inputBytes && len(in.buf) > inputBytes, n == 0 && in.most > 0:
		in.resize(inputBytes)
	}
	if in.hold.Bytes() > 0 { // a client that stalls would keep the memory
		_ = in.link.SetReadDeadline(time.Now().Add(api.StallTime))
		defer in.link.SetReadDeadline(time.Time{})
	}
	var from io.Reader = in.link
	if in.early.Len() > 0 {
		from = &in.early
	} else if in.early.Cap() > 0 {
		in.early = bytes.Buffer{}
		in.earlyHold.release()
	}
	kept := copy(in.buf, in.rest)
	in.rest = in.buf[:kept] // or it would keep a former buffer while the client is idle
	n, err := from.Read(in.buf[kept:])
	in.rest = in.buf[:kept+n]
	if n > 0 {
		return nil
	}
	return err
}

// isLarge reports whether the lengths in the beginning of an array add up to more than
// core.SmallBytes.
func isLarge(beginning []byte) bool {
	_, rest, _ := bytes.Cut(beginning, []byte("\r\n"))
	for {
		line, after, _ := bytes.Cut(rest, []byte("\r\n"))
		digits, hasMark := bytes.CutPrefix(line, []byte("$"))
		n, err := strconv.ParseUint(string(digits[:min(len(digits), headBytes)]), 10, 30)
		switch size := int(n) + len("\r\n"); {
		case !hasMark || err != nil:
			return false
		case size > len(after):
			return len(beginning)-len(after)+size > core.SmallBytes
		default:
			rest = after[size:]
		}
	}
}

// resize replaces the buffer.
func (in *input) resize(n int) {
	if n != len(in.buf) {
		in.buf = make([]byte, n)
	}
	in.args, in.most = nil, 0
	in.hold.Set(n - inputBytes)
}

func (in *input) close() {
	in.hold.Release()
	in.earlyHold.release()
}

// skip discards the array that rest begins with, as its bytes arrive. It returns the bytes of its
// strings.
func (in *input) skip() (total int, err error) {
	n, err := in.length('*')
	in.wasWatch = false
	for i := 0; i < n && err == nil; i++ {
		var size int
		if size, err = in.length('$'); err != nil {
			break
		}
		if total += size; total > maxSkipBytes {
			return 0, protocolError(fmt.Sprintf("a command has more than %d bytes", maxSkipBytes))
		}
		in.wasWatch = in.wasWatch || i == 0 && size == len("watch") &&
			(len(in.rest) < size || bytes.EqualFold(in.rest[:size], []byte("watch")))
		for size += len("\r\n"); size > len(in.rest) && err == nil; err = in.fill() {
			size, in.rest = size-len(in.rest), nil
		}
		if err == nil {
			in.rest = in.rest[size:]
		}
	}
	return total, err
}

// length reads a line that has a mark and a length.
func (in *input) length(mark byte) (int, error) {
	for bytes.IndexByte(in.rest, '\n') < 0 && len(in.rest) < headBytes {
		if err := in.fill(); err != nil {
			return 0, err
		}
	}
	line, rest, _ := bytes.Cut(in.rest, []byte("\r\n"))
	digits, hasMark := bytes.CutPrefix(line, []byte{mark})
	n, err := strconv.ParseUint(string(digits[:min(len(digits), headBytes)]), 10, 31)
	if !hasMark || err != nil {
		return 0, protocolError(fmt.Sprintf("expected '%c' and a length", mark))
	}
	in.rest = rest
	return int(n), nil
}

// maxEarlyBytes is how much a client may send while its command is blocked.
const maxEarlyBytes = 1 << 20

// watch reads ahead until stop is called. It closes gone if the client hangs up, or sends more than
// maxEarlyBytes or than the budget has room for.
func (in *input) watch() (gone <-chan struct{}, stop func()) {
	done := make(chan struct{})
	go func() { // ends with stop
		defer close(done)
		in.isFlooded = in.readAhead()
	}()
	return done, func() {
		in.interrupt()
		<-done
		_ = in.link.SetReadDeadline(time.Time{})
	}
}

// readAhead reads into early until a read fails, or until it has no room and returns true.
func (in *input) readAhead() (isFlooded bool) {
	for in.early.Len() < maxEarlyBytes {
		if in.early.Available() == 0 {
			more := max(in.early.Cap(), freeBytes)
			if in.earlyHold.take(more) != nil {
				return true
			}
			in.early.Grow(more)
			in.earlyHold.add(in.early.Cap() - in.earlyHold.all.Bytes())
		}
		room := in.early.AvailableBuffer()
		n, err := in.link.Read(room[:min(cap(room), maxEarlyBytes-in.early.Len())])
		in.early.Write(room[:n])
		if err != nil {
			return false
		}
	}
	return true
}

// interrupt makes reads fail. It may be called from any goroutine.
func (in *input) interrupt() { _ = in.link.SetReadDeadline(time.Unix(1, 0)) }
