package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// followPause is the time between two requests of logs --follow.
const followPause = 500 * time.Millisecond

// logsOptions are the options of logs.
type logsOptions struct {
	connect.Options
	function   string // empty: all
	follow     bool
	onlyErrors bool
}

func logsCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "logs", Usage: "show the newest errors of the script, and what it has printed",
		ArgsUsage: "[FUNCTION]",
		Description: "Collects the lines from all replicas, and prints each once. With --output json,\n" +
			"each is an object on a line of its own.\n\n" +
			"  tidelock script logs --follow\n" +
			"  tidelock script logs buy --errors",
		Flags: append(connect.QueryFlags(),
			&cli.BoolFlag{Name: "follow", Usage: "keep printing new lines until interrupted"},
			&cli.BoolFlag{Name: "errors", Usage: "leave out the lines of print"}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			o := logsOptions{common, c.Args().First(), c.Bool("follow"), c.Bool("errors")}
			return withSession(common, func(s session) error { return logs(c.Context, o, s) })
		}),
	}
}

// logs prints the lines. Once it follows them, only a refusal or the end of the machine stops it.
func logs(ctx context.Context, o logsOptions, s session) error {
	var last scripting.Lines
	for wasFailing := false; ; {
		var next scripting.Lines
		err := s.report(ctx, reserved.Logs, last.Cursor, &next)
		_, isRefused := errors.AsType[*core.Failure](err)
		switch {
		case err == nil:
			if err := o.print(&next, &last); err != nil || !o.follow {
				return err
			}
			last = next
		case ctx.Err() != nil && o.follow:
			return nil
		case last.Cursor == "" || isRefused || errors.Is(err, core.ErrNoMachine):
			return err
		case !wasFailing:
			quote.Fprintf(o.Err, "%v; trying again\n", err)
		}
		wasFailing = err != nil
		if sleep.For(ctx, followPause) != nil {
			return nil
		}
	}
}

// print prints the lines of an answer, and what it lacks that the previous one did not.
func (o logsOptions) print(log, previous *scripting.Lines) error {
	for _, s := range log.Missing {
		if !slices.Contains(previous.Missing, s) {
			quote.Fprintf(o.Err, "the lines of queries on node %d are missing: %s\n", s.Node, s.Error)
		}
	}
	if log.IsLost {
		fmt.Fprintln(o.Err, "some lines may be missing here")
	}
	for i, line := range log.Lines {
		if o.function != "" && line.Function != o.function || o.onlyErrors && line.Code == "" {
			continue
		}
		if err := o.printLine(log, i); err != nil {
			return err
		}
	}
	return nil
}

func (o logsOptions) printLine(log *scripting.Lines, i int) error {
	l := &log.Lines[i]
	if o.JSON {
		return connect.PrintJSON(o.Out, l)
	}
	where, text := fmt.Sprint("index=", l.Index), l.Place+": "+l.Text
	if l.Index == 0 {
		where = fmt.Sprint("node=", l.Node)
	}
	if l.Code != "" {
		text = l.Code + ": " + l.Text
	}
	_, err := quote.Fprintf(o.Out, "%s %s %s %s: %s\n", l.Time.Format("2006-01-02T15:04:05.000Z07:00"),
		where, string(l.Kind), l.Function, text)
	for _, call := range l.Traceback {
		quote.Fprintf(o.Out, "    %s\n", call)
	}
	return err
}
