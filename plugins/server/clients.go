package server

import (
	"net"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	_ "github.com/tidelock-raft/tidelock/transport/api/native" // tidelock needs it
	"github.com/tidelock-raft/tidelock/transport/client"
)

// serveClients starts the APIs, which serve clients until the result is closed.
func (p *parts) serveClients(service core.Service) (*clients.Server, error) {
	c := &p.config
	var err error
	if p.tls, err = c.APITLS.Load(c.Log); err != nil {
		return nil, mismatch("APITLS", "TLS for clients: %w", err)
	}
	apis := c.apis(&plugins.Clients{
		MaxConns: c.APIConnections, MaxRequestBytes: engine.MaxLargeCommandBytes,
		APIAddr: p.cluster.APIAddr, History: p.records.History, Guard: p.guard, Monitor: c.Monitor,
		StatusAt: client.Config{Dial: c.DialNodes()}.StatusAt, Budget: p.budget,
		CheckSafety: p.machines.CheckSafety,
	})
	apis.TLS, apis.Open = p.tls, trimmingRoutes(p)
	return clients.Serve(apis, service)
}

// apis returns the configuration of the APIs, without TLS.
func (c Config) apis(shared *plugins.Clients) clients.Config {
	env := c.env()
	env.Listen, env.Clients = core.Addr(c.clientsAt()), shared
	apis := clients.Config{Listen: c.APIListen, Env: env, Open: c.ListenAPI}
	for _, choice := range c.APIs {
		apis.APIs = append(apis.APIs, clients.API(choice))
	}
	return apis
}

// serveHTTP implements plugins.Clients.ServeHTTP.
func (p *parts) serveHTTP(c net.Conn) bool {
	api := p.served.Load()
	return api != nil && api.RouteHTTP(c)
}

// announcedAPI returns the client address to record in the membership. It is empty if the system
// chooses the port.
func (c Config) announcedAPI() string {
	if _, port, _ := net.SplitHostPort(c.APIListen); port == "0" {
		return ""
	}
	return c.clientsAt()
}
