// Package bus is a transport through a broker that can publish and subscribe. Each node has a
// topic. This file makes streams of the packets, over which package link runs the protocol and
// TLS. Only connect.go knows the broker; replace that file to use yours.
package bus

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// Options are the flags of the transport.
type Options struct {
	Broker           string        `help:"address of the broker" default:"127.0.0.1:4222"`
	Cert             string        `option:"tls.cert" help:"certificate file for node-ID"`
	Key              string        `option:"tls.key" help:"private key file of the certificate"`
	CA               string        `option:"tls.ca" help:"CA file for verifying nodes"`
	Mode             secure.Mode   `option:"tls.mode" help:"as --transport.tls.mode"`
	HandshakeTimeout time.Duration `help:"time limit for connecting" default:"5s"`
	WriteTimeout     time.Duration `help:"time limit for writing a batch" default:"10s"`
	IdleTimeout      time.Duration `help:"time limit for a peer's keep-alive" default:"15s"`
}

func init() { plugins.RegisterTransport("bus", open) }

// client is a connection to the broker. Its methods are called from several goroutines.
type client interface {
	Publish(topic string, packet []byte) error
	Close() // returns even if the broker is silent
}

func open(e plugins.Env, o Options) (core.Transport, error) {
	b := &bus{env: e, timeout: o.WriteTimeout, accepted: make(chan net.Conn)}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	ready := make(chan struct{})
	var err error
	b.client, err = connect(o.Broker, b.topic(string(e.Listen)), func(packet []byte) {
		<-ready
		b.receive(packet)
	}, b.changed)
	if err != nil {
		return nil, fmt.Errorf("connect to the broker at %s: %w", o.Broker, err)
	}
	close(ready)
	t, err := tcp.Open(link.Config{
		Node: e.Node, Cluster: e.Cluster, Verifier: e.Verifier, Logger: e.Log, Seed: e.Seed,
		TLS: secure.Files{Cert: o.Cert, Key: o.Key, CA: o.CA}, TLSMode: o.Mode,
		HandshakeTimeout: o.HandshakeTimeout, WriteTimeout: o.WriteTimeout, IdleTimeout: o.IdleTimeout,
		Listener: b, Dial: b.dial,
	}, e.Inbox)
	if err != nil {
		b.Close()
		return nil, err
	}
	return t, nil
}

// bus is a net.Listener, and its own net.Addr.
type bus struct {
	env      plugins.Env
	timeout  time.Duration // for an acknowledgement
	client   client
	accepted chan net.Conn
	streams  sync.Map        // of *stream, by id
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
}

func (b *bus) Network() string { return "bus" }
func (b *bus) String() string  { return string(b.env.Listen) }
func (b *bus) Addr() net.Addr  { return b }
func (b *bus) Close() error    { b.cancel(); b.client.Close(); return nil }

func (b *bus) Accept() (net.Conn, error) {
	select {
	case conn := <-b.accepted:
		return conn, nil
	case <-b.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (b *bus) dial(_ context.Context, addr string) (net.Conn, error) {
	return b.start(addr, rand.Text(), true), nil
}

// changed ends all streams, because they may have lost packets. link dials again.
func (b *bus) changed(lost error) {
	if b.ctx.Err() == nil {
		b.env.Log.Warn("the connection to the broker has changed", "up", lost == nil, "error", lost)
	}
	for _, s := range b.streams.Range {
		s.(*stream).end()
	}
}

func (b *bus) topic(addr string) string { return fmt.Sprintf("raft.%d.%x", b.env.Cluster, addr) }

// publish sends a packet: the line "KIND SENDER STREAM NUMBER", and data.
func (b *bus) publish(to, kind, id string, n int, data []byte) {
	packet := append(fmt.Appendln(nil, kind, b.env.Listen, id, n), data...)
	_ = b.client.Publish(b.topic(to), packet) // if it is lost, the stream ends
}

func (b *bus) receive(packet []byte) {
	var kind, from, id string
	var n int
	head, data, _ := bytes.Cut(packet, []byte("\n"))
	if _, err := fmt.Sscan(string(head), &kind, &from, &id, &n); err != nil {
		return
	}
	found, _ := b.streams.Load(id)
	switch s, isKnown := found.(*stream); {
	case !isKnown && kind == "open":
		select {
		case b.accepted <- b.start(from, id, false):
		case <-b.ctx.Done():
		}
	case !isKnown && kind != "end":
		b.publish(from, "end", id, 0, nil)
	case !isKnown || kind == "ping":
	case kind == "data" && n == s.received && len(s.data) == 0:
		s.received++
		s.data <- data
	case kind == "ack" && len(s.acks) == 0:
		s.acks <- n
	default: // the end, or a packet out of order; link dials again
		s.end()
	}
}

// stream has one packet under way in each direction, so that no queue of the broker grows.
type stream struct {
	received int
	data     chan []byte
	acks     chan int
	end      context.CancelFunc
}

const maxPacketBytes = 256 << 10 // of data; the broker must carry that and the first line

// start returns one side of a pipe. It copies between the other and the peer until the stream ends.
func (b *bus) start(peer, id string, isDialler bool) net.Conn {
	near, far := net.Pipe()
	ctx, end := context.WithCancel(b.ctx)
	s := &stream{data: make(chan []byte, 1), acks: make(chan int, 1), end: end}
	b.streams.Store(id, s)
	context.AfterFunc(ctx, func() {
		far.Close()
		b.streams.Delete(id)
		b.publish(peer, "end", id, 0, nil)
	})
	go func() {
		defer end()
		if isDialler {
			b.publish(peer, "open", id, 0, nil)
		}
		for n, buf := 0, make([]byte, maxPacketBytes); ; n++ {
			size, err := far.Read(buf)
			if err != nil {
				return
			}
			overdue := time.AfterFunc(b.timeout, end)
			b.publish(peer, "data", id, n, buf[:size])
			select {
			case acked := <-s.acks:
				if !overdue.Stop() || acked != n {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	go func() {
		defer end()
		for n := 0; ctx.Err() == nil; {
			select {
			case data := <-s.data:
				if _, err := far.Write(data); err != nil {
					return
				}
				b.publish(peer, "ack", id, n, nil)
				n++
			case <-time.After(time.Second): // a peer that has restarted answers with "end"
				b.publish(peer, "ping", id, 0, nil)
			case <-ctx.Done():
			}
		}
	}()
	return near
}
