package tcp

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/link"
)

// Config configures a Transport.
type Config = link.Config

// Transport is a core.Transport over TCP.
type Transport = link.Transport

// Open opens a transport and listens for peers. It may call the inbox before it returns.
func Open(c Config, inbox core.Inbox) (*Transport, error) {
	return link.Open(link.Protocol{Name: "tcp", Connect: connect, Serve: serve}, c, inbox)
}

// session is a connection that was dialled.
type session struct {
	conn   *link.Conn
	out    net.Conn // for writing; conn would hide writev
	config link.Config
	batch  *codec.Batch
	buffer *bufio.Writer // for TLS, which would send one record per write; nil: no TLS
}

// connect dials and makes the handshake.
func connect(ctx context.Context, t *Transport, to link.Target) (link.Session, error) {
	conn, err := t.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	if err := handshake(ctx, t, conn, to.Node); err != nil {
		_ = conn.Close() // the handshake error is returned
		return nil, &trouble.HandshakeError{Err: err}
	}
	s := &session{
		conn: conn, out: socket.Wrap(conn.Conn), config: t.Config(),
		batch: codec.NewBatch(t.Config().Limits),
	}
	if _, encrypted := conn.Conn.(*tls.Conn); encrypted {
		s.buffer = bufio.NewWriterSize(conn.Conn, tlsBufferBytes)
	}
	return s, nil
}

// tlsBufferBytes is the size of the write buffer for TLS, which splits it into records of 16 KiB.
const tlsBufferBytes = 64 << 10

func handshake(ctx context.Context, t *Transport, conn *link.Conn, to core.NodeID) error {
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	h := t.Hello(to)
	if err := writeHello(conn, h); err != nil {
		return err
	}
	theirs, wanted, err := readAnswer(conn)
	if err == nil && wanted && theirs.Status == link.Accepted {
		err = exchange(conn, h.Identity, &theirs)
	}
	if err != nil {
		return err
	}
	return t.Check(theirs, to)
}

// Add implements link.Session.
func (s *session) Add(m *core.Message) error { return s.batch.Add(m) }

// Size implements link.Session.
func (s *session) Size() int { return s.batch.Size() }

// Flush implements link.Session. A keep-alive is an empty frame.
func (s *session) Flush() error {
	defer s.batch.Reset()
	if s.batch.Size() == 0 {
		s.batch.AddEmpty()
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(s.config.WriteTimeout)); err != nil {
		return err
	}
	if err := s.write(); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

func (s *session) write() error {
	if s.buffer == nil {
		_, err := s.batch.WriteTo(s.out)
		return err
	}
	_, err := s.batch.WriteTo(s.buffer)
	return errors.Join(err, s.buffer.Flush())
}

// Watch implements link.Session. It reads the other side's keep-alives until one is overdue.
func (s *session) Watch() error {
	buf := make([]byte, 16)
	for {
		if err := s.conn.SetReadDeadline(time.Now().Add(s.config.IdleTimeout)); err != nil {
			return err
		}
		if _, err := s.conn.Read(buf); err != nil {
			return fmt.Errorf("wait for a keep-alive: %w", err)
		}
	}
}

// Close implements link.Session.
func (s *session) Close() error { return s.conn.Close() }

// serve serves connections until the listener is closed.
func serve(t *Transport, l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		accepted, err := l.Accept()
		if err != nil {
			return
		}
		conn := accepted.(*link.Conn)
		running.Go(func() { // ended by closing conn
			defer conn.Close()
			if err := receive(t, conn); err != nil && err != io.EOF && !errors.Is(err, errTransport) {
				conn.Ended(err)
			}
		})
	}
}

// welcome answers a hello. refused reports that the connection must be closed; the reason is
// logged.
func welcome(t *Transport, conn *link.Conn) (refused bool, err error) {
	h, identity, err := readHello(conn)
	if errors.Is(err, errHTTP) {
		err = errors.Join(err, answerHTTP(t, conn))
	} else if errors.Is(err, errTLS) {
		err = errors.Join(err, answerStranger(conn, noTLS))
	}
	if err != nil {
		return false, fmt.Errorf("handshake: %w", err)
	}
	c := t.Config()
	if err := conn.SetWriteDeadline(time.Now().Add(c.HandshakeTimeout)); err != nil {
		return false, err
	}
	if !identity || c.Verifier == nil {
		a, refused := conn.Welcome(h)
		return refused != nil, writeAnswer(conn, a, false)
	}
	a, refusal := conn.Preview(h)
	if err := writeAnswer(conn, a, refusal == nil); err != nil || refusal != nil {
		return true, err
	}
	if h.Identity, err = readIdentity(conn); err != nil {
		return false, fmt.Errorf("handshake: %w", err)
	}
	a, why := conn.Welcome(h)
	return why != nil, writeVerdict(conn, a)
}

// receive makes the handshake and delivers messages until the connection ends. A refused hello is
// no error; it is already logged.
func receive(t *Transport, conn *link.Conn) error {
	if refused, err := welcome(t, conn); err != nil || refused {
		return err
	}
	c := t.Config()
	reader := codec.NewReader(socket.Wrap(conn.Conn), c.Limits)
	var msgs []core.Message
	for {
		err := conn.SetReadDeadline(time.Now().Add(c.IdleTimeout))
		if err != nil {
			return err
		}
		if msgs, err = reader.Next(msgs[:0]); err != nil {
			return err
		}
		if len(msgs) == 0 {
			err = sendKeepAlive(conn, c.WriteTimeout)
		} else {
			_, err = conn.Deliver(msgs)
		}
		if err != nil {
			return err
		}
		clear(msgs)
		if cap(msgs) > maxSpare {
			msgs = nil
		}
	}
}

// maxSpare is the longest slice of messages that is kept for reuse.
const maxSpare = 4096

// sendKeepAlive sends a keep-alive.
func sendKeepAlive(conn net.Conn, timeout time.Duration) error {
	if err := conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := conn.Write([]byte{1})
	return err
}
