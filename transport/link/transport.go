// Package link implements the common part of transports over connections: two bounded queues and
// one sender for each peer, back-off, the handshake, limits on unknown connections, TLS, and
// counters. A Protocol defines the encoding; see transport/tcp, transport/grpc and transport/http.
//
// # Connections
//
// A node dials a peer when it has a message for it. Messages flow only from the dialler to the
// other side. The dialler sends a Hello, the other side replies with an Answer. A hello of another
// cluster, for another node, or of another version is refused: the answer gives the reason, both
// sides log it, and the connection is closed. A message that is not from the node of the hello, or
// not to this node, closes the connection. The hello of a new incarnation of a node closes the
// connections of the previous one; after the answer, none of their messages is delivered. Both
// sides of an idle connection send keep-alives, so that each detects the loss of the other.
//
// # Peers with another transport
//
// A node listens with its own protocol. If the port of a peer is open but breaks off the handshake,
// the node tries those of Config.Spares at once, and uses the one that answers for that connection.
// So nodes can change their transport one at a time, at the same addresses.
//
// # Queues
//
// Each peer has two queues: one for snapshot chunks, one for all other messages. A full queue drops
// new messages, so that the queued ones have no gaps and a follower can use them. Each batch has at
// most one snapshot chunk, which bounds the delay of other messages; the two kinds may overtake
// each other. When a connection breaks or a dial fails, the queues are emptied and
// Inbox.Unreachable is called. The next attempt waits for a message and for a back-off that grows
// and is jittered, and that ends when the peer connects to this node.
//
// Messages for which the inbox has no room are dropped. Raft sends them again.
//
// # Security
//
// Without TLS the node id in a hello is trusted. With TLS (package secure), the protocol receives a
// connection only after its certificate was verified, and a hello is accepted only from the node
// that the certificate names; the shared one names every node. A connection counts against
// Config.MaxPending until its hello is accepted, at most for Config.HandshakeTimeout, and against
// Config.MaxInbound until it is closed.
//
// The mode secure.Optional is for turning TLS on or off while nodes restart, and protects nothing.
// The first bytes of an accepted connection decide whether it has TLS. A dialler tries TLS first.
//
// With Config.Verifier, nodes also exchange the ids of their history, disk and incarnation
// (core.PeerIdentity), and each may refuse the other because of them.
package link

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Protocol defines the encoding and the connections of a transport.
type Protocol struct {
	Name string   // the prefix of errors
	ALPN []string // the names for the TLS extension ALPN, if any

	// Connect dials a node with Transport.Dial and returns after the node has accepted the hello of
	// this one. The session ends when Transport.Context is done or when its connection is closed.
	Connect func(ctx context.Context, t *Transport, to Target) (Session, error)
	// Serve serves the connections of l, which are of type *Conn, until l is closed. When it
	// returns, all goroutines that it has started have ended.
	Serve func(t *Transport, l net.Listener)
}

// Session is a connection to a node that has accepted the hello of this one. One goroutine calls
// its methods, except Watch and Close.
type Session interface {
	// Add adds a message to the batch. It returns an error if any peer would reject the message.
	Add(m *core.Message) error
	// Size returns the approximate size of the batch in bytes.
	Size() int
	// Flush sends the batch, within Config.WriteTimeout, and empties it. An empty batch is sent as a
	// keep-alive.
	Flush() error
	// Watch returns when no keep-alive has arrived for Config.IdleTimeout, or when the session ends.
	Watch() error
	// Close ends the session.
	Close() error
}

// Target is the destination of messages. It includes the node id, so that another node that takes
// over an address gets its own connection and handshake.
type Target struct {
	Addr core.Addr
	Node core.NodeID

	attempt *attempt // set for Protocol.Connect, which passes it on to Transport.Dial
}

// Transport is a core.Transport that uses a Protocol.
type Transport struct {
	protocol    Protocol
	dialers     []dialer // its own, and then those of the spares
	config      Config
	identity    *secure.Identity // nil: no TLS
	inbox       core.Inbox
	listener    net.Listener // nil with Config.DialOnly
	incarnation uint64
	logLimit    limiter
	ctx         context.Context // done once Close was called
	cancel      context.CancelFunc
	running     sync.WaitGroup // all goroutines of the transport
	attempts    atomic.Uint64  // the sessions that were begun
	counters    counters
	probed      *Answer // set only by probe: receives the answer of the node that was asked for

	mu      sync.RWMutex
	closed  bool
	peers   map[Target]*peer
	dialled map[*Conn]struct{} // open connections that this node has dialled
	inbound map[*Conn]struct{} // open connections that it has accepted
	pending int                // inbound connections whose hello is not accepted yet
}

type counters struct {
	sent, dropped, delivered, refused atomic.Uint64
}

// Stats are counters since Open.
type Stats struct {
	Sent      uint64 // messages written to a connection
	Dropped   uint64 // messages not sent: a queue was full, or a connection failed
	Delivered uint64 // messages that the inbox accepted
	Refused   uint64 // messages that the inbox had no room for
	Peers     int    // peers that currently have queues
	Inbound   int    // accepted connections that are currently open
}

// Open opens a transport and listens for peers. It may call the inbox before it returns.
func Open(p Protocol, c Config, inbox core.Inbox) (*Transport, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", p.Name, err)
	}
	c = c.orDefaults()
	t := &Transport{
		protocol: p, config: c, inbox: inbox, listener: c.Listener, incarnation: c.Incarnation,
		peers: map[Target]*peer{}, dialled: map[*Conn]struct{}{}, inbound: map[*Conn]struct{}{},
	}
	t.dialers = dialersOf(t)
	var err error
	if c.TLS.Enabled() {
		if t.identity, err = secure.Load(c.TLS, c.Node, c.Logger); err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	if t.listener == nil && !c.DialOnly {
		if t.listener, err = net.Listen("tcp", c.Listen); err != nil {
			return nil, fmt.Errorf("%s: listen on %s: %w", p.Name, c.Listen, err)
		}
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	if c.DialOnly {
		_ = t.closeListener() // it has accepted nothing
		t.listener = nil
		return t, nil
	}
	admitted := &listener{t: t, ready: make(chan *Conn)}
	t.running.Go(func() { t.accept(admitted) }) // Close ends all of them
	t.running.Go(func() { p.Serve(t, admitted) })
	return t, nil
}

func (t *Transport) closeListener() error {
	if t.listener == nil {
		return nil
	}
	return t.listener.Close()
}

// Addr returns the listener's address, at which peers reach this node; empty: it only dials.
func (t *Transport) Addr() core.Addr {
	if t.listener == nil {
		return ""
	}
	return core.Addr(t.listener.Addr().String())
}

// Config returns the configuration, including defaults.
func (t *Transport) Config() Config { return t.config }

// Context returns a context that is done after Close was called.
func (t *Transport) Context() context.Context { return t.ctx }

// Stats returns the counters.
func (t *Transport) Stats() Stats {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return Stats{
		Sent: t.counters.sent.Load(), Dropped: t.counters.dropped.Load(),
		Delivered: t.counters.delivered.Load(), Refused: t.counters.refused.Load(),
		Peers: len(t.peers), Inbound: len(t.inbound),
	}
}

// Troubles implements core.Diagnoser.
func (t *Transport) Troubles() []core.Trouble {
	t.mu.RLock()
	defer t.mu.RUnlock()
	newest := map[core.NodeID]*peer{} // an earlier address of a node is no longer tried
	for _, p := range t.peers {
		if o := newest[p.key.Node]; o == nil || p.tried.Load() > o.tried.Load() {
			newest[p.key.Node] = p
		}
	}
	var troubles []core.Trouble
	for _, p := range newest {
		if last := p.trouble.Load(); last != nil {
			troubles = append(troubles, *last)
		}
	}
	return troubles
}

// Send implements core.Transport.
func (t *Transport) Send(to core.Addr, msgs []core.Message) {
	for len(msgs) > 0 {
		n := 1
		for n < len(msgs) && msgs[n].To == msgs[0].To {
			n++
		}
		if dropped := t.enqueue(Target{Addr: to, Node: msgs[0].To}, msgs[:n]); dropped > 0 {
			t.counters.dropped.Add(uint64(dropped))
		}
		msgs = msgs[n:]
	}
}

// enqueue queues messages for a peer and returns the number that it dropped.
func (t *Transport) enqueue(to Target, msgs []core.Message) int {
	t.mu.RLock()
	if p := t.peers[to]; p != nil {
		defer t.mu.RUnlock() // held, so that the peer cannot expire
		return p.queue.put(msgs)
	}
	t.mu.RUnlock()

	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if p == nil {
		if t.closed || len(t.peers) >= t.config.MaxPeers {
			return len(msgs)
		}
		p = newPeer(t, to)
		t.peers[to] = p
		t.running.Go(p.run) // ended by Close, or when it expires
	}
	return p.queue.put(msgs)
}

// Close implements core.Transport. It drops queued messages.
func (t *Transport) Close() error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		t.running.Wait() // no Inbox call runs after this Close either
		return core.ErrClosed
	}
	t.closed = true
	t.peers = nil
	t.cancel()
	err := t.closeListener()
	for _, conns := range []map[*Conn]struct{}{t.dialled, t.inbound} {
		for c := range conns {
			c.abort()
		}
	}
	t.mu.Unlock()
	t.running.Wait()
	return err
}

// limiter allows each reason once a minute, so that unknown hosts cannot fill the log.
type limiter struct {
	mu   sync.Mutex
	last map[string]time.Time
}

const (
	limiterPeriod  = time.Minute
	limiterReasons = 1024
)

func (l *limiter) allow(reason string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if last, ok := l.last[reason]; ok && now.Sub(last) < limiterPeriod {
		return false
	}
	if l.last == nil || len(l.last) >= limiterReasons {
		l.last = map[string]time.Time{}
	}
	l.last[reason] = now
	return true
}
