package server

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/routes"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/webhook"
)

// Routes describes the port on which a node serves the routes of scripts; see
// docs/scripts/routes.md. It is closed without Listen. Its other fields are TLS, Hosts, Origins,
// Proxies and Rate.
type Routes = routes.Config

// RouteRate limits the requests per second at that port. Its fields are Commands, Queries, Host and
// Webhooks. Zero is the default, and a negative number is no limit.
type RouteRate = routes.Rate

// Webhook describes a sender of signed requests; see docs/scripts/routes.md. Scheme and SecretFile
// are required. Its other fields are Machines, Header, Prefix, Encoding and IDHeader.
type Webhook = webhook.Config

// minRouteConnections is the least limit that a lack of memory gives the port for routes.
const minRouteConnections = 1024

// routesMonitor is a Monitor that also covers the port for routes.
type routesMonitor interface {
	AttachRoutes(collect func(put func(name string, value float64, labels ...string)))
}

// RoutesAddr returns the address on which the node serves routes, or an empty string.
func (n *Node) RoutesAddr() string { return n.host.Status().Routes }

// checkRoutes checks the port for routes, once the other addresses are complete.
func (c Config) checkRoutes() error {
	listen := c.Routes.Listen
	if err := c.Routes.Validate(); err != nil || listen == "" {
		return err
	}
	if err := checkAddress(listen); err != nil {
		return fmt.Errorf("listen: %q %w", listen, err)
	}
	for _, other := range append([]core.Addr{core.Addr(c.APIListen)}, c.listen...) {
		if collide(listen, string(other)) {
			return fmt.Errorf("listen: the node also listens on %s; routes need their own port", other)
		}
	}
	return c.checkSharedWebhooks()
}

// checkSharedWebhooks refuses a webhook that names no machines, on a port that serves several. The
// host name is not signed, so it would decide alone which machine a delivery changes.
func (c Config) checkSharedWebhooks() error {
	isOther := func(machine string) bool { return machine != core.DefaultMachine }
	if !slices.ContainsFunc(slices.Collect(maps.Values(c.Routes.Hosts)), isOther) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Webhooks)) {
		if len(c.Webhooks[name].Machines) == 0 {
			return fmt.Errorf("hosts: a delivery of the webhook %s to another host name would change "+
				"another machine; set machines in [webhook.%[1]s] to those that it is for, or to *", name)
		}
	}
	return nil
}

// webhooks are those of the configuration, by name.
type webhooks map[string]*webhook.Webhook

// openWebhooks checks the webhooks and reads their secrets.
func (c Config) openWebhooks(clock core.Clock) (all webhooks, err error) {
	all = webhooks{}
	for _, name := range slices.Sorted(maps.Keys(c.Webhooks)) {
		if all[name], err = webhook.New(name, c.Webhooks[name], clock, c.Log); err != nil {
			return nil, mismatch("Webhooks", "webhook %s: %w", name, err)
		}
	}
	return all, nil
}

// webhookMachines returns the machines that may use each webhook.
func (c Config) webhookMachines() map[string]access.Machines {
	all := map[string]access.Machines{}
	for name, w := range c.Webhooks {
		all[name] = w.Machines
	}
	return all
}

func (w webhooks) warnOfSecrets() {
	for _, name := range slices.Sorted(maps.Keys(w)) {
		w[name].WarnOfSecrets()
	}
}

func (w webhooks) status() (list []core.WebhookStatus) {
	for _, name := range slices.Sorted(maps.Keys(w)) {
		list = append(list, w[name].Status())
	}
	return list
}

// serveRoutes opens the port for routes, if it is configured.
func (p *parts) serveRoutes(host core.Host) error {
	c := &p.config
	if c.Routes.Listen == "" {
		return nil
	}
	isScripted := p.replicas.Default().IsScripted()
	memory, files := int64(findMemory()), clients.MaxFiles()
	files -= files / 4 // for the log
	s, err := routes.New(c.Routes, routes.Node{
		Host: host, IsScripted: isScripted, Webhooks: p.webhooks, Budget: p.budget, Clock: p.clock,
		Log: c.Log, MaxConns: cmp.Or(c.Development.RouteConnections, routeConnections(memory, files)),
		MaxInProcess: files,
	})
	if err != nil {
		return mismatch("Routes", "routes: %w", err)
	}
	listen := c.ListenAPI
	if listen == nil {
		listen = net.Listen
	}
	l, err := listen("tcp", c.Routes.Listen)
	if err != nil {
		return fmt.Errorf("serve routes: %w", err)
	}
	s.Start(l)
	p.routes.Store(s)
	if m, ok := c.Monitor.(routesMonitor); ok {
		m.AttachRoutes(s.Collect)
	}
	c.Log.Info("serving routes", "routes", s.Addr())
	return nil
}

// routeConnections returns the limit of that port, for a memory limit in bytes and the files that
// connections may use. They get a quarter of the memory, at 32 KiB each.
func routeConnections(memory int64, files int) int {
	return min(int(min(max(memory/4/(32<<10), minRouteConnections), maxAPIConnections)), files)
}

// trimmingRoutes returns a Config.ListenAPI whose ports have priority over the one for routes.
func trimmingRoutes(p *parts) func(network, address string) (net.Listener, error) {
	listen := p.config.ListenAPI
	if listen == nil {
		listen = net.Listen
	}
	return func(network, address string) (net.Listener, error) {
		l, err := listen(network, address)
		if err != nil || p.config.Routes.Listen == "" {
			return l, err
		}
		return trimming{l, p}, nil
	}
}

// trimming is a listener whose connections take their files from the port for routes.
type trimming struct {
	net.Listener
	parts *parts
}

// Accept implements net.Listener.
func (l trimming) Accept() (net.Conn, error) {
	if s := l.parts.routes.Load(); s != nil {
		s.Trim()
	}
	return l.Listener.Accept()
}

// closeRoutes closes that port, if it is open.
func (p *parts) closeRoutes() error {
	if s := p.routes.Load(); s != nil {
		return s.Close()
	}
	return nil
}

// addRoutes adds the port and the webhooks to a status.
func (p *parts) addRoutes(s *core.NodeStatus) {
	if port := p.routes.Load(); port != nil {
		s.Routes, s.RouteHosts, s.RoutePort = port.Addr(), port.Hosts(), port.Status()
	}
	s.Webhooks, s.UnsignedRoutes = p.webhooks.status(), p.config.Development.UnsignedRoutes
}
