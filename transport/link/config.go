package link

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Config configures a Transport. Node, Cluster and one of Listen, Listener and DialOnly are
// required; any other zero field means its default.
type Config struct {
	Node    core.NodeID
	Cluster core.ClusterID
	Listen  string       // host:port; port 0 lets the system choose
	Limits  codec.Limits // message limits; must be equal on all nodes
	TLS     secure.Files // zero: no TLS, and node ids are trusted
	TLSMode secure.Mode  // secure.Optional also connects to nodes without TLS; default: required
	Version uint16       // protocol version; default Version
	Seed    uint64       // for the jitter of back-offs
	Logger  *slog.Logger // default: none

	QueueMessages int // per peer and queue; default 16384
	QueueBytes    int // per peer and queue; default 32 MiB
	MaxPeers      int // destinations; messages to others are dropped; default 1024
	MaxInbound    int // accepted connections; others are closed; default 1024
	MaxPending    int // accepted connections without a finished handshake; default 128

	HandshakeTimeout time.Duration // to connect and be accepted; default 5 s
	WriteTimeout     time.Duration // to write one batch (about 256 KiB); default 10 s
	IdleTimeout      time.Duration // without a keep-alive; one is sent every third; default 15 s
	ExpireAfter      time.Duration // closes a connection without messages; default 5 min
	RetryMin         time.Duration // first back-off after a failure; default 20 ms
	RetryMax         time.Duration // the back-off doubles up to this; default 1 s

	// Listener replaces Listen; the transport closes it.
	Listener net.Listener
	// Dial replaces the TCP dialer. TLS runs on top of the connection that it returns.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Network names what Dial uses, such as udp, if that has the hosts and ports of TCP; default tcp.
	// A peer that Dial does not reach is dialled only by the Spares of another network.
	Network string
	// Spares are transports whose Dial and Protocol this one uses for peers that do not answer its
	// own, by name. Those that are not of this package are ignored. The caller closes them.
	Spares map[string]core.Transport
	// DialOnly opens a transport that does not listen, to be one of Spares. It closes Listener.
	DialOnly bool
	// Incarnation is sent in handshakes. The transports of a node share it; default a random one.
	Incarnation uint64
	// Verify, if set, checks on both sides that the other end of conn is node. With TLS it is called
	// after the certificate was verified.
	Verify func(conn net.Conn, node core.NodeID) error
	// Verifier, if set, provides the identity that this node sends in handshakes, and verifies those
	// of its peers.
	Verifier core.PeerVerifier
	// APIAddr, if set, returns the client address of a node; see ClientHint.
	APIAddr func(core.NodeID) string
	// ServeHTTP, if set, is offered the connections of HTTP clients while the transport listens on a
	// loopback address without TLS. It must not block. If it returns true, it owns the connection.
	ServeHTTP func(net.Conn) bool
}

// Validate returns an error for the first invalid field.
func (c Config) Validate() error {
	switch {
	case c.Node == 0:
		return errors.New("Config.Node is zero")
	case c.Cluster == 0:
		return errors.New("Config.Cluster is zero")
	case c.Listen == "" && c.Listener == nil && !c.DialOnly:
		return errors.New("Config.Listen is empty")
	case min(c.QueueMessages, c.QueueBytes, c.MaxPeers, c.MaxInbound, c.MaxPending) < 0:
		return errors.New("a limit in Config is negative")
	case min(c.HandshakeTimeout, c.WriteTimeout, c.IdleTimeout, c.ExpireAfter, c.RetryMin,
		c.RetryMax) < 0:
		return errors.New("a duration in Config is negative")
	}
	return secure.Peers{Files: c.TLS, Mode: c.TLSMode}.CheckMode()
}

func (c Config) orDefaults() Config {
	c.QueueMessages = cmp.Or(c.QueueMessages, 16384)
	c.QueueBytes = cmp.Or(c.QueueBytes, 32<<20)
	c.MaxPeers = cmp.Or(c.MaxPeers, 1024)
	c.MaxInbound = cmp.Or(c.MaxInbound, 1024)
	c.MaxPending = cmp.Or(c.MaxPending, 128)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, 5*time.Second)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, 10*time.Second)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 15*time.Second)
	c.ExpireAfter = cmp.Or(c.ExpireAfter, 5*time.Minute)
	c.RetryMin = cmp.Or(c.RetryMin, 20*time.Millisecond)
	c.RetryMax = max(cmp.Or(c.RetryMax, time.Second), c.RetryMin)
	c.Limits = c.Limits.OrDefaults()
	c.Version = cmp.Or(c.Version, Version)
	c.Network, c.Incarnation = cmp.Or(c.Network, "tcp"), cmp.Or(c.Incarnation, rand.Uint64())
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Dial == nil {
		c.Dial = lookup.Dial
	}
	return c
}
