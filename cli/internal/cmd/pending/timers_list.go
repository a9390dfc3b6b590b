package pending

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// timersPageSize is the number of timers that are asked for at a time.
const timersPageSize = 1000

// listedTimer is a timer in JSON.
type listedTimer struct {
	ID         string `json:"id"`
	State      string `json:"state"` // pending, held or skipped
	Due        int64  `json:"due_ms"`
	Command    string `json:"command"`
	Arguments  any    `json:"arguments"`
	IsSchedule bool   `json:"schedule,omitempty"` // it is the next timer of a schedule
	IsRun      bool   `json:"run,omitempty"`      // it is a held run of a schedule
	IsRefused  bool   `json:"refused,omitempty"`  // that has ended by fail, and waits for an operator

	// Skipped times of a schedule, from Due to Last. Message describes them.
	Reason  string `json:"reason,omitempty"`
	Last    int64  `json:"last_ms,omitempty"`
	Count   int64  `json:"count,omitempty"`
	HasMore bool   `json:"more,omitempty"` // Count is a lower bound
	HasGaps bool   `json:"gaps,omitempty"` // not all times between were skipped

	Failures int64  `json:"failures,omitempty"`
	Code     string `json:"code,omitempty"` // of the last failure
	Message  string `json:"message,omitempty"`
	Retry    int64  `json:"retry_ms,omitempty"` // zero: only after a push or rollback

	text string // Arguments in JSON
}

func newListTimers(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list held and pending timers, and skipped times", ArgsUsage: "[COMMAND]",
		Description: "RETRY is when a held timer runs again, or \"push\" once all its retries have\n" +
			"failed, or \"operator\" for the run of a schedule that has ended by fail. With\n" +
			"--output json, each timer is a line, with its whole arguments.\n\n" +
			"  tidelock timers list\n" +
			"  tidelock timers list remind --held --output json",
		Flags: append(connect.QueryFlags(), &cli.BoolFlag{Name: "held", Usage: "list only held timers"},
			&cli.BoolFlag{Name: "skipped", Usage: "list only the skipped times of schedules"}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, o connect.Options) error {
			chosen := timerSelection{command: c.Args().First(), states: statesOf(c, skipped, held, pending)}
			return o.With(func(s *connect.Session) error { return chosen.list(c.Context, o, s) })
		}),
	}
}

func (c timerSelection) list(ctx context.Context, o connect.Options, s *connect.Session) error {
	if o.JSON {
		return c.each(ctx, s, func(t *listedTimer) error { return connect.PrintJSON(o.Out, t) })
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tSTATE\tDUE\tCOMMAND\tARGUMENTS\tFAILURES\tRETRY\tLAST")
	if err := c.each(ctx, s, func(t *listedTimer) error { return t.print(table) }); err != nil {
		return err
	}
	return table.Flush()
}

func (t *listedTimer) print(w io.Writer) error {
	shown := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	state, retry, last := t.State, "-", "-"
	if t.IsSchedule {
		state = "schedule"
	}
	if t.Failures > 0 {
		retry, last = "push", t.Code+": "+t.Message
	}
	if t.IsRefused {
		retry = "operator"
	}
	if t.State == skipped {
		last = t.Message
	}
	if t.Retry != 0 {
		retry = shown(t.Retry)
	}
	_, err := quote.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", t.ID, state, shown(t.Due),
		t.Command, fmt.Sprintf("%.60s", t.text), t.Failures, retry, last)
	return err
}

// each calls f with the selected timers, state by state.
func (c timerSelection) each(
	ctx context.Context, s *connect.Session, f func(*listedTimer) error,
) error {
	for _, state := range c.states {
		for after := ""; ; {
			page, err := pageOf(ctx, s, state, after)
			if err != nil {
				return err
			}
			if len(page) == 0 {
				break
			}
			for i := range page {
				after = page[i].ID
				if c.command != "" && page[i].Command != c.command || c.isPlan && page[i].IsSchedule {
					continue
				}
				if err := f(&page[i]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// pageOf returns the next timers in a state, after an id.
func pageOf(
	ctx context.Context, s *connect.Session, state, after string,
) (page []listedTimer, _ error) {
	query, err := scripting.EncodeCall(reserved.Timers, timersPageSize, state, after)
	if err != nil {
		return nil, err
	}
	all, _, err := connect.AskFor[TimerPage](ctx, s, core.RequestQuery, query)
	for _, t := range slices.Concat(all.Held, all.Pending, all.Skipped) { // only that state has any
		if state == skipped {
			t.Call, t.Due = []any{t.Command}, t.First
		}
		if t.ID == "" || len(t.Call) == 0 {
			return nil, errors.New("the reply has a timer without an id or a call")
		}
		command, _ := t.Call[0].(string)
		page = append(page, listedTimer{
			ID: t.ID, State: state, Due: t.Due, Command: command,
			Arguments: value.ToJSON(t.Call[1:]), text: connect.JSON(t.Call[1:]),
			IsSchedule: t.IsSchedule, IsRun: t.IsRun, IsRefused: t.IsRefused,
			Reason: t.Reason, Last: t.Last, Count: t.Count, HasMore: t.HasMore, HasGaps: t.HasGaps,
			Failures: t.Failures, Code: t.Code, Message: t.Message, Retry: t.Retry,
		})
	}
	return page, err
}
