package client

import (
	"context"

	"github.com/tidelock-raft/tidelock/core"
)

// StatusAt requests the status of the node at an endpoint, on a connection that it closes
// afterwards. It uses Endpoints only to verify a certificate.
func (c Config) StatusAt(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	c.given, c.Endpoints = c.Endpoints, []string{endpoint}
	client, err := New(c)
	if err != nil {
		return core.NodeStatus{}, err
	}
	defer client.Close()
	return client.Status(ctx, endpoint)
}
