// Package clients (not meant for users) serves the clients of a node through APIs, which are
// plugins. The APIs share one address: the first bytes of a connection determine which API serves
// it. An API may also have an address of its own.
//
// Read next: transport/api/port for the first bytes, transport/api for what APIs have in common.
package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// grace is how long the requests in flight may take when the node stops.
const grace = 5 * time.Second

// DefaultMaxConns returns the default of Clients.MaxConns for a process that may open this many
// files: 16,384, or three quarters of the files.
func DefaultMaxConns(files int) int { return min(16_384, files-files/4) }

// API is a plugin by name, and its options.
type API struct {
	Name    string
	Options map[string]string
}

// Config configures how clients are served.
type Config struct {
	Listen string         // host:port, which the APIs share
	APIs   []API          // default: all that are built in
	Env    plugins.Env    // for the plugins; Clients.MaxConns also bounds each port
	TLS    *secure.Server // for all ports; default: none

	// Open opens the listener of a port; default net.Listen.
	Open func(network, address string) (net.Listener, error)
}

// Server serves the clients of a node.
type Server struct {
	config  Config
	ports   []*port.Port // the first is the shared one
	web     *port.Port   // the port of the HTTP API; nil: it is not running
	opened  []core.Server
	running sync.WaitGroup // a goroutine for each API
}

// Serve starts a server, which runs until Close. A service that implements core.Describer lets
// clients name arguments; one that implements core.Guard is the default of Clients.Guard.
func Serve(c Config, service core.Service) (*Server, error) {
	c = c.withDefaults()
	if g, ok := service.(core.Guard); ok && c.Env.Clients.Guard == nil {
		c.Env.Clients.Guard = g
	}
	c.Env.Clients.Budget.ShareBy(c.Env.Clients.Guard)
	s := &Server{config: c}
	shared, err := s.listen(c.Listen)
	for i := 0; err == nil && i < len(c.APIs); i++ {
		err = s.open(c.APIs[i], shared, service)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.forwardGRPC()
	if m := c.Env.Clients.Monitor; m != nil {
		m.CountConnections(s.connections)
	}
	for _, p := range s.ports {
		p.Start()
	}
	return s, nil
}

// withDefaults returns a copy with the defaults, and with its own Env.Clients.
func (c Config) withDefaults() Config {
	if len(c.APIs) == 0 {
		for _, p := range plugins.List(plugins.API) {
			c.APIs = append(c.APIs, API{Name: p.Name})
		}
	}
	c.Env.Clients = new(*cmp.Or(c.Env.Clients, new(plugins.Clients)))
	c.Env.Clients.Budget = cmp.Or(c.Env.Clients.Budget, core.NewBudget(0))
	if c.Env.Clients.MaxConns <= 0 {
		c.Env.Clients.MaxConns = DefaultMaxConns(MaxFiles())
	}
	if c.Env.Log == nil {
		c.Env.Log = slog.New(slog.DiscardHandler)
	}
	if c.Open == nil {
		c.Open = net.Listen
	}
	return c
}

func (s *Server) listen(address string) (*port.Port, error) {
	l, err := s.config.Open("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve clients: %w", err)
	}
	clients := s.config.Env.Clients
	c := port.Config{MaxConns: clients.MaxConns, Logger: s.config.Env.Log, Budget: clients.Budget}
	c.Owners, _ = clients.Guard.(core.TokenOwners)
	if s.config.TLS != nil {
		c.TLS = s.config.TLS
	}
	p := port.New(l, c)
	s.ports = append(s.ports, p)
	return p, nil
}

// open opens an API and starts it on its share of a port.
func (s *Server) open(a API, on *port.Port, service core.Service) error {
	server, err := plugins.OpenAPI(a.Name, s.config.Env, a.Options)
	if err != nil {
		return err
	}
	protocol := server.Protocol()
	isHTTP := slices.Contains(protocol.ALPN, "http/1.1")
	if protocol.Address != "" {
		if on, err = s.listen(protocol.Address); err != nil {
			return err
		}
		protocol.First = nil
	}
	if isHTTP {
		s.web = on
	}
	listener := on.Share(protocol)
	s.opened = append(s.opened, server)
	s.running.Go(func() { // ends with Close
		if err := server.Serve(listener, service); err != nil {
			s.config.Env.Log.Error("API has stopped", "part", a.Name+" API", "err", err)
		}
	})
	return nil
}

// forwardGRPC lets the HTTP API pass calls to the gRPC API, if they share a port. The HTTP API
// gets every connection that may carry both, such as a proxy's.
func (s *Server) forwardGRPC() {
	for _, from := range s.opened {
		for _, to := range s.opened {
			web, isHTTP := from.(interface{ HandleGRPC(http.Handler) })
			calls, isGRPC := to.(interface{ GRPCHandler() http.Handler })
			if isHTTP && isGRPC && from.Protocol().Address == "" && to.Protocol().Address == "" {
				web.HandleGRPC(calls.GRPCHandler())
			}
		}
	}
}

// connections returns the connections of the port with the most, and the limit of each.
func (s *Server) connections() (most, limit int) {
	for _, p := range s.ports {
		var open int
		open, limit = p.Connections()
		most = max(most, open)
	}
	return most, limit
}

// Addr returns the address that the APIs share.
func (s *Server) Addr() string { return s.ports[0].Addr().String() }

// RouteHTTP serves an HTTP/1 connection that another port has accepted as if the HTTP API's port
// had accepted it, with the same limits and TLS requirement. It returns false if that API is not
// running.
func (s *Server) RouteHTTP(c net.Conn) bool {
	if s.web != nil {
		s.web.Route(c)
	}
	return s.web != nil
}

// Close stops accepting, lets the requests in flight finish, and closes all connections.
func (s *Server) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	failures := make([]error, len(s.opened))
	var draining sync.WaitGroup
	for i, server := range s.opened {
		draining.Go(func() { failures[i] = server.Drain(ctx) })
	}
	draining.Wait()
	for _, p := range s.ports {
		failures = append(failures, p.Close())
	}
	s.running.Wait()
	return errors.Join(failures...)
}
