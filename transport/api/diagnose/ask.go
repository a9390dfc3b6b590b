package diagnose

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Node is the answer of one endpoint, or the error.
type Node struct {
	Endpoint string           `json:"endpoint"`
	Dial     string           `json:"dial,omitempty"` // name@ip:port; only set for printing
	Status   *core.NodeStatus `json:"status,omitempty"`
	Error    string           `json:"error,omitempty"`

	ID    core.NodeID   `json:"-"` // from the status, else from the endpoint; zero: unknown
	Err   error         `json:"-"`
	Skew  time.Duration `json:"-"` // the node's clock minus the local clock
	Doubt time.Duration `json:"-"` // the maximum error of Skew

	public  *core.NodeStatus // what it tells a client that may not read the status; nil: nothing
	isGuess bool             // nothing says that the node listens at Endpoint
}

// Client requests the status of the node at an endpoint. *client.Client implements it.
type Client interface {
	// Status returns within a timeout, even if ctx has none. Calls may overlap.
	Status(ctx context.Context, endpoint string) (core.NodeStatus, error)
}

// Ask requests the status at the endpoints of nodes concurrently, and returns the nodes with their
// answers.
func Ask(ctx context.Context, c Client, nodes []Node) []Node {
	nodes = slices.Clone(nodes)
	var group sync.WaitGroup
	for i := range nodes {
		group.Go(func() { nodes[i].ask(ctx, c) }) // ends within the timeout
	}
	group.Wait()
	return nodes
}

func (n *Node) ask(ctx context.Context, c Client) {
	began := time.Now()
	status, err := c.Status(ctx, n.Endpoint)
	if err != nil {
		n.Err, n.Error = err, lastError(err).Error()
		if status.Access {
			n.public, n.ID = &status, cmp.Or(status.Node, n.ID)
		}
		return
	}
	n.Status, n.ID = &status, status.Node
	n.Doubt = time.Since(began) / 2
	n.Skew = time.Unix(0, status.Time).Sub(began.Add(n.Doubt).Round(0))
}

// HasRefused reports whether the node runs, and has given only the public part of its status.
func (n *Node) HasRefused() bool { return n.public != nil }

// Reachable returns nil if a node has answered, else the error of one.
func Reachable(nodes []Node) (err error) {
	for i := range nodes {
		if err = nodes[i].Err; err == nil {
			return nil
		}
	}
	return err
}

// lastError returns the last of several wrapped errors. Package client begins all errors of Status
// with the same one.
func lastError(err error) error {
	wrapped, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return err
	}
	all := wrapped.Unwrap()
	return all[len(all)-1]
}
