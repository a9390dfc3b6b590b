package change

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// leastLook is the least time for which a node that hangs may delay a look at all nodes.
const leastLook = time.Second

// lookTime returns the time limit of a look at all nodes.
func lookTime(timeout time.Duration) time.Duration { return max(leastLook, timeout/4) }

// glance is Session.Status, but waits for an endpoint that hangs only if no other answers.
func glance(ctx context.Context, s *connect.Session) (core.NodeStatus, error) {
	brief, cancel := context.WithTimeout(ctx, leastLook)
	defer cancel()
	if status, err := s.Status(brief); err == nil {
		return status, nil
	}
	return s.Status(ctx)
}

// warnOfPromotion names the demoted nodes that the leader takes for spares. If the status of one is
// unknown, it goes by whether any node runs with discovery.
func warnOfPromotion(ctx context.Context, o Options) {
	asking := o.Options
	asking.Target, asking.Timeout = "", lookTime(o.Timeout)
	nodes, _ := asking.AskAll(ctx) // the change is made, whether or not they answer
	discovers := func(n diagnose.Node) bool { return n.Status != nil && n.Status.Discovery != nil }
	for _, step := range o.Change.Steps {
		at := slices.IndexFunc(nodes, func(n diagnose.Node) bool {
			return n.Status != nil && n.Status.Node == step.Node
		})
		const text = "warning: %s with --discover and without --learner, %sthe leader will promote " +
			"it again when the cluster lacks voters; restart it with --learner, or run tidelock " +
			"cluster remove %d; " + program.StopGate + "\n"
		switch {
		case at >= 0 && discovers(nodes[at]) && !nodes[at].Status.Discovery.Learner:
			quote.Fprintf(o.Err, text, fmt.Sprintf("node %d runs", step.Node), "so ", step.Node)
		case at < 0 && slices.ContainsFunc(nodes, discovers):
			quote.Fprintf(o.Err, text, fmt.Sprintf("if node %d runs", step.Node), "", step.Node)
		}
	}
}

// warnOfSilence warns if the leader has not reached a node at its new address.
func warnOfSilence(o Options, step core.ChangeStep, members []core.MemberStatus) {
	if found := among(members, []core.NodeID{step.Node}); len(found) > 0 && !found[0].Alive {
		quote.Fprintf(o.Err, "warning: node %d does not answer at %s; start it there, or correct the "+
			"address with the same command\n", step.Node, step.Addr)
	}
}

// discoveryNote says that a cluster with discovery does not need the command add.
func discoveryNote(d *core.DiscoveryStatus, added core.NodeID) string {
	return fmt.Sprintf("this cluster uses discovery: a new host needs no cluster add, only the same "+
		"tidelock node --discover %s command as the others; tidelock cluster remove %d undoes this "+
		"addition", quote.Shell(strings.Join(d.Names, ",")), added)
}
