package change

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// UpgradeOptions are the options of upgrade.
type UpgradeOptions struct {
	connect.Options
	Plan bool

	wait time.Duration // for the other machines to follow
}

// defaultWait is the default of Options.wait.
const defaultWait = 15 * time.Second

// errLeft is the error of an upgrade that some machines have yet to follow.
var errLeft = errors.New("not all machines are upgraded yet")

// NewUpgrade returns the command that enables features that earlier versions do not support.
func NewUpgrade(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "enable features that earlier versions do not support",
		Description: "Raises the feature level of the cluster to that of this version: scripts can\n" +
			"then run in the newest language, and votes are counted by disk. Run it once, when all\n" +
			"nodes run this version and are reachable. It cannot be undone, and excludes nodes of\n" +
			"earlier versions. Clusters that were started with this version do not need it.\n\n" +
			"Every machine follows as soon as it has a leader. The command waits for that, lists\n" +
			"those that are left, and then exits with 1. It can be repeated.\n\n" +
			"  tidelock cluster upgrade --plan\n" +
			"  tidelock cluster upgrade",
		Flags: append(connect.Flags(), connect.PlanFlag(), &cli.DurationFlag{
			Name: "wait", Value: defaultWait,
			Usage: "maximum `TIME` to wait for the machines; the upgrade continues after that",
		}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			o := UpgradeOptions{common, c.Bool("plan"), c.Duration("wait")}
			if o.wait < 0 {
				return exit.Usagef("--wait must not be negative, got %v", o.wait)
			}
			out, err := runUpgrade(c.Context, o)
			if err = common.Print(out, err); err == nil && len(out.Left) > 0 && !o.Plan {
				return exit.Reported(errLeft)
			}
			return err
		}),
	}
}

// upgradeOutcome is the result in JSON.
type upgradeOutcome struct {
	Leader  string              `json:"leader,omitempty"`
	Index   core.Index          `json:"index,omitempty"`
	Plan    bool                `json:"plan,omitempty"`
	Done    bool                `json:"done"` // the upgrade was done before this command ran
	Members []core.MemberStatus `json:"members"`

	FeatureLevel core.FeatureLevel `json:"feature_level"`  // the level after the upgrade
	Left         []directory.Lag   `json:"left,omitempty"` // machines that are below it

	Warnings []string `json:"warnings,omitempty"`
}

func runUpgrade(ctx context.Context, o UpgradeOptions) (upgradeOutcome, error) {
	s, err := o.Open()
	if err != nil {
		return upgradeOutcome{}, err
	}
	defer s.Close()
	status, err := s.Status(ctx)
	if err != nil {
		return upgradeOutcome{}, err
	}
	out := upgradeOutcome{Plan: o.Plan, FeatureLevel: core.NewestFeatureLevel()}
	if g, _ := status.Group(core.DefaultGroup); g.FeatureLevel >= out.FeatureLevel && !g.Upgrading {
		out.Done, out.Members, out.FeatureLevel = true, g.Members, g.FeatureLevel
		return out, out.awaitMachines(ctx, s, o)
	}
	report, reply, err := s.Upgrade(ctx, o.Plan)
	out.Members, out.Index = report.Members, reply.Index
	if reply.Leader != 0 {
		out.Leader = exit.Node(reply.Leader)
	}
	if err != nil || o.Plan {
		return out, err
	}
	return out, out.awaitMachines(ctx, s, o)
}

// awaitMachines sets Left, once that is empty or Options.wait has passed. A plan does not wait.
func (out *upgradeOutcome) awaitMachines(
	ctx context.Context, s *connect.Session, o UpgradeOptions,
) (err error) {
	for end := time.Now().Add(o.wait); ; {
		if out.Left, err = s.Lagging(ctx); err != nil {
			return connect.Summarize(err, fmt.Sprintf("the cluster has feature level %d, but its "+
				"machines were not checked; repeat the command", out.FeatureLevel))
		}
		if len(out.Left) == 0 || o.Plan || !time.Now().Before(end) {
			return nil
		}
	}
}

// Text implements connect.Result.
func (out upgradeOutcome) Text(w io.Writer) error {
	switch {
	case out.Done && len(out.Left) > 0:
		fmt.Fprintf(w, "the feature level of the cluster is already %d\n", out.FeatureLevel)
	case out.Done:
		fmt.Fprintf(w, "nothing to do: the feature level is %d, and votes are already counted by disk\n",
			out.FeatureLevel)
	case out.Plan:
		fmt.Fprintf(w, "nothing was changed; the plan, which cannot be undone, is feature level %d:\n",
			out.FeatureLevel)
	default:
		quote.Fprintf(w, "OK leader=%s index=%d\n", strings.TrimPrefix(out.Leader, "node"), out.Index)
		fmt.Fprintf(w, "the feature level is %d, and votes are counted by disk from now on\n",
			out.FeatureLevel)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tROLE\tDISK")
	for _, m := range out.Members {
		disk := "-"
		if m.Disk != 0 {
			disk = m.Disk.String()
		}
		quote.Fprintf(table, "%d\t%s\t%s\n", m.ID, m.Role, disk)
	}
	for _, l := range out.Left {
		quote.Fprintf(table, "machine %s is not upgraded yet: %s\n", l.Machine, l.Reason)
	}
	if len(out.Left) > 0 {
		fmt.Fprintln(table, "each follows as soon as it has a leader; see tidelock cluster why")
	}
	return table.Flush()
}
