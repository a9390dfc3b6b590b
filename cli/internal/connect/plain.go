package connect

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// plainTime bounds the check of one address by answersAt.
const plainTime = 2 * time.Second

// PlainNodes returns the nodes as they are printed in JSON. An endpoint name@ip:port, which other
// programs cannot dial, moves to Dial, and a host:port takes its place.
func PlainNodes(ctx context.Context, o Options, nodes []diagnose.Node) []diagnose.Node {
	nodes = slices.Clone(nodes)
	var asking sync.WaitGroup
	for i, n := range nodes {
		if name, ip := client.SplitEndpoint(n.Endpoint); name != ip {
			nodes[i].Dial = n.Endpoint
			asking.Go(func() { nodes[i].Endpoint = o.plainEndpoint(ctx, n) }) // ends in 2 × plainTime
		}
	}
	asking.Wait()
	return nodes
}

// PlainOverview returns the overview of a view, with the endpoints of PlainNodes.
func PlainOverview(ctx context.Context, o Options, v *diagnose.View) diagnose.Overview {
	s := v.Overview()
	for _, n := range PlainNodes(ctx, o, v.Nodes) {
		for i, row := range s.Nodes {
			if n.Dial != "" && row.Endpoint == n.Dial {
				s.Nodes[i].Endpoint, s.Nodes[i].Dial = n.Endpoint, n.Dial
			}
		}
	}
	return s
}

// plainEndpoint returns the first of these addresses that the node's certificate covers: the one
// that the node advertises, if it answers there; its IP address; the name of the endpoint.
func (o Options) plainEndpoint(ctx context.Context, n diagnose.Node) string {
	name, ip := client.SplitEndpoint(n.Endpoint)
	switch {
	case n.Status != nil && n.Status.API != "" && o.answersAt(ctx, n, n.Status.API):
		return n.Status.API
	case o.TLS == nil, n.Status != nil && o.answersAt(ctx, n, ip):
		return ip
	}
	return name
}

// answersAt reports whether a node also answers at an address, with a certificate for that address.
func (o Options) answersAt(ctx context.Context, n diagnose.Node, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, plainTime)
	defer cancel()
	if o.TLS != nil { // a client would also accept a certificate for the name of an endpoint
		conn, err := o.TLS.Dial(ctx, address)
		if err != nil {
			return false
		}
		_ = conn.Close() // nothing was sent
	}
	c, err := o.Connect(client.Config{Endpoints: []string{address}, Timeout: plainTime})
	if err != nil {
		return false
	}
	defer c.Close()
	there, err := c.Status(ctx, address)
	return err == nil && isSameProcess(*n.Status, there)
}
