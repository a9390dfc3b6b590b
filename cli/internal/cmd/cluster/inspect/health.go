package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// HealthOptions are the options of health.
type HealthOptions struct {
	connect.Options
	Now func() time.Time
}

// NewHealth returns the command that checks that a cluster can commit.
func NewHealth(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "health", Usage: "check that the cluster can commit",
		Description: "Commits an entry that changes nothing: a majority stores it, and the leader\n" +
			"applies it. Prints how long that took, including the search for the leader. The exit\n" +
			"code is 5 if it is not committed within the timeout; cluster why then shows the\n" +
			"reason.\n\n" +
			"  tidelock cluster health\n" +
			"  tidelock cluster health --timeout 500ms --output json",
		Flags: connect.MachineFlags(),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			return common.Print(runHealth(c.Context, HealthOptions{common, time.Now}))
		}),
	}
}

// outcome is the result in JSON.
type outcome struct {
	Leader string     `json:"leader"`
	Index  core.Index `json:"index"` // the index of the committed entry
	TookUS int64      `json:"took_us"`
	leader core.NodeID
}

// runHealth commits an entry and measures the time.
func runHealth(ctx context.Context, o HealthOptions) (outcome, error) {
	c, err := o.OpenClient()
	if err != nil {
		return outcome{}, err
	}
	defer c.Close()
	began := o.Now()
	reply, err := c.Do(ctx, client.Request{
		Kind: core.RequestProbe, Target: o.Target, Local: o.Target != "",
	})
	took := o.Now().Sub(began)
	if errors.Is(err, core.ErrNoMachine) {
		return outcome{}, err
	}
	if err != nil {
		err = fmt.Errorf("nothing was committed within %v: %w", took.Round(time.Millisecond), err)
		return outcome{}, exit.Mark(err, exit.ErrUnhealthy)
	}
	return outcome{exit.Node(reply.Leader), reply.Index, took.Microseconds(), reply.Leader}, nil
}

// Text implements connect.Result.
func (r outcome) Text(w io.Writer) error {
	took := time.Duration(r.TookUS) * time.Microsecond
	_, err := quote.Fprintf(w, "OK committed leader=%d index=%d in %v\n", r.leader, r.Index,
		took.Round(10*time.Microsecond))
	return err
}
