package outside

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// codeOriginalRuns is the failure of a resume that could make two machines send the same calls.
const codeOriginalRuns = "original_runs"

func resumeCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "resume", Usage: "let a restored or recovered machine send calls",
		Description: "A restored or recovered machine sends no calls, because its timers and commands\n" +
			"may repeat what the original has done. The command refuses while the original runs in\n" +
			"this cluster, or another copy sends calls here. It cannot see other clusters. Calls from\n" +
			"the backup keep their keys; calls that were made since have new ones. See calls list.\n\n" +
			"  raft-client calls resume",
		Flags: append(connect.MachineFlags(), &cli.BoolFlag{
			Name: "force", DisableDefaultText: true,
			Usage: "resume although the original or another copy runs, so both may send a call",
		}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			return o.With(func(s *connect.Session) error {
				status, err := s.Status(c.Context)
				if err == nil && status.History == nil {
					err = errors.New("the node does not know the history of its cluster yet; try again")
				}
				if err == nil && !c.Bool("force") {
					err = checkAlone(c.Context, o, status)
				}
				if err != nil {
					return err
				}
				return command(c.Context, o, s, scripting.EncodeResumeCalls(status.History.ID), "")
			})
		}),
	}
}

// checkAlone returns an error if the machine of a status is paused, and one of its relatives may
// send the same calls. A user who may not see the other machines gets a warning.
func checkAlone(ctx context.Context, o connect.Options, status core.NodeStatus) error {
	i := slices.IndexFunc(status.Services, func(s core.ServiceStatus) bool { return s.IsPaused })
	g, _ := connect.GroupIn(status)
	if i < 0 || o.OnMachine == "" && g.FeatureLevel < core.LevelDirectory { // there are no others
		return nil
	}
	own := member{cmp.Or(o.OnMachine, core.DefaultMachine), *status.History}
	others, err := membersBeside(ctx, o, own.name)
	found := relativesOf(own.history, status.Services[i].PausedFrom, others)
	for i := 0; err == nil && i < len(found); i++ {
		err = found[i].check(ctx, o, own.name)
	}
	if core.IsDenied(err) {
		quote.Fprintf(o.Err, "warning: whether the original runs in this cluster is unknown: %v\n", err)
		return nil
	}
	if f, ok := errors.AsType[*core.Failure](err); err == nil || ok && f.Code == codeOriginalRuns {
		return err
	}
	return connect.Summarize(err, "whether the original runs in this cluster is unknown, so nothing "+
		"was resumed; try again, or add --force")
}

// membersBeside returns the other machines of the cluster.
func membersBeside(ctx context.Context, o connect.Options, name string) (all []member, _ error) {
	var d *directory.Directory
	err := o.WithDirectory(func(c *client.Client) (err error) {
		d, err = c.Machines(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, g := range d.Groups {
		if g.State != directory.Ready { // it only links others
			all = append(all, member{history: g.History})
		} else if g.Name != name {
			all = append(all, member{g.Name, g.History})
		}
	}
	if name == core.DefaultMachine {
		return all, nil
	}
	status, err := statusOf(ctx, o, core.DefaultMachine)
	if err == nil && status.History != nil {
		all = append(all, member{core.DefaultMachine, *status.History})
	}
	return all, err
}

func statusOf(ctx context.Context, o connect.Options, machine string) (core.NodeStatus, error) {
	o = o.OfCluster()
	if machine != core.DefaultMachine {
		o = o.OfMachine(machine)
	}
	o.Target = "" // that node may have no replica of it
	s, err := o.Open()
	if err != nil {
		return core.NodeStatus{}, err
	}
	defer s.Close()
	return s.Status(ctx)
}

// check returns an error if a relative forbids that a machine resumes. An original does so even
// while it is paused itself, because it collects the calls that it will send.
func (r relative) check(ctx context.Context, o connect.Options, machine string) error {
	status, err := statusOf(ctx, o, r.name)
	if err != nil {
		return connect.Summarize(err, "machine "+r.name)
	}
	if g, _ := connect.GroupIn(status); g.AppliedIndex == 0 { // its services are not known yet
		return fmt.Errorf("machine %s is starting", r.name)
	}
	if !slices.ContainsFunc(status.Services, func(s core.ServiceStatus) bool {
		return (s.IsDeclared || s.Pending+s.Held > 0) && (r.isOriginal || !s.IsPaused)
	}) {
		return nil
	}
	text := fmt.Sprintf("machine %s is a copy of machine %s, which runs in this cluster", machine,
		r.name)
	if !r.isOriginal {
		text = fmt.Sprintf("machine %s has the same origin as machine %s, which sends calls", machine,
			r.name)
	}
	return &core.Failure{Code: codeOriginalRuns, Message: text +
		", so a service could get each call twice; to resume anyway, add --force"}
}
