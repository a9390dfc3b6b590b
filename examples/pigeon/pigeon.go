// Package pigeon is a transport over UDP, in a module outside of Tidelock. QUIC provides reliable
// streams over datagrams, and transport/tcp is a transport over any kind of stream.
package pigeon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

func init() { plugins.RegisterTransport("pigeon", link.Plugin(Open)) }

// silence is the time without datagrams after which a connection is closed: UDP does not report it.
const silence = 3 * time.Second

// Open listens for peers. QUIC requires a certificate, so Open generates one; it does not
// authenticate peers. As for any transport over link, set tls.cert and the related options for
// that.
func Open(c link.Config, inbox core.Inbox) (*link.Transport, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	paper := &x509.Certificate{NotAfter: time.Now().AddDate(20, 0, 0)}
	signed, err := x509.CreateCertificate(rand.Reader, paper, paper, key.Public(), key)
	if err != nil {
		return nil, err
	}
	security := &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{signed}, PrivateKey: key}},
		InsecureSkipVerify: true, NextProtos: []string{"pigeon"},
	}
	return open(c, inbox, security)
}

func open(c link.Config, inbox core.Inbox, security *tls.Config) (*link.Transport, error) {
	if c.DialOnly { // the node runs another transport, and dials the peers that run this one
		c.Listen = ":0"
	}
	socket, err := net.ListenPacket("udp", c.Listen)
	if err != nil {
		return nil, err
	}
	loft := &quic.Transport{Conn: socket}
	config := &quic.Config{MaxIdleTimeout: silence, KeepAlivePeriod: silence / 6}
	c.Network = "udp"
	c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		to, err := net.ResolveUDPAddr("udp", addr)
		if err != nil {
			return nil, err
		}
		conn, err := loft.Dial(ctx, to, security, config)
		if err != nil {
			return nil, err
		}
		s, err := conn.AcceptStream(ctx)
		if err == nil {
			_, err = io.ReadFull(s, make([]byte, 1))
		}
		if err != nil {
			return nil, errors.Join(err, conn.CloseWithError(0, "no stream"))
		}
		return stream{s, conn}, nil
	}
	if !c.DialOnly {
		l, err := loft.Listen(security, config)
		if err != nil {
			return nil, errors.Join(err, socket.Close())
		}
		c.Listener = &listener{l, loft}
	}
	t, err := tcp.Open(c, inbox)
	if err != nil {
		return nil, errors.Join(err, loft.Close(), socket.Close())
	}
	if c.DialOnly { // no listener closes the socket
		context.AfterFunc(t.Context(), func() { _, _ = loft.Close(), socket.Close() })
	}
	return t, nil
}

type listener struct {
	*quic.Listener
	loft *quic.Transport
}

// Accept implements net.Listener. The accepting side opens the stream, and sends a byte to announce
// it, so that a peer cannot block Accept.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept(context.Background()) // ended by Close
		if err != nil {
			return nil, err
		}
		if s, err := conn.OpenStream(); err == nil {
			_, _ = s.Write([]byte{0}) // reading the stream returns the error again
			return stream{s, conn}, nil
		}
	}
}

// Close implements net.Listener. It closes all connections and the socket.
func (l *listener) Close() error { return errors.Join(l.loft.Close(), l.loft.Conn.Close()) }

// stream is a net.Conn: a QUIC connection with one stream.
type stream struct {
	*quic.Stream
	conn *quic.Conn
}

func (s stream) LocalAddr() net.Addr  { return s.conn.LocalAddr() }
func (s stream) RemoteAddr() net.Addr { return s.conn.RemoteAddr() }

// Close implements net.Conn. The connection lingers, because closing it would drop what was written
// last, such as the reason why a peer is refused.
func (s stream) Close() error {
	time.AfterFunc(silence, func() { _ = s.conn.CloseWithError(0, "closed") })
	s.CancelRead(0)
	_ = s.SetWriteDeadline(time.Now()) // Stream.Close does not interrupt a Write
	return s.Stream.Close()
}
