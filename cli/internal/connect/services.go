package connect

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// WarnOfServices warns of nodes that get a replica, and lack a service that its machine calls.
// Placement chooses them only if it has no others. Only Group and To of the moves are used.
func (o Options) WarnOfServices(ctx context.Context, c *client.Client, moves []directory.Move) {
	if !slices.ContainsFunc(moves, func(m directory.Move) bool { return m.To != 0 }) {
		return
	}
	if err := o.warnOfServices(ctx, c, moves); err != nil {
		quote.Fprintf(o.Err, "warning: the services of the nodes were not checked: %v\n", err)
	}
}

func (o Options) warnOfServices(
	ctx context.Context, c *client.Client, moves []directory.Move,
) error {
	census, err := c.Survey(ctx)
	if err != nil {
		return err
	}
	called := calledServices(census)
	if !slices.ContainsFunc(moves, func(m directory.Move) bool { return called[m.Group] != nil }) {
		return nil
	}
	o = o.OfCluster()
	o.Target = ""
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	for _, r := range diagnose.NewView(nodes).Replicas {
		for _, m := range moves {
			g := census.Directory.Group(m.Group)
			for _, name := range called[m.Group] {
				if m.To == r.ID && g != nil && r.Group != nil && !Serves(r.Node.Status, name, g.Name) {
					quote.Fprintf(o.Err, "warning: machine %s calls the service %s, and the configuration of "+
						"node %d has no [service.%[2]s]: these requests wait while it leads\n", g.Name, name, r.ID)
				}
			}
		}
	}
	return nil
}

// Serves reports whether the configuration of a node has a service for a machine. The status is
// that of any of its machines.
func Serves(status *core.NodeStatus, service, machine string) bool {
	for _, s := range status.Services {
		if s.Name == service && s.Machines != "" {
			return access.Machines(s.Machines.Names()).Has(machine)
		}
	}
	return status.HasService(service)
}

// calledServices returns the services that the script of each group declares.
func calledServices(census *directory.Census) map[core.GroupID][]string {
	called := map[core.GroupID][]string{}
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			for _, s := range r.Services {
				if s.IsDeclared && !slices.Contains(called[r.Group], s.Name) {
					called[r.Group] = append(called[r.Group], s.Name)
				}
			}
		}
	}
	return called
}
