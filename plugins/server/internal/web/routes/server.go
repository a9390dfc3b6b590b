// Package routes serves the routes of scripts on a port of their own, which faces strangers. It
// serves nothing else.
//
// The node matches a request by its copy of the machine's routes (table.go), checks its origin,
// rate, size and signature (exchange.go), and submits reserved.Route. Package webhook has the
// signatures, and package guard keeps every other API from submitting that call. Each request
// counts in the account of its visitor or its webhook (accounts.go).
//
// Read next: exchange.go, and docs/scripts/routes.md for what users see.
package routes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/webhook"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

const (
	// The eighths of the memory for clients that are for all visitors, and for the bodies of webhooks
	// from unknown hosts. With its responses, the first part holds no more than one user can.
	visitorEighths, unverifiedEighths = 3, 2
	// headerSlack is what net/http reads beyond its MaxHeaderBytes.
	headerSlack = 4 << 10
	// maxStreams bounds the requests of one connection of HTTP/2.
	maxStreams = 100
	// readTime is the time for a whole request, so that one which trickles in holds no memory long.
	readTime = api.HeaderTime + api.StallTime
	// writeTime is the time from the headers of a request to the end of its response.
	writeTime = readTime + 2*api.DefaultTimeout + api.StallTime
)

// Node has the parts of the node. All fields but Webhooks and the limits are required.
type Node struct {
	Host       core.Host // accepts reserved.Route
	IsScripted bool      // core.DefaultMachine is a script; other machines always are
	Webhooks   map[string]*webhook.Webhook
	Budget     *core.Budget
	Clock      core.Clock
	Log        *slog.Logger

	// See port.Config. These also bound the requests of HTTP/1.1; the budget bounds those of HTTP/2.
	MaxConns, MaxInProcess int
}

// Server serves routes. Its methods may be called from several goroutines.
type Server struct {
	node       Node
	hosts      map[string]*machine // by host name
	machines   map[string]*machine // by name
	origins    origins
	proxies    proxies
	limiter    *limiter
	signatures []string // the headers that webhooks have their signatures in
	exchanges  sync.Pool
	refusals   [len(reasons)]atomic.Uint64
	overload   overload

	visitors, unverified *core.Budget                 // parts of Node.Budget
	accounts             map[string]*core.Credentials // of the webhooks, as the User
	senders              senders

	tls     *secure.Server // nil: none
	port    *port.Port
	http    http.Server
	running sync.WaitGroup
}

// New returns a server that does not listen yet.
func New(c Config, n Node) (s *Server, err error) {
	s = &Server{
		node: n, hosts: map[string]*machine{}, machines: map[string]*machine{},
		limiter: newLimiter(c.Rate, n.Clock), accounts: map[string]*core.Credentials{},
		visitors:   n.Budget.Part(int(n.Budget.Limit() / 8 * visitorEighths)),
		unverified: n.Budget.Part(int(n.Budget.Limit() / 8 * unverifiedEighths)),
	}
	s.exchanges.New = func() any {
		x := &exchange{server: s, hold: core.Hold{Budget: n.Budget}}
		x.sender.Hold = &x.hold
		return x
	}
	s.addMachine(core.DefaultMachine)
	for host, name := range c.Hosts {
		s.hosts[strings.ToLower(host)] = s.addMachine(name)
	}
	for name, hook := range n.Webhooks {
		s.accounts[name] = &core.Credentials{User: access.WebhookAccount(name)}
		s.signatures = append(s.signatures, hook.SignatureHeader())
	}
	if s.origins, err = newOrigins(c.Origins); err != nil {
		return nil, err
	}
	if s.proxies, err = parseProxies(c.Proxies); err != nil {
		return nil, err
	}
	s.tls, err = c.TLS.Load(n.Log)
	return s, err
}

func (s *Server) addMachine(name string) *machine {
	if s.machines[name] == nil {
		s.machines[name] = &machine{name: name, reading: make(chan struct{}, 1)}
	}
	return s.machines[name]
}

// machineOf returns the machine for a header Host.
func (s *Server) machineOf(host string) *machine {
	if len(s.hosts) > 0 {
		if m := s.hosts[hostName(host)]; m != nil {
			return m
		}
	}
	return s.machines[core.DefaultMachine]
}

// Start serves a listener until Close, which also closes it.
func (s *Server) Start(l net.Listener) {
	c := port.Config{
		MaxConns: s.node.MaxConns, MaxInProcess: s.node.MaxInProcess, HasPhases: true,
		Logger: s.node.Log, Budget: s.node.Budget,
	}
	if s.tls != nil {
		c.TLS = s.tls
	}
	s.port = port.New(l, c)
	share := s.port.Share(core.Protocol{
		Name: "HTTP", ALPN: []string{"h2", "http/1.1"},
		Probes: true, // a connection beyond the limit may have a delivery
		Plain:  rawResponse("400 Bad Request", "tls_required", "use https"),
	})
	s.http = http.Server{
		Handler: s, DisableGeneralOptionsHandler: true,
		ReadHeaderTimeout: api.HeaderTime, ReadTimeout: readTime, WriteTimeout: writeTime,
		IdleTimeout: api.IdleTime, MaxHeaderBytes: api.MaxHeaderBytes - headerSlack,
		ErrorLog: slog.NewLogLogger(s.node.Log.Handler(), slog.LevelDebug),

		ConnContext: withLink, ConnState: noteIdle,
	}
	api.EnableHTTP2(&s.http, maxStreams)
	s.running.Go(func() { // ends with Close
		if err := s.http.Serve(share); !errors.Is(err, http.ErrServerClosed) {
			s.node.Log.Error("the port for routes has stopped; restart the node to open it again",
				"part", "routes", "err", err)
		}
	})
	s.port.Start()
}

// rawResponse returns a response for a connection that net/http does not get.
func rawResponse(head, code, message string) []byte {
	return fmt.Appendf(nil, "HTTP/1.1 %s\r\nContent-Type: application/json\r\nConnection: close\r\n"+
		"\r\n{\"code\":%q,\"message\":%q}", head, code, message)
}

// Addr returns the address of a server that was started.
func (s *Server) Addr() string { return s.port.Addr().String() }

// Trim closes the idle connections that the clients of other ports have left no room for.
func (s *Server) Trim() { s.port.Trim() }

// Hosts returns the machine for each host name that is not for core.DefaultMachine.
func (s *Server) Hosts() map[string]string {
	hosts := map[string]string{}
	for host, m := range s.hosts {
		if m.name != core.DefaultMachine {
			hosts[host] = m.name
		}
	}
	return hosts
}

// Reload reads the certificate again, if there is one.
func (s *Server) Reload() {
	if s.tls != nil {
		s.tls.Reload()
	}
}

// Close stops accepting, lets the requests in flight finish, and closes all connections.
func (s *Server) Close() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), api.DefaultTimeout)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		err = s.http.Close()
	}
	err = errors.Join(err, s.port.Close())
	s.running.Wait()
	return err
}
