package whole

import (
	"cmp"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/grpc"
	"github.com/tidelock-raft/tidelock/transport/http"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// The names of the transports tcp, grpc and http on a memnet.Network.
const (
	TCP  = "memnet"
	GRPC = "memnet-grpc"
	HTTP = "memnet-http"
)

// Listener is a transport of a node, and the host:port on which it listens.
type Listener struct{ Transport, Addr string }

// String returns the address with the name of the transport.
func (l Listener) String() string { return l.Transport + "://" + l.Addr }

// Plugins are what a swap changes. An empty Store is the one that the cluster has begun with.
type Plugins struct{ Transport, Store string }

// Plugins returns the plugins of the nodes that are not Host.Swapped.
func (c *Cluster) Plugins() Plugins {
	return cmp.Or(c.swapped, Plugins{Transport: cmp.Or(c.options.Transport, TCP)})
}

// SetPlugins ends a swap: all nodes start with these plugins from now on.
func (c *Cluster) SetPlugins(p Plugins) {
	c.swapped = p
	for _, h := range c.hosts {
		h.Swapped = Plugins{}
	}
}

func (h *Host) plugins() Plugins { return cmp.Or(h.Swapped, h.cluster.Plugins()) }

// Listener returns where the node listens for peers unless it has Listeners.
func (h *Host) Listener() Listener { return Listener{h.plugins().Transport, h.PeerAddr()} }

// setPlugins gives a configuration the store and the transports of the host's newest process.
func (h *Host) setPlugins(c *server.Config) {
	if c.Store.Name = h.plugins().Store; cmp.Or(c.Store.Name, "wal") == "wal" {
		c.Store.Options = map[string]string{"segment": SegmentBytes}
	}
	listeners := h.Listeners
	if listeners == nil {
		listeners = []Listener{h.Listener()}
	}
	var addresses []string
	for i, l := range listeners {
		key := l.Transport + " " + h.Dir()
		processRegistry.Store(key, h.process)
		c.Transports = append(c.Transports,
			server.Plugin{Name: l.Transport, Options: map[string]string{"process": key}})
		if i == 0 {
			addresses = append(addresses, l.Addr)
		} else {
			addresses = append(addresses, l.String())
		}
	}
	c.Listen = strings.Join(addresses, ",")
}

// processRegistry has the processes of nodes that are starting, once for each of their transports.
var processRegistry sync.Map

// linkOptions are the options of the transports on a memnet.Network.
type linkOptions struct {
	Process string `help:"key of the node's process in processRegistry"`

	Cert string `option:"tls.cert" help:"certificate file"`
	Key  string `option:"tls.key" help:"private key file"`
	CA   string `option:"tls.ca" help:"CA file"`
}

// DialsOnly declares that the transports have spares, and can be spares.
func (linkOptions) DialsOnly() {}

// memnetProtocols has the Open of each transport on a memnet.Network.
var memnetProtocols = map[string]func(link.Config, core.Inbox) (*link.Transport, error){
	TCP: tcp.Open, GRPC: grpc.Open, HTTP: http.Open,
}

func init() {
	plugins.RegisterTransport(TCP, onMemnet(TCP))
	plugins.RegisterTransport(GRPC, onMemnet(GRPC))
	plugins.RegisterTransport(HTTP, onMemnet(HTTP))
}

func onMemnet(name string) func(plugins.Env, linkOptions) (core.Transport, error) {
	return func(e plugins.Env, o linkOptions) (core.Transport, error) {
		return openOnMemnet(name, e, o)
	}
}

// openOnMemnet opens a transport. The spares of the node know nothing of its process, and would
// dial the real network, so the transport gets others. They have nothing to close.
func openOnMemnet(name string, e plugins.Env, o linkOptions) (core.Transport, error) {
	spare := link.Config{Node: e.Node, Cluster: e.Cluster, DialOnly: true}
	if e.DialOnly {
		return memnetProtocols[name](spare, e.Inbox)
	}
	found, _ := processRegistry.LoadAndDelete(o.Process)
	process := found.(*memnet.Process)
	spare.Dial = process.Dial
	spares := map[string]core.Transport{}
	for other, open := range memnetProtocols {
		if e.Spares[other] == nil {
			continue
		}
		var err error
		if spares[other], err = open(spare, e.Inbox); err != nil {
			return nil, err
		}
	}
	listener, err := process.Listen("tcp", string(e.Listen))
	if err != nil {
		return nil, err
	}
	return memnetProtocols[name](link.Config{
		Node: e.Node, Cluster: e.Cluster, Seed: e.Seed, Logger: e.Log, Verifier: e.Verifier,
		APIAddr: e.Clients.APIAddr, Listener: listener, Dial: process.Dial, Spares: spares,
		TLS: secure.Files{Cert: o.Cert, Key: o.Key, CA: o.CA}, Incarnation: e.Incarnation,
	}, e.Inbox)
}
