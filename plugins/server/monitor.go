package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Monitor makes the metrics and traces of one run of a node. Package plugins/monitor implements it.
type Monitor interface {
	plugins.Monitor
	node.Observer

	// Attach is called once, before the node starts. It must not call status yet.
	Attach(n *node.Node, machine core.StateMachine, status func() core.NodeStatus)
	// Measure returns a service that measures requests, and passes them on to s.
	Measure(s core.Service) core.Service
}
