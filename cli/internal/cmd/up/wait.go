package up

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// await waits until check finds no problems. An error of check is final.
func (o options) await(
	ctx context.Context, check func(supervisor.Status) (problems []string, err error),
) (supervisor.Status, error) {
	problems := []string{"the gateway has not answered"}
	for {
		status, err := supervisor.Do(ctx, o.dir, supervisor.Look, 0)
		if err == nil {
			problems, err = check(status)
		}
		if err == nil && len(problems) > 0 {
			if err = sleep.For(ctx, supervisor.Pause); err == nil {
				continue
			}
		}
		if err != nil && ctx.Err() != nil && !errors.Is(err, supervisor.ErrNotRunning) {
			when := "within --wait"
			if errors.Is(ctx.Err(), context.Canceled) {
				when = "before the interrupt"
			}
			err = exit.Mark(fmt.Errorf("not ready %s: %s", when, strings.Join(problems, "; ")),
				client.ErrUnavailable)
		}
		return status, err
	}
}

// pending returns what keeps a cluster from being ready. A node that was removed from the cluster
// does not.
func pending(s supervisor.Status) (problems []string, err error) {
	for i, n := range s.Nodes {
		id := s.Plan.Nodes[i].ID
		switch {
		case isRemoved(s, id):
		case n.PID == 0:
			return nil, endedError(fmt.Sprint("node ", id), n)
		case n.Problem != "":
			problems = append(problems, fmt.Sprintf("node %d: %s", id, n.Problem))
		}
	}
	if s.Gateway.Problem != "" {
		problems = append(problems, "the gateway: "+s.Gateway.Problem)
	}
	return problems, nil
}

// settling is pending for a cluster that starts. It also waits until all nodes know that their
// votes count, since only then can any of them be stopped.
func settling(s supervisor.Status) (problems []string, err error) {
	if problems, err = pending(s); len(problems) > 0 || err != nil {
		return problems, err
	}
	for _, n := range s.Plan.Nodes {
		if !isRemoved(s, n.ID) && slices.ContainsFunc(s.Nodes, func(other supervisor.State) bool {
			return other.Problem == "" && slices.Contains(other.Waiting, n.ID)
		}) {
			problems = append(problems, fmt.Sprintf("node %d: its vote does not count yet", n.ID))
		}
	}
	return problems, nil
}

// isRemoved reports whether a node leads, and does not have another as a member.
func isRemoved(s supervisor.Status, id core.NodeID) bool {
	return slices.ContainsFunc(s.Nodes, func(n supervisor.State) bool {
		return len(n.Members) > 0 && !slices.Contains(n.Members, id)
	})
}

// marks has the errors that lead to the exit codes of a process.
var marks = map[exit.Code]error{
	exit.Usage: exit.ErrUsage, exit.Refused: exit.ErrRefused, exit.Corrupt: core.ErrCorrupt,
}

// endedError returns the error of a process that has ended, with its exit code.
func endedError(who string, last supervisor.State) error {
	err := fmt.Errorf("%s has ended: %s", who, last.Problem)
	if mark := marks[last.Code]; mark != nil {
		return exit.Mark(err, mark)
	}
	return err
}
