package recover

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// machineAction recovers another machine than the default one, or those of a pattern. Only the flag
// names them, never the environment or a context.
func machineAction(c *cli.Context, o connect.Options) error {
	if c.NArg() > 0 || program.Said(c, "target") {
		return exit.Usagef("recover: --on-machine takes no DIR or --target: the running cluster finds " +
			"the survivors")
	}
	if err := refuseFlags(c, "cannot be used with --on-machine", "addresses", "copy", "describe",
		"all", "survivors", "held"); err != nil {
		return err
	}
	destroyed, err := nodes(c.String("destroyed"))
	if err != nil {
		return err
	}
	asked := directory.Request{
		Name: c.String(args.OnMachine), Replicas: c.Int("replicas"), Plan: c.Bool("plan"),
		Confirm: c.String("confirm"), Destroyed: destroyed,
	}
	if asked.Plan == (asked.Confirm != "") {
		return errPlanFirst()
	}
	if connect.IsPattern(asked.Name) {
		o.Pattern, o.Target, asked.Name = asked.Name, "", ""
		return recoverPattern(c.Context, o, asked)
	}
	var r directory.Recovery
	var a archived
	err = o.WithDirectory(func(cluster *client.Client) (err error) {
		plan := asked
		plan.Plan, plan.Confirm = true, ""
		if r, err = cluster.RecoverMachine(c.Context, plan); err != nil {
			return err
		}
		if err := checkLost(c.Context, o.OfMachine(asked.Name), r.Lost); err != nil {
			return err
		}
		if !asked.Plan {
			r, err = cluster.RecoverMachine(c.Context, asked)
			return err
		}
		seen, err := look(c.Context, cluster)
		if err == nil {
			_ = seen.askNodes(c.Context, o.OfCluster()) // the plan then says that no URL is known
		}
		a = seen.compareOnline(c.Context, map[string]directory.Recovery{asked.Name: r})
		return c.Context.Err()
	})
	result := newMachineOutcome(asked.Name, r, !asked.Plan)
	result.archived = a
	return o.Print(result, err)
}

// checkLost returns an error if a lost node answers this client, and may have data of the machine.
// The node that makes the plan cannot see across a partition, but the client may.
func checkLost(ctx context.Context, o connect.Options, lost []core.NodeID) error {
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if !slices.Contains(lost, n.ID) {
			continue
		}
		if n.HasRefused() { // it has missed the creation of the token
			return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("%s: node %d runs, refuses its "+
				"status, and may have data of machine %s: repair the network, or stop the node "+
				"permanently", n.Endpoint, n.ID, o.OnMachine)}
		}
		if n.Status == nil || len(n.Status.Groups) != 1 {
			continue
		}
		switch g := n.Status.Groups[0]; {
		case g.Leader != 0:
			return &core.Failure{Code: "leader_known", Message: fmt.Sprintf("%s: node %d is cut off "+
				"from the others, but knows a leader of machine %s, node %d: repair the network, or stop "+
				"those nodes permanently", n.Endpoint, n.ID, o.OnMachine, g.Leader)}
		case g.Replica == 0 && g.LastIndex > 0:
			return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("%s: node %d is cut off from "+
				"the others, but has data of machine %s: repair the network, or stop the node "+
				"permanently", n.Endpoint, n.ID, o.OnMachine)}
		}
	}
	return nil
}

// machineOutcome is the result in JSON.
type machineOutcome struct {
	Done    bool   `json:"done"`
	Machine string `json:"machine"`
	directory.Recovery
	Loss string `json:"loss"`
	archived
}

func newMachineOutcome(name string, recovery directory.Recovery, done bool) machineOutcome {
	r := machineOutcome{Machine: name, Recovery: recovery, Done: done}
	r.Loss = fmt.Sprintf("entries up to %d, on node %d, are kept", r.Last, r.Source)
	if r.Commit < r.Last {
		r.Loss += fmt.Sprintf("; those after %d are not known to be committed, but will be committed",
			r.Commit)
	}
	r.Loss += "; any later entries that only the lost nodes acknowledged are lost"
	if others := r.replaced(); len(others) > 0 {
		r.Loss += fmt.Sprintf("; the replicas on nodes %s are deleted, with any entries that node %d "+
			"lacks", list(others), r.Source)
	}
	return r
}

// replaced returns the survivors whose logs are not used.
func (r machineOutcome) replaced() []core.NodeID {
	return without(r.Survivors, []core.NodeID{r.Source})
}

// Text implements connect.Result.
func (r machineOutcome) Text(w io.Writer) error {
	var b strings.Builder
	if !r.Done {
		b.WriteString("nothing was changed; the plan is:\n")
	}
	quote.Fprintf(&b, "machine %s begins a new history, from the log of node %d\n", r.Machine,
		r.Source)
	quote.Fprintf(&b, "alive   nodes %s\n", list(r.Survivors))
	if len(r.Lost) > 0 {
		quote.Fprintf(&b, "lost    nodes %s: if they run again, they can acknowledge writes to the old "+
			"machine until they learn of the recovery; those writes are lost\n", list(r.Lost))
	}
	quote.Fprintf(&b, "loss    %s\n", r.Loss)
	if others := r.replaced(); !r.Done && len(others) > 0 {
		quote.Fprintf(&b, "save    if any node has run on an older copy, nodes %s may have acknowledged "+
			"such entries; first stop each, save its replica, and start it: tidelock log replay DIR "+
			"--on-machine %s --to-end --save FILE\n", list(others), r.Machine)
	}
	for i := range min(len(r.Lost), len(r.Signs)) {
		quote.Fprintf(&b, "seen    node %d %s\n", r.Lost[i], r.Signs[i])
	}
	r.archived.write(&b)
	if r.Group != nil {
		quote.Fprintf(&b, "OK recovered on nodes %s; if its script calls services: tidelock calls "+
			"resume --on-machine %s\n", list(r.Group.Replicas), r.Machine)
	} else {
		b.WriteString(confirmation(r.Lost, r.Confirm))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// confirmation returns the line that says how to carry out the plan for machines.
func confirmation(lost []core.NodeID, code string) string {
	if len(lost) == 0 {
		return quote.Sprintf("carry this out with --confirm %s instead of --plan\n", code)
	}
	return quote.Sprintf("if the disks of the lost nodes are destroyed, carry this out with "+
		"--destroyed %s --confirm %s instead of --plan\n", list(lost), code)
}
