package script

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// checkServices refuses the change if the configuration of a replica lacks a service of the next
// script. It warns of nodes that do not answer; cluster why reports those once they do.
func (c *change) checkServices(context.Context) error {
	services := strings.Fields(c.trial.Services)
	if len(services) == 0 || c.isExamined || c.next.IsUpgrade {
		return nil
	}
	statuses, err := c.statuses()
	for _, id := range slices.Sorted(maps.Keys(statuses)) {
		status := statuses[id]
		if status == nil {
			fmt.Fprintf(c.options.Err, "warning: node %d does not answer, and may lack the services of "+
				"the script\n", id)
			continue
		}
		for _, name := range services {
			if isOfFleet := c.machine.Group != nil; isOfFleet && !connect.Serves(status, name,
				c.machine.Name) || !isOfFleet && !status.HasService(name) {
				return refuse("the script calls the service %s, and the configuration of node %d has no "+
					"[service.%[1]s]%[3]s", name, id, forThisMachine(status, name))
			}
		}
	}
	return err
}

// statuses returns the status of each node with a replica of the machine, or nil for one that does
// not answer. The machines of a fleet share one status of each node.
func (c *change) statuses() (map[core.NodeID]*core.NodeStatus, error) {
	all := map[core.NodeID]*core.NodeStatus{}
	nodes, err := c.rollout.nodes()
	if err != nil {
		return nil, err
	}
	if g := c.machine.Group; g != nil {
		for _, id := range g.Replicas {
			all[id] = nil
		}
		for _, n := range nodes {
			if n.Err == nil && slices.Contains(g.Replicas, n.ID) {
				all[n.ID] = n.Status
			}
		}
		return all, nil
	}
	for _, r := range diagnose.NewView(nodes).Replicas {
		if r.Member != nil && r.Group != nil {
			all[r.ID] = r.Node.Status
		} else if r.Member != nil {
			all[r.ID] = nil
		}
	}
	return all, nil
}

// forThisMachine ends the refusal if a node has the service for other machines.
func forThisMachine(status *core.NodeStatus, name string) string {
	for _, s := range status.Services {
		if s.Name == name && s.Machines != "" {
			return " for this machine: it has machines = " + string(s.Machines)
		}
	}
	return ""
}
