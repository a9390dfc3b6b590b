package server

import (
	"context"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// current passes calls on to what serves for a node with discovery: first its stand-in while it
// waits for an id, and then the node. It implements core.Host and core.Describer.
type current struct{ host atomic.Pointer[core.Host] }

func (c *current) get() core.Host { return *c.host.Load() }

// Submit implements core.Service.
func (c *current) Submit(requests []core.Request) { c.get().Submit(requests) }

// Status implements core.Service.
func (c *current) Status() core.NodeStatus { return c.get().Status() }

// OnMachine implements core.Host.
func (c *current) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	return c.get().OnMachine(ctx, name)
}

// Describe implements core.Describer. The description is empty while the node waits.
func (c *current) Describe() core.Description {
	if d, ok := c.get().(core.Describer); ok {
		return d.Describe()
	}
	return core.Description{}
}
