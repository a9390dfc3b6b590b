// Package native (not meant for users) serves the API of a node to clients in Tidelock's own
// protocol: msgpack over one connection with many concurrent requests. A core.Service carries the
// requests out.
//
// Every connection has two goroutines. The reader submits all requests that have arrived together
// as one batch, whose data shares one block of memory. The service encodes replies into a buffer,
// and the writer writes all buffered replies at once. A connection may have a channel for each of
// many machines, which need no goroutines of their own: see trunk.go.
//
// Read next: transport/api/wire for the format, transport/client for the other end.
package native

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/internal/pace"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/internal/keepalive"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

// After an error of Accept the server pauses, from firstPause doubling up to lastPause, and logs
// the error once in acceptPeriod.
const (
	firstPause   = 5 * time.Millisecond
	lastPause    = time.Second
	acceptPeriod = time.Minute
)

// Server serves the clients of one node.
type Server struct {
	config   Config
	service  core.Service
	listener net.Listener
	welcome  wire.Welcome
	name     string // the cluster's name
	budget   budget
	pacer    pace.Pacer
	channels atomic.Int64 // of all trunks

	slotBytes atomic.Int64 // of all connections

	life    context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // all goroutines of the server

	mu     sync.Mutex
	conns  map[*conn]struct{}
	closed bool
}

// Serve starts a server, which runs until Close. Serve calls the service's Status once, for the ids
// of the node and the cluster.
func Serve(c Config, service core.Service) (*Server, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	listener, err := c.Open("tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("serve native API: %w", err)
	}
	status := service.Status()
	s := &Server{
		config: c, service: service, listener: listener,
		welcome: wire.Welcome{
			Version: wire.VersionOrigin, Cluster: status.Cluster, Node: status.Node,
			MaxRequestBytes: uint32(c.MaxRequestBytes), Window: uint32(c.MaxInFlight),
		},
		name:   status.ClusterName,
		budget: budget{Budget: c.Budget, full: make(chan struct{}, 1)},
		conns:  make(map[*conn]struct{}),
	}
	s.life, s.cancel = context.WithCancel(context.Background())
	s.running.Go(s.accept)          // ends when Close closes the listener
	s.running.Go(s.dropSlowClients) // ends with Close
	return s, nil
}

// Addr returns the server's listening address, host:port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close stops accepting connections and requests, and waits for requests in flight, at most
// Config.Grace. Each client receives a final reply: requests without a reply were not carried out.
// When Close returns, all goroutines of the server have ended; later replies of the service are
// dropped. A second Close returns core.ErrClosed.
func (s *Server) Close() error { return s.closeWithin(s.config.Grace) }

// closeWithin is Close with another grace period.
func (s *Server) closeWithin(grace time.Duration) error {
	conns := s.stop()
	if conns == nil {
		return core.ErrClosed
	}
	err := s.listener.Close()
	for _, c := range conns {
		c.drain()
	}
	graceTimer := time.AfterFunc(grace, func() {
		for _, c := range conns {
			c.close(errGrace)
		}
	})
	defer graceTimer.Stop()
	s.running.Wait()
	return err
}

// stop ends the admission of connections and returns the open ones, or nil if it was called before.
func (s *Server) stop() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	s.cancel()
	conns := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		conns = append(conns, c)
	}
	return conns
}

func (s *Server) accept() {
	var pause time.Duration
	var lastLogged time.Time
	for {
		link, err := s.listener.Accept()
		if err == nil {
			pause = 0
			if err := keepalive.Watch(link); err != nil { // a port has done so for its own
				s.config.Logger.Debug("set the timeout of a client", "err", err)
			}
			s.admit(socket.Wrap(link))
			continue
		}
		pause = min(max(2*pause, firstPause), lastPause) // such as out of file descriptors
		if sleep.For(s.life, pause) != nil {
			return
		}
		if now := time.Now(); now.Sub(lastLogged) >= acceptPeriod {
			lastLogged = now
			s.config.Logger.Warn("accept client", "err", err)
		}
	}
}

// admit serves a connection, or refuses it if there are too many.
func (s *Server) admit(link net.Conn) {
	c := newConn(s, link)
	s.mu.Lock()
	full := len(s.conns) >= s.config.MaxConns
	if admitted := !full && !s.closed; admitted {
		s.conns[c] = struct{}{}
		s.running.Go(c.serve) // ends with the connection
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()
	if full {
		// The send buffer of a new connection is empty, so Write does not block. Over TLS, Write would
		// begin the handshake; the deadline bounds that.
		refusal := s.welcome
		refusal.Refusal = wire.RefusedFull
		_ = link.SetDeadline(time.Now().Add(time.Millisecond))
		_, _ = link.Write(refusal.Append(nil))
	}
	_ = link.Close()
}

// origin returns the history and the cluster of the node.
func (s *Server) origin() wire.Origin {
	return wire.Origin{
		History: s.config.History(), Name: s.name, Slots: true, MaxToken: core.MaxJWTLength,
	}
}

// status returns the status of a service, with the clients of the node.
func (s *Server) status(of core.Service) core.NodeStatus {
	status := of.Status()
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Clients = &core.ClientsStatus{
		Connections: len(s.conns), HeldBytes: s.budget.Used(), Dropped: s.budget.dropped.Load(),
	}
	return status
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}
