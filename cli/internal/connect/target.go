package connect

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// advertisedTime bounds the request to the address that a node advertises.
const advertisedTime = time.Second

// Insist sets Target to the address at which a node answers, or else is expected. The error is
// exit.ErrUsage if no such address is known. Every connection to Target is refused unless that node
// has answered the handshake, so no other node gets a request that is meant for it.
func (o *Options) Insist(c *cli.Context, id core.NodeID) error { return InsistOn(c.Context, o, id) }

// InsistOn is Options.Insist without a command line.
func InsistOn(ctx context.Context, o *Options, id core.NodeID) error {
	target, err := o.OfCluster().locate(ctx, id)
	if err != nil {
		return err
	}
	o.Target, o.targetID = target, id
	o.Connect = onlyNode(o.Connect, target, id)
	if o.unbound != nil {
		o.unbound = onlyNode(o.unbound, target, id)
	}
	return nil
}

// onlyNode returns a connector whose clients accept only one node at an endpoint.
func onlyNode(connect connector, target string, id core.NodeID) connector {
	return func(config client.Config) (Client, error) {
		if config.Accept != nil { // of a later Insist, which replaces this one
			return connect(config)
		}
		config.Accept = func(endpoint string, node core.NodeID) error {
			switch name, _ := client.SplitEndpoint(endpoint); {
			case node == id || endpoint != target && name != target:
				return nil
			case node == 0:
				return fmt.Errorf("this is a gateway or a node without an id, not node %d", id)
			}
			return fmt.Errorf("this is node %d, not node %d", node, id)
		}
		return connect(config)
	}
}

// locate returns the address for Insist. It first asks where the endpoints suggest the node, which
// may be outside of the cluster. Then it asks the other endpoints, and then the nodes that those
// know. All that has one timeout.
func (o Options) locate(ctx context.Context, id core.NodeID) (string, error) {
	c, err := o.Connect(client.Config{Endpoints: o.Addresses(), Timeout: o.Timeout})
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := Within(ctx, o.Timeout)
	defer cancel()
	suggested := o.suggesting(id)
	others := slices.DeleteFunc(slices.Clone(o.Endpoints), func(e Endpoint) bool {
		return slices.Contains(suggested, e)
	})
	var nodes []diagnose.Node
	for _, endpoints := range [][]Endpoint{suggested, others} {
		nodes = append(nodes, o.askAt(ctx, c, endpoints)...)
		if n, ok := diagnose.Locate(nodes, id); ok {
			return steadiest(ctx, c, n), nil
		}
	}
	nodes = diagnose.Search(ctx, c, diagnose.AskSeen(ctx, c, nodes))
	if n, ok := diagnose.Locate(nodes, id); ok {
		return steadiest(ctx, c, n), nil
	}
	if address := diagnose.ExpectedAddress(nodes, id); address != "" {
		return address, nil
	}
	if len(diagnose.NewView(nodes).Voters) > 0 {
		return "", exit.Usagef("no endpoint for node %d, which is not a member; if it runs, add "+
			"%[1]d=host:port to --endpoints", id)
	}
	return "", exit.Usagef("no endpoint for node %d; add %[1]d=host:port to --endpoints", id)
}

// suggesting returns the endpoints at which a node is expected. If the user gave no list, that is
// its default port on this host.
func (o Options) suggesting(id core.NodeID) []Endpoint {
	if o.isGuessed && id <= 65535-apiPort {
		return []Endpoint{{id, net.JoinHostPort("127.0.0.1", strconv.Itoa(apiPort+int(id)))}}
	}
	return slices.DeleteFunc(slices.Clone(o.Endpoints), func(e Endpoint) bool { return e.ID != id })
}

// steadiest returns the endpoint of an answer, or the address that the node advertises if it
// answers there too. With discovery, a name or a load balancer may lead to another node next time.
func steadiest(ctx context.Context, c Client, n diagnose.Node) string {
	name, address := client.SplitEndpoint(n.Endpoint)
	s := n.Status
	if s == nil || s.Discovery == nil || s.API == "" || s.API == n.Endpoint || name != address {
		return n.Endpoint
	}
	ctx, cancel := context.WithTimeout(ctx, advertisedTime)
	defer cancel()
	if there, err := c.Status(ctx, s.API); err == nil && isSameProcess(*s, there) {
		return s.API
	}
	return n.Endpoint
}

func isSameProcess(a, b core.NodeStatus) bool {
	return a.Node == b.Node && a.Cluster == b.Cluster && a.DiskID == b.DiskID && a.API == b.API
}
