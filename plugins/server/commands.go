package server

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/commands"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
)

// minCommandsTimeout is the least time that a member has to report its commands.
const minCommandsTimeout = time.Second

// newEnabler returns the part that enables the commands of a machine in Go.
func (p *parts) newEnabler(n *node.Node) (*commands.Enabler, error) {
	c := &p.config
	return commands.New(commands.Config{
		Node: c.ID, Machine: c.Machine.Name, Lister: p.replicas.Default().Contract().CommandLister,
		Log: c.Log, Service: n, Applied: n.Commands(), Timeout: max(2*c.Election, minCommandsTimeout),
		Group:       func() core.GroupStatus { return p.cluster.Group(core.DefaultGroup) },
		CheckedFrom: n.CheckedFrom,
		Compact:     func(i core.Index) { n.Purge(engine.Purge{Group: core.DefaultGroup, Index: i}) },
		Ask: func(ctx context.Context, id core.NodeID) ([]byte, error) {
			return p.machines.AskCommands(ctx, id) // which needs the enabler
		},
	})
}

// callAtGate is callIn for commands.Enabler.Gate. The list of a stalled replica is outdated, so its
// node leaves all calls to the leader.
func (p *parts) callAtGate(r *core.Request) ([]byte, bool) {
	if p.keeper.LeaderIfStalled(core.DefaultGroup) != 0 {
		return nil, false
	}
	return p.callIn(r)
}

// callIn returns the machine's command in a request that has passed the guard, and whether there is
// one.
func (p *parts) callIn(r *core.Request) ([]byte, bool) {
	return replicas.CommandIn(p.guard.Unstamped(r.Kind, r.Data))
}
