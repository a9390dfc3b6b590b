package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// codeOriginalRuns is the failure of a resume that could make two machines send the same calls.
const codeOriginalRuns = "original_runs"

func resumeCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "resume", Usage: "let a restored or recovered machine send outgoing requests",
		Description: "A restored or recovered machine sends no outgoing requests, because its timers\n" +
			"and commands may repeat what the original has done. The command refuses while the\n" +
			"original runs in this cluster, or another copy sends requests here. It cannot see other\n" +
			"clusters. Requests from the backup keep their idempotency keys; requests that were made\n" +
			"since have new keys. See calls list.\n\n" +
			"  tidelock calls resume\n" +
			"  tidelock calls resume --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), &cli.BoolFlag{
			Name: "force", DisableDefaultText: true,
			Usage: "resume although the original or another copy runs, so both may send a request",
		}),
		Action: connect.Action(env.TakingPatterns(), 0, 0, func(c *cli.Context, o connect.Options) error {
			r := &resumer{isForced: c.Bool("force"), related: fleet.NewLock()}
			r.members = fleet.Once(func() ([]member, error) { return members(c.Context, o) })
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
	related fleet.Lock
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
	if paused >= 0 && !r.isForced {
		own, others, err := r.split(cmp.Or(o.OnMachine, core.DefaultMachine), *status.History)
		// A state that names no history could send calls only in its first one.
		sentIn := cmp.Or(status.Services[paused].PausedFrom, own.lineage[len(own.lineage)-1])
		found := relativesOf(own.lineage, sentIn, others)
		if len(found) > 0 {
			defer r.related.Hold()()
		}
		for i := 0; err == nil && i < len(found); i++ {
			err = found[i].check(ctx, o, own.name, sentIn)
		}
		if err = refusal(err); err != nil {
			return true, err
		}
	}
	err = callsCommand(ctx, o, s, scripting.EncodeResumeCalls(status.History.ID), "")
	f, ok := errors.AsType[*core.Failure](err)
	if ok && f.Code == scripting.NoCall && o.OnMachine == "" {
		err = &core.Failure{Code: f.Code, Message: f.Message + " on machine " + core.DefaultMachine +
			"; for other machines, add --on-machine NAME or --on-machine '*'"}
	}
	return paused >= 0, err
}

// split returns the machine with a name and a history, and the other machines of the cluster.
func (r *resumer) split(name string, h core.History) (own member, others []member, _ error) {
	all, err := r.members()
	own = member{name, lineage{h.ID, h.After}}
	for _, m := range all {
		if m.lineage[0] == h.ID {
			own.lineage = m.lineage
		} else if m.name != name {
			others = append(others, m)
		}
	}
	return own, others, err
}

// refusal returns the error of a resume whose check of the relatives has ended with err.
func refusal(err error) error {
	if core.IsDenied(err) {
		return connect.Summarize(err, "this user cannot see whether the original runs in this cluster, "+
			"so nothing was resumed; if it does not, add --force")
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
			all = append(all, member{lineage: g.Lineage()})
		} else {
			all = append(all, member{g.Name, g.Lineage()})
		}
	}
	if o.OnMachine == "" && o.Pattern == "" {
		return all, nil
	}
	status, err := statusOf(ctx, o, core.DefaultMachine)
	if h := status.History; err == nil && h != nil {
		all = append(all, member{core.DefaultMachine, lineage{h.ID, h.After}})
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

// check returns an error if a relative forbids that a machine resumes, whose state last sent calls
// in the history sentIn. An original does so even while it is paused itself, because it collects
// the calls that it will send. So does a paused relative that has sent calls after sentIn.
func (r relative) check(
	ctx context.Context, o connect.Options, machine string, sentIn core.HistoryID,
) error {
	status, err := statusOf(ctx, o, r.name)
	if err != nil {
		return connect.Summarize(err, "machine "+r.name)
	}
	if g, _ := connect.GroupIn(status); g.AppliedIndex == 0 { // its services are not known yet
		return fmt.Errorf("machine %s is starting", r.name)
	}
	at := slices.IndexFunc(status.Services, func(s core.ServiceStatus) bool {
		return s.IsDeclared || s.Pending+s.Held > 0
	})
	if at < 0 {
		return nil
	}
	var text string
	switch s := status.Services[at]; {
	case r.isOriginal:
		text = "is a copy of machine " + r.name + ", which runs in this cluster"
	case !s.IsPaused:
		text = "has the same origin as machine " + r.name + ", which sends outgoing requests"
	case r.lineage.has(sentIn) && r.lineage.since(s.PausedFrom) < r.lineage.since(sentIn):
		text = "has the same origin as machine " + r.name + ", which has sent outgoing requests later"
	default:
		return nil
	}
	return &core.Failure{Code: codeOriginalRuns, Message: fmt.Sprintf("machine %s %s, so a service "+
		"could get each request twice; to resume anyway, add --force", machine, text)}
}
