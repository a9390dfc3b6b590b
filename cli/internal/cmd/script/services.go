package script

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// needServices refuses the change if a node lacks one of the services.
func (c *change) needServices(ctx context.Context, services []string) error {
	switch {
	case len(services) == 0 || c.isPlanned:
		return nil
	case c.checkServices != nil:
		return c.checkServices(services)
	}
	return checkServices(ctx, c.options, services)
}

// checkServices refuses a script if the configuration of a member lacks one of its services. It
// warns of members that do not answer; cluster why reports those once they do.
func checkServices(ctx context.Context, o connect.Options, services []string) error {
	o.Target = ""
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	for _, r := range diagnose.NewView(nodes).Replicas {
		if r.Member != nil && r.Group == nil {
			warnOfSilentNode(o, r.ID)
		}
		for _, name := range services {
			if r.Member != nil && r.Group != nil && !r.Node.Status.HasService(name) {
				return lacksService(r.Node.Status, r.ID, name)
			}
		}
	}
	return nil
}

func warnOfSilentNode(o connect.Options, id core.NodeID) {
	fmt.Fprintf(o.Err, "warning: node %d does not answer, and may lack the services of the script\n",
		id)
}

// lacksService returns the refusal for a service that a node does not have.
func lacksService(status *core.NodeStatus, id core.NodeID, name string) error {
	return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the script calls "+
		"the service %s, and the configuration of node %d has no [service.%[1]s]%[3]s", name, id,
		forThisMachine(status, name))}}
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
