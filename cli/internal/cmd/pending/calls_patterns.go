package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// onEach does work with a session of each machine that matches a pattern. A failure does not stop
// the others. With awaits, it first waits for the machines that are being created.
func onEach(
	ctx context.Context, o connect.Options, what string, awaits bool,
	work func(*fleet.Machine, connect.Options, *connect.Session) error,
) error {
	return fleet.With(ctx, o, awaits, func(f *fleet.Fleet) error {
		step := fleet.Step{What: what, Parallel: fleet.DefaultParallel, IsOnly: true}
		f.Run(ctx, step, f.Machines, func(_ context.Context, m *fleet.Machine, o connect.Options) error {
			s, err := o.Open()
			if err != nil {
				return err
			}
			defer s.Close()
			return work(m, o, s)
		})
		return nil
	})
}

// listAll lists the calls of the machines that match a pattern.
func listAll(ctx context.Context, o connect.Options, service string) error {
	isTerminal := program.IsTerminal(o.Err)
	work := func(m *fleet.Machine, o connect.Options, s *connect.Session) error {
		calls := []listedCall{}
		var text strings.Builder
		table := newTable(&text)
		err := callSelection{service: service}.eachCall(ctx, o, s, func(l listedCall, row string) error {
			calls = append(calls, l)
			_, err := fmt.Fprint(table, row)
			return err
		})
		if err == nil && len(calls) > 0 {
			err = table.Flush()
		}
		if err != nil {
			return err
		}
		if isTerminal {
			noteOfPause(ctx, o, s)
		}
		m.SetRows(calls, strings.TrimSuffix(text.String(), "\n"))
		return nil
	}
	return onEach(ctx, o, "reading", false, work)
}

// retryAll retries the held calls to a service on the machines that match a pattern. It goes on
// after a call that is refused.
func (c callSelection) retryAll(ctx context.Context, o connect.Options) error {
	if len(c.ids) > 0 || c.service == "" {
		return exit.Usagef("with a pattern, give --service NAME; the id of a request is for one machine")
	}
	work := func(m *fleet.Machine, o connect.Options, s *connect.Session) (refused error) {
		ids, err := c.resolve(ctx, s)
		if err != nil {
			return err
		}
		retried := 0
		for _, id := range ids {
			err := callsCommand(ctx, o, s, scripting.EncodeRetryCall(id), id)
			switch f, ok := errors.AsType[*core.Failure](err); {
			case err == nil:
				retried++
			case !ok || core.IsDenied(err):
				return fmt.Errorf("request %s: %w", id, err)
			case f.Code != scripting.NoCall: // else it has ended since
				refused = cmp.Or[error](refused, &core.Failure{Code: f.Code, Message: id + ": " + f.Message})
			}
		}
		m.State, m.Result = fleet.Unchanged, map[string]int{"retried": retried}
		if retried > 0 {
			m.State, m.Text = fleet.Changed, fmt.Sprint("retried=", retried)
		}
		return refused
	}
	return onEach(ctx, o, "retrying", false, work)
}

// resumeAll resumes the machines that match a pattern. One that has never had a service is
// unchanged.
func (r *resumer) resumeAll(ctx context.Context, o connect.Options) error {
	work := func(m *fleet.Machine, o connect.Options, s *connect.Session) error {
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
	return onEach(ctx, o, "resuming", true, work)
}
