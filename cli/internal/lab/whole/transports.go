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

// Transport returns the transport of the nodes that have no Host.Listeners.
func (c *Cluster) Transport() string { return cmp.Or(c.swapped, c.options.Transport, TCP) }

// SetTransport records that the cluster has changed to another transport. From then on, nodes name
// it in the address on which they listen.
func (c *Cluster) SetTransport(name string) { c.swapped = name }

// Listener returns where the node listens for peers unless it has Listeners.
func (h *Host) Listener() Listener { return Listener{h.cluster.Transport(), h.PeerAddr()} }

// setTransports gives a configuration the transports of the host, for its newest process.
func (h *Host) setTransports(c *server.Config) {
	listeners := h.Listeners
	if listeners == nil {
		listeners = []Listener{h.Listener()}
	}
	var addresses []string
	for _, l := range listeners {
		key := l.Transport + " " + h.Dir()
		processRegistry.Store(key, h.process)
		c.Transports = append(c.Transports,
			server.Plugin{Name: l.Transport, Options: map[string]string{"process": key}})
		if h.cluster.swapped == "" && l.Transport == h.cluster.Transport() {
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

func init() {
	plugins.RegisterTransport(TCP, onMemnet(tcp.Open))
	plugins.RegisterTransport(GRPC, onMemnet(grpc.Open))
	plugins.RegisterTransport(HTTP, onMemnet(http.Open))
}

// onMemnet converts the Open of a transport for plugins.RegisterTransport.
func onMemnet(
	open func(link.Config, core.Inbox) (*link.Transport, error),
) func(plugins.Env, linkOptions) (core.Transport, error) {
	return func(e plugins.Env, o linkOptions) (core.Transport, error) {
		found, _ := processRegistry.LoadAndDelete(o.Process)
		process := found.(*memnet.Process)
		listener, err := process.Listen("tcp", string(e.Listen))
		if err != nil {
			return nil, err
		}
		return open(link.Config{
			Node: e.Node, Cluster: e.Cluster, Seed: e.Seed, Logger: e.Log, Verifier: e.Verifier,
			APIAddr: e.Clients.APIAddr, Listener: listener, Dial: process.Dial,
			TLS: secure.Files{Cert: o.Cert, Key: o.Key, CA: o.CA},
		}, e.Inbox)
	}
}
