package pending

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxTimerIDs is the number of timers that a command line may name.
const maxTimerIDs = 10_000

// The states of listed timers.
const pending, held, skipped = "pending", "held", "skipped"

// statesOf returns the states that the flags of their names select, or else some others.
func statesOf(c *cli.Context, others ...string) []string {
	isUnset := func(flag string) bool { return !c.Bool(flag) }
	chosen := slices.DeleteFunc([]string{skipped, held, pending}, isUnset)
	if len(chosen) == 0 {
		return others
	}
	return chosen
}

// NewTimers returns the group of commands timers, which list the timers of a script and resolve
// those that are held: list, retry, drop, skip.
func NewTimers(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "timers", Usage: "list the timers of the script, and resolve those that are held",
		Description: "A timer is pending until it fires. It is held if its command has a script\n" +
			"error, or fails after it has set a timer. A held timer runs again after 10 s, 1 min, 10\n" +
			"min and 1 h, and after each push or rollback. The run of a schedule is also held if it\n" +
			"ends by fail, and then waits for retry or drop.\n\n" +
			"  tidelock timers list --held\n" +
			"  tidelock timers retry 1767225600000-812-0",
		Subcommands: []*cli.Command{
			newListTimers(env), newRetryTimers(env), newDropTimers(env), skipCommand(env),
		},
	}
}

func newRetryTimers(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "retry", Usage: "run held timers now", ArgsUsage: "ID...",
		Description: "A timer that fails again stays held, unless its command refuses it with fail.\n" +
			"The run of a schedule stays held then too.\n\n" +
			"  tidelock timers retry 1767225600000-812-0\n" +
			"  tidelock timers retry --command remind",
		Flags: append(connect.MachineFlags(), &cli.StringFlag{
			Name: "command", Usage: "retry all held timers of the command with this `NAME`",
		}),
		Action: connect.Action(env, 0, maxTimerIDs, func(c *cli.Context, o connect.Options) error {
			chosen := timerSelection{ids: c.Args().Slice(), command: c.String("command")}
			chosen.states = []string{held}
			return chosen.operate(c.Context, o, scripting.EncodeRetryTimer)
		}),
	}
}

func newDropTimers(env connect.Env) *cli.Command {
	rule := connect.Drop{Noun: "timer", By: "command"}
	return &cli.Command{
		Name: "drop", Usage: "delete timers without running their commands", ArgsUsage: "ID...",
		Description: "A series ends with its timer. The next timer of a schedule cannot be dropped.\n\n" +
			"  tidelock timers drop 1767225600000-812-0\n" +
			"  tidelock timers drop --command remind\n" +
			"  tidelock timers drop --command remind --pending\n" +
			"  tidelock timers drop --command bill --skipped",
		Flags: append(append(connect.MachineFlags(), rule.Flags()...),
			&cli.BoolFlag{Name: "skipped", Usage: "with --command, drop the reports of skipped times"}),
		Action: connect.Action(env, 0, maxTimerIDs, func(c *cli.Context, o connect.Options) error {
			return dropTimers(c, o, rule)
		}),
	}
}

func dropTimers(c *cli.Context, o connect.Options, rule connect.Drop) error {
	isPlan, err := rule.Parse(c)
	if err != nil {
		return err
	}
	chosen := timerSelection{c.Args().Slice(), c.String("command"), statesOf(c, held), isPlan, true}
	if isPlan {
		err = o.With(func(s *connect.Session) error { return chosen.list(c.Context, o, s) })
		if err == nil {
			rule.EndPlan(o)
		}
		return err
	}
	err = chosen.operate(c.Context, o, scripting.EncodeDropTimer)
	if err != nil || chosen.command == "" || statesOf(c) != nil {
		return err
	}
	chosen.states = []string{pending}
	return o.With(func(s *connect.Session) error {
		kept, _, err := chosen.resolve(c.Context, s)
		rule.NoteKept(o, len(kept))
		return err
	})
}

func skipCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "skip", Usage: "skip the overdue times of a schedule", ArgsUsage: "NAME",
		Description: "This ends the work of a schedule with catch_up, as after a clock\n" +
			"was far ahead. The times are reported as skipped, and the schedule goes on.\n\n" +
			"  tidelock timers skip bill",
		Flags: connect.MachineFlags(),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, o connect.Options) error {
			data, err := scripting.EncodeCall(reserved.Timers, "skip", c.Args().First())
			if err != nil {
				return err
			}
			return o.With(func(s *connect.Session) error { return skip(c.Context, o, s, data) })
		}),
	}
}

// skip runs the command that skips times, and prints its index.
func skip(ctx context.Context, o connect.Options, s *connect.Session, data []byte) error {
	_, reply, err := s.Ask(ctx, core.RequestCommand, data)
	switch f, ok := errors.AsType[*core.Failure](err); {
	case ok && (f.Code == scripting.UnknownCommand || f.Code == scripting.BadArguments):
		return &core.Failure{Code: scripting.Refused, Message: "skipping the times of a schedule " +
			"needs version 9 of the language; see tidelock script upgrade" + connect.MachineSuffix(o)}
	case err != nil:
		return err
	case o.JSON:
		return connect.PrintJSON(o.Out, map[string]any{"index": reply.Index})
	}
	_, err = quote.Fprintf(o.Out, "OK index=%d\n", reply.Index)
	return err
}

// timerSelection is the timers with some ids, or those of a command, or all.
type timerSelection struct {
	ids     []string
	command string
	states  []string // unless there are ids
	isPlan  bool     // of a drop, which leaves out the next timers of schedules
	isDrop  bool
}

// operate runs a command for each timer, and reports the errors. It goes on after a timer that is
// refused or fails, and stops at any other error.
func (c timerSelection) operate(
	ctx context.Context, o connect.Options, encode func(id string) []byte,
) error {
	if (len(c.ids) == 0) == (c.command == "") {
		return exit.Usagef("give either the ids of timers or --command NAME")
	}
	var refused error // the first refusal, which was reported
	err := o.With(func(s *connect.Session) error {
		ids, isScheduled, err := c.resolve(ctx, s)
		switch {
		case err != nil:
		case isScheduled && len(ids) == 0:
			return &core.Failure{Code: scripting.NoTimer, Message: c.command + " has no timer but the " +
				"next run of its schedule; to stop the schedule, push a version without it"}
		case isScheduled:
			quote.Fprintf(o.Err, "warning: the schedule %s goes on; to end it, push a version without it\n",
				c.command)
		case len(ids) == 0 && slices.Contains(c.states, skipped):
			quote.Fprintf(o.Err, "the command %s has no skipped times\n", c.command)
		case len(ids) == 0 && !slices.Contains(c.states, pending):
			quote.Fprintf(o.Err, "the command %s has no held timers\n", c.command)
		case len(ids) == 0:
			quote.Fprintf(o.Err, "the command %s has no pending timers\n", c.command)
		}
		if err == nil && c.isDrop && c.command != "" {
			ids, err = dropTogether(ctx, o, s, ids)
		}
		for _, id := range ids {
			err := timersCommand(ctx, o, s, encode(id), id)
			switch f, ok := errors.AsType[*core.Failure](err); {
			case err == nil, ok && f.Code == scripting.NoTimer && c.command != "": // it has ended since
			case !ok || f.Code != scripting.NoTimer && f.Code != scripting.TimerFailed:
				return err
			default:
				err = o.Report(f, 0)
				if refused == nil {
					refused = err
				}
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return refused
}

// resolve returns the ids, and whether it has left out the next timer of a schedule. It lists all
// before any timer is changed, so that it ends although each retry may set another timer.
func (c timerSelection) resolve(
	ctx context.Context, s *connect.Session,
) (ids []string, isScheduled bool, _ error) {
	if c.command == "" {
		return c.ids, false, nil
	}
	err := c.each(ctx, s, func(t *listedTimer) error {
		if t.IsSchedule {
			isScheduled = true
		} else {
			ids = append(ids, t.ID)
		}
		return nil
	})
	if err != nil {
		return nil, false, err
	}
	return ids, isScheduled, nil
}

// dropTogether drops many timers by each entry. It returns the ids that it has not sent: a single
// last one, or all if the script is in a language before version 13.
func dropTogether(
	ctx context.Context, o connect.Options, s *connect.Session, ids []string,
) (left []string, _ error) {
	for len(ids) > 1 {
		some, args := ids[:min(len(ids), scripting.MaxFired)], []any{"drop"}
		for _, id := range some {
			args = append(args, id)
		}
		data, _ := scripting.EncodeCall(reserved.Timers, args...) // strings have an encoding
		dropped, reply, err := connect.AskFor[[]bool](ctx, s, core.RequestCommand, data)
		ofOldLanguage := []string{scripting.BadArguments, scripting.UnknownCommand}
		if f, ok := errors.AsType[*core.Failure](err); ok && slices.Contains(ofOldLanguage, f.Code) {
			break
		}
		for i := 0; i < min(len(dropped), len(some)) && err == nil; i++ {
			if dropped[i] { // else it has ended since
				err = printDone(o, reply.Index, some[i])
			}
		}
		if err != nil {
			return nil, err
		}
		ids = ids[len(some):]
	}
	return ids, nil
}

// timersCommand runs the command for a timer, and prints its index.
func timersCommand(
	ctx context.Context, o connect.Options, s *connect.Session, data []byte, id string,
) error {
	_, reply, err := s.Ask(ctx, core.RequestCommand, data)
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == scripting.UnknownCommand {
		return &core.Failure{Code: scripting.Refused, Message: "timers can be retried or dropped from " +
			"version 8 of the language on; see tidelock script upgrade" + connect.MachineSuffix(o)}
	}
	if err != nil {
		return err
	}
	return printDone(o, reply.Index, id)
}

func printDone(o connect.Options, index core.Index, id string) error {
	if o.JSON {
		return connect.PrintJSON(o.Out, map[string]any{"index": index, "timer": id})
	}
	_, err := quote.Fprintf(o.Out, "OK index=%d timer=%s\n", index, id)
	return err
}
