package outside

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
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
			"  raft-client calls resume\n" +
			"  raft-client calls resume --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), &cli.BoolFlag{
			Name: "force", DisableDefaultText: true,
			Usage: "resume although the original or another copy runs, so both may send a call",
		}),
		Action: connect.Action(env.TakingPatterns(), 0, 0, func(c *cli.Context, o connect.Options) error {
			r := &resumer{isForced: c.Bool("force")}
			r.members = sync.OnceValues(func() ([]member, error) { return members(c.Context, o) })
			if o.Pattern != "" {
				return r.resumeAll(c.Context, o)
			}
			return o.With(func(s *connect.Session) error {
				_, err := r.resume(c.Context, o, s)
				return err
			})
		}),
	}
}

// resumer resumes the machines of one command.
type resumer struct {
	isForced bool
	members  func() ([]member, error)

	// related is held while a machine with relatives is checked and resumed. Otherwise two copies
	// could each find the other paused.
	related sync.Mutex
}

// resumeAll resumes the machines that match a pattern. A failure does not stop the others.
func (r *resumer) resumeAll(ctx context.Context, o connect.Options) error {
	return fleet.With(ctx, o, true, func(f *fleet.Fleet) error {
		step := fleet.Step{What: "resuming", Parallel: fleet.DefaultParallel, IsOnly: true}
		f.Run(ctx, step, f.Machines, r.resumeOne)
		return nil
	})
}

// resumeOne is the fleet.Work of resumeAll. A machine that has never had a service is unchanged.
func (r *resumer) resumeOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	s, err := o.Open()
	if err != nil {
		return err
	}
	defer s.Close()
	wasPaused, err := r.resume(ctx, o, s)
	if err != nil && !errors.Is(err, &core.Failure{Code: scripting.NoCall}) {
		return err
	}
	m.State = fleet.Unchanged
	if wasPaused {
		m.State = fleet.Changed
	}
	return nil
}

// resume resumes the machine of a session, and prints the result.
func (r *resumer) resume(
	ctx context.Context, o connect.Options, s *connect.Session,
) (wasPaused bool, _ error) {
	status, err := s.Status(ctx)
	if err != nil {
		return false, err
	}
	if status.History == nil {
		return false, errors.New("the node does not know the history of its cluster yet; try again")
	}
	paused := slices.IndexFunc(status.Services, func(s core.ServiceStatus) bool { return s.IsPaused })
	g, _ := connect.GroupIn(status)
	mayHaveOthers := o.OnMachine != "" || g.FeatureLevel >= core.LevelDirectory
	if paused >= 0 && mayHaveOthers && !r.isForced {
		own := member{cmp.Or(o.OnMachine, core.DefaultMachine), *status.History}
		found, err := r.relatives(own, status.Services[paused].PausedFrom)
		if len(found) > 0 {
			r.related.Lock()
			defer r.related.Unlock()
		}
		for i := 0; err == nil && i < len(found); i++ {
			err = found[i].check(ctx, o, own.name)
		}
		if err = refusal(o, err); err != nil {
			return true, err
		}
	}
	return paused >= 0, command(ctx, o, s, scripting.EncodeResumeCalls(status.History.ID), "")
}

// relatives returns the relatives of a machine in the cluster; see relativesOf.
func (r *resumer) relatives(own member, sentIn core.HistoryID) ([]relative, error) {
	all, err := r.members()
	others := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return m.name == own.name })
	return relativesOf(own.history, sentIn, others), err
}

// refusal returns the error of a resume whose check of the relatives has ended with err. A user who
// may not see the other machines gets a warning.
func refusal(o connect.Options, err error) error {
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

// members returns the machines of the cluster. It leaves out the default one if that is to resume.
func members(ctx context.Context, o connect.Options) (all []member, _ error) {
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
		} else {
			all = append(all, member{g.Name, g.History})
		}
	}
	if o.OnMachine == "" && o.Pattern == "" {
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
