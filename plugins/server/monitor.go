package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Monitor records the metrics and traces of one incarnation of a node. Package plugins/monitor
// implements it.
type Monitor interface {
	plugins.Monitor
	node.Observer

	// Attach is called once, before the node starts. It must not call status yet.
	Attach(n *node.Node, machine core.StateMachine, status func() core.NodeStatus)
	// Measure returns a service that measures requests, and passes them on to s.
	Measure(s core.Service) core.Service
}

// machineMonitor is a Monitor that also covers the machines of the directory.
type machineMonitor interface {
	AttachMachines(func() *directory.Directory, func() directory.Holding)
	MeterMachine(core.GroupID, *scripting.Machine)
}

// identifiedMonitor is a Monitor that is told the id which discovery has found, before Attach.
type identifiedMonitor interface{ Identify(core.NodeID) error }
