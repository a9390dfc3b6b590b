package supervisor

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"reflect"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// reportPause is the time between two looks of a node at its own status.
const reportPause = 100 * time.Millisecond

// State is the state of a process.
type State struct {
	PID     int           // zero: it has ended
	Role    string        // set for a node that listens
	Problem string        // why it is not ready, or has ended; empty: it is ready
	Code    exit.Code     // set for a process that exited by itself
	Members []core.NodeID // set for a leader
	Waiting []core.NodeID // the voters whose votes do not count yet, as far as the node knows
	Script  string        // the running script, if the node was started with another
}

func starting(pid int) State { return State{PID: pid, Problem: "starting"} }

// stateOf returns the state of this process.
func stateOf(status core.NodeStatus) State {
	g, _ := status.Group(core.DefaultGroup)
	state := State{PID: os.Getpid(), Role: g.Role}
	if status.Script != nil {
		state.Script = status.Script.Runs
	}
	checks, _ := api.Checks(status, false)
	for _, check := range checks {
		if !check.OK && state.Problem == "" {
			state.Problem = check.Message
		}
	}
	for _, m := range g.Members {
		if g.Role == "leader" {
			state.Members = append(state.Members, m.ID)
		}
		if m.Place != "" {
			state.Waiting = append(state.Waiting, m.ID)
		}
	}
	return state
}

// ReportingError returns the error with which a node or a gateway ends. If Launch or a Supervisor
// has started this process, it also reports the error to that parent.
func ReportingError(err error) error {
	if err != nil && (IsAsked() || os.Getenv(supervisedVariable) != "") {
		last := State{Problem: quote.Lines(err.Error()), Code: exit.Of(err)}
		_ = json.NewEncoder(os.Stdout).Encode(last) // fails if the parent has ended
	}
	return err
}

// Attend connects a node to the supervisor that has started it, if one has. The context that it
// returns ends when the node is to stop. report reports the state of the running node until then.
func Attend(
	ctx context.Context,
) (_ context.Context, report func(status func() core.NodeStatus, done <-chan struct{})) {
	if os.Getenv(supervisedVariable) == "" {
		return ctx, func(func() core.NodeStatus, <-chan struct{}) {}
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends when the supervisor closes the pipe, or ends itself
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	return ctx, func(status func() core.NodeStatus, done <-chan struct{}) {
		var last State
		for tick := time.Tick(reportPause); ; {
			if state := stateOf(status()); !reflect.DeepEqual(state, last) {
				last = state
				_ = json.NewEncoder(os.Stdout).Encode(state) // fails if the supervisor has ended
			}
			select {
			case <-tick:
			case <-done:
				return
			}
		}
	}
}
