package rules

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// redisLink is a link by the protocol of Redis. A client library would repeat commands by itself,
// and hide the first outcome.
type redisLink struct {
	w       *Workload
	address string

	conn  net.Conn // nil: none
	in    *bufio.Reader
	token string // the token that conn logged in with
}

// redisError is an error reply.
type redisError string

func (e redisError) Error() string { return string(e) }

func (l *redisLink) close() {
	if l.conn != nil {
		_ = l.conn.Close() // nothing is left to send
		l.conn, l.token = nil, ""
	}
}

func (l *redisLink) call(ctx context.Context, r Request) Reply {
	err := l.login(ctx, r.Token)
	var reply []string
	if err == nil {
		reply, err = l.exchange(ctx, append([]string{r.Function}, r.Args...)...)
	}
	if err == nil {
		return Reply{Outcome: Done, Text: strings.Join(reply, " ")}
	}
	outcome := redisOutcome(err)
	if outcome == Unknown {
		l.close()
	}
	return Reply{Outcome: outcome, Text: err.Error(), Code: redisCode(err.Error())}
}

func (l *redisLink) leave(ctx context.Context, r Request) {
	words := append([]string{r.Function}, r.Args...)
	if r.topic != "" {
		words = []string{"SUBSCRIBE", r.topic}
	}
	if l.login(ctx, r.Token) == nil && l.send(words) == nil {
		<-ctx.Done()
	}
}

// redisCode returns the code of a refusal for lack of room. Redis has one error for all codes.
func redisCode(text string) string {
	switch {
	case !strings.HasPrefix(text, "OOM "):
		return ""
	case strings.Contains(text, "disk"):
		return core.CodeDiskFull
	case strings.Contains(text, "of memory"):
		return core.CodeMemoryFull
	}
	return codeMachineFull
}

func redisOutcome(err error) Outcome {
	text, isReply := errors.AsType[redisError](err)
	switch code, _, _ := strings.Cut(string(text), " "); {
	case !isReply || code == "UNKNOWN":
		return Unknown
	case code == "TRYAGAIN" || code == "LOADING":
		return Later
	}
	return Refused
}

// login connects and sends a token, as far as that is needed.
func (l *redisLink) login(ctx context.Context, token string) (err error) {
	if l.conn != nil && !l.isOpen() {
		l.close()
	}
	if l.conn == nil {
		conn, err := l.w.config.Dial(ctx, l.address)
		if err != nil {
			return err
		}
		l.conn, l.in = conn, bufio.NewReader(conn)
	}
	if token != l.token {
		l.token = ""
		if _, err = l.exchange(ctx, "AUTH", token); err == nil {
			l.token = token
		}
	}
	return err
}

// isOpen reports whether the server has kept an idle connection, as libraries check.
func (l *redisLink) isOpen() bool {
	if socket, ok := l.conn.(syscall.Conn); ok {
		return l.in.Buffered() == 0 && isIdle(socket)
	}
	_ = l.conn.SetReadDeadline(time.Now().Add(100 * time.Microsecond)) // or Peek fails
	_, err := l.in.Peek(1)
	return errors.Is(err, os.ErrDeadlineExceeded) && l.conn.SetReadDeadline(time.Time{}) == nil
}

// isIdle reports whether a socket has neither data nor an end. It uses no deadline, which on a busy
// computer may pass before the read has begun.
func isIdle(socket syscall.Conn) (is bool) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
		is = errors.Is(err, syscall.EAGAIN)
	})
	return err == nil && is
}

// exchange sends a command and reads one reply.
func (l *redisLink) exchange(ctx context.Context, words ...string) ([]string, error) {
	if err := l.send(words); err != nil {
		return nil, err
	}
	return l.receive(ctx)
}

func (l *redisLink) send(words []string) error {
	text := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		text = fmt.Appendf(text, "$%d\r\n%s\r\n", len(word), word)
	}
	_, err := l.conn.Write(text)
	return err
}

// receive reads one reply, and closes the connection if ctx ends before.
func (l *redisLink) receive(ctx context.Context) ([]string, error) {
	conn := l.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	return readRESP(l.in)
}

// readRESP returns the strings and numbers in a reply.
func readRESP(in *bufio.Reader) (words []string, err error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	text := strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text) // only lengths are used
	switch line[0] {
	case '-':
		return nil, redisError(text)
	case '$':
		bulk := make([]byte, max(n+2, 0))
		if n >= 0 {
			_, err = io.ReadFull(in, bulk)
		}
		return []string{string(bulk[:max(n, 0)])}, err
	case '*':
		for ; n > 0 && err == nil; n-- {
			var element []string
			element, err = readRESP(in)
			words = append(words, element...)
		}
		return words, err
	}
	return []string{text}, nil
}

// streamRedis is a streamer of events, without positions.
func (w *Workload) streamRedis(ctx context.Context, s subscription, yield func(Message)) error {
	l := redisLink{w: w, address: s.at.API}
	defer l.close()
	err := l.login(ctx, w.config.Users.App)
	if err == nil {
		_, err = l.exchange(ctx, "SUBSCRIBE", "written")
	}
	for m := (Message{Kind: Begun}); err == nil; {
		yield(m)
		var words []string
		if words, err = l.receive(ctx); err == nil {
			m = Message{Kind: News, Record: parseRecord(words[len(words)-1])}
		}
	}
	return refusedIf(redisOutcome(err) == Refused, err)
}
