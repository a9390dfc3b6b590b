package api

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// statusTime is how long a survey waits for the status of a node.
const statusTime = 2 * time.Second

// StatusFunc requests the status of the node at an address for clients. Calls may overlap.
type StatusFunc func(ctx context.Context, endpoint string) (core.NodeStatus, error)

// Status implements diagnose.Client.
func (f StatusFunc) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	return f(ctx, endpoint)
}
