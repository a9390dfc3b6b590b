// Package eval is the command script eval, which runs read-only Lua on the state of a machine. The
// prompt of dev and log replay call it too.
package eval

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/past"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Patience is how long a client waits for an evaluation by default. It exceeds the node's limit.
const Patience = api.MaxTimeout

// parallelEvals is the usual number of machines of a pattern that evaluate at the same time. A node
// runs only a few evaluations at once.
const parallelEvals = 4

// New returns the command.
func New(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "eval", Usage: "run read-only Lua on the state", ArgsUsage: "[LUA | FILE.lua | -]",
		Description: "Runs a Lua expression, or statements with a return, on a frozen view of the\n" +
			"machine, and prints the result. Its collections are global variables. Commands\n" +
			"continue meanwhile. Without an argument, the Lua is read from standard input. The\n" +
			"command waits for up to a minute, unless --timeout is set.\n\n" + past.Help + fleet.Help +
			"  tidelock script eval 'orders:get(42)'\n" +
			"  tidelock script eval 'orders:range{reverse = true, limit = 5}'\n" +
			"  tidelock script eval 'orders:get(42)' --at 10m\n" +
			"  tidelock script eval 'orders:len()' --on-machine 'tenant-*'\n" +
			"  tidelock script eval count.lua",
		Flags: slices.Concat(connect.QueryFlags(), []cli.Flag{
			&cli.StringFlag{Name: "file", Usage: "read the Lua from `FILE`, whatever its name"},
			fleet.ParallelFlag(),
		}, past.Flags()),
		Action: connect.Action(env.TakingPatterns(), 0, 1, func(c *cli.Context, o connect.Options) error {
			at, err := past.Parse(c, env, o)
			if err != nil {
				return err
			}
			parallel, err := fleet.Parallel(c, o, at.Parallel(parallelEvals))
			if err != nil {
				return err
			}
			source, err := sourceOf(c, o)
			if err != nil {
				return err
			}
			patience := cmp.Or(o.WaitLimit(c), max(Patience, o.Timeout))
			if _, err := encode(source); err != nil { // before a long replay
				return o.Report(err, 0)
			}
			one := func(o connect.Options) error {
				if err := Run(c.Context, o, source, patience); err != nil {
					return o.Report(err, 0)
				}
				return nil
			}
			if o.Pattern == "" {
				return at.Query(c.Context, one)
			}
			return fleet.Read(c.Context, o, parallel, func(o connect.Options) error {
				return at.On(o).Query(c.Context, one)
			})
		}),
	})
}

func sourceOf(c *cli.Context, o connect.Options) (string, error) {
	switch {
	case c.IsSet("file") && c.NArg() > 0:
		return "", exit.Usagef("eval takes --file or an argument, not both")
	case c.IsSet("file"):
		return read(o, c.String("file"))
	case c.NArg() > 0:
		return Source(o, c.Args().First())
	case program.IsTerminal(o.In):
		return "", exit.Usagef("eval needs Lua: as its argument, in a file or on standard input")
	}
	return read(o, "-")
}

// path matches the arguments that name a file: those that end in .lua and have no characters of
// calls or strings, and those that begin as only a path can.
var path = quote.Pattern(`^[^(){}"'=\n]+\.lua$|^(\.{0,2}/|-$)`)

// Source returns the Lua that an argument stands for: itself, the content of a file, or standard
// input for "-". Errors are exit.ErrUsage.
func Source(o connect.Options, argument string) (string, error) {
	if path().MatchString(argument) {
		return read(o, argument)
	}
	return argument, nil
}

func read(o connect.Options, file string) (string, error) {
	in := o.Input()
	if file != "-" {
		opened, err := os.Open(file)
		if err != nil {
			return "", exit.Mark(err, exit.ErrUsage)
		}
		defer opened.Close()
		in = opened
	}
	text, err := io.ReadAll(io.LimitReader(in, reserved.MaxEvalBytes+1)) // encode refuses the rest
	return string(text), exit.Mark(err, exit.ErrUsage)
}

func encode(source string) ([]byte, error) {
	if strings.TrimSpace(source) == "" {
		return nil, exit.Usagef("there is no Lua to evaluate")
	}
	query, err := reserved.EncodeEval(source)
	return query, exit.Mark(err, exit.ErrUsage)
}

// Run evaluates source on a cluster, and prints the result. It does not print errors. A node has
// to answer within Options.Timeout, and then has patience for the evaluation.
func Run(ctx context.Context, o connect.Options, source string, patience time.Duration) error {
	err := ask(ctx, o, source, patience)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("eval was interrupted: %w", context.Canceled)
	}
	return err
}

func ask(ctx context.Context, o connect.Options, source string, patience time.Duration) error {
	query, err := encode(source)
	if err != nil {
		return err
	}
	s, err := o.Open()
	if err != nil {
		return err
	}
	defer s.Close()
	_, _, err = s.Ask(ctx, core.RequestQuery, api.DescribeQuery())
	if _, isAnswer := errors.AsType[*core.Failure](err); err != nil && !isAnswer {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, reply, err := s.Ask(ctx, core.RequestQuery, query)
	if errors.Is(err, client.ErrUnavailable) && errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("eval has not ended within %v: %w", patience, err)
	}
	return printAnswer(o, reply, err)
}

// RunOn is Run for a machine of this process.
func RunOn(m core.StateMachine, o connect.Options, source string) error {
	query, err := encode(source)
	if err != nil {
		return err
	}
	r := m.Query(query)
	if r.Failure != nil {
		err = r.Failure
	}
	return printAnswer(o, client.Reply{Value: r.Value}, err)
}

// printAnswer prints the lines of print, and then the result as that of a query. Warnings, and
// with JSON all lines, go to standard error. After other lines, nil is left out.
func printAnswer(o connect.Options, reply client.Reply, err error) error {
	lines, encoded, err := reserved.EvalIn(reply.Value, err)
	if err != nil {
		return err
	}
	result, err := scripting.DecodeValue(encoded)
	if err != nil {
		return fmt.Errorf("decode the result: %w", err)
	}
	hasPrinted := false
	for _, line := range lines {
		if o.JSON || strings.HasPrefix(line, "warning: ") {
			quote.Fprintf(o.Err, "%s\n", line)
			continue
		}
		if err := connect.PrintValue(o.Out, false, line); err != nil {
			return err
		}
		hasPrinted = true
	}
	switch {
	case o.Applied:
		return o.PrintOutcome(result, reply)
	case result == nil && hasPrinted:
		return nil
	}
	return connect.PrintValue(o.Out, o.JSON, result)
}
