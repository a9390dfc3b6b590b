// Package batch is the command that runs many commands from a file over one connection.
package batch

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/words"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// maxLineBytes bounds a line of a batch.
const maxLineBytes = 1 << 20

// Options are the options of batch.
type Options struct {
	connect.Options
	File        string // -: standard input
	StopOnError bool
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "batch", Usage: "run the commands in a file", ArgsUsage: "FILE",
		Description: "Runs the command on each line, in order: put, get, del, call and query as on\n" +
			"the command line. Spaces separate words; 'single' and \"double\" quotes protect spaces.\n" +
			"Outside of single quotes, a backslash protects the next character. Lines that begin with\n" +
			"# are comments. Errors are printed with the line number, and the exit code is that of\n" +
			"the first error. FILE may be - for standard input.\n\n" +
			"  raft-client batch setup.txt --stop-on-error\n" +
			"  printf 'put x 1\\nget x\\n' | raft-client batch -",
		Flags: append(connect.QueryFlags(), connect.SessionFlag(), &cli.BoolFlag{
			Name: "stop-on-error", Usage: "stop after the first line that fails",
			EnvVars: []string{"RAFT_STOP_ON_ERROR"},
		}),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			return run(c.Context, Options{common, c.Args().First(), c.Bool("stop-on-error")})
		}),
	}
}

func run(ctx context.Context, o Options) error {
	input := o.In
	if o.File != "-" {
		file, err := os.Open(o.File)
		if err != nil {
			return o.Report(exit.Mark(err, exit.ErrUsage), 0)
		}
		defer file.Close()
		input = file
	}
	session, err := o.Open()
	if err != nil {
		return o.Report(err, 0)
	}
	defer session.Close()
	return o.lines(ctx, session, input)
}

// lines runs the lines in order, until ctx ends, and returns the first error.
func (o Options) lines(ctx context.Context, session *connect.Session, input io.Reader) error {
	scanner := plain.Lines(input, maxLineBytes)
	var first error
	number := 0
	for scanner.Scan() && ctx.Err() == nil && (first == nil || !o.StopOnError) {
		number++
		if err := line(ctx, session, scanner.Text()); err != nil {
			err = o.Report(err, number)
			if first == nil {
				first = err
			}
		}
	}
	err := scanner.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		err = exit.Usagef("the line is longer than %d bytes", maxLineBytes)
	}
	if err != nil {
		err = o.Report(fmt.Errorf("read %s: %w", o.File, err), number+1)
	}
	if first == nil && err == nil && ctx.Err() != nil {
		err = o.Report(ctx.Err(), number+1)
	}
	if first == nil {
		first = err
	}
	return first
}

func line(ctx context.Context, session *connect.Session, text string) error {
	words, err := words.Split(text)
	if err != nil || len(words) == 0 {
		return err
	}
	call, err := parse(words)
	if err != nil {
		return err
	}
	return session.Call(ctx, call)
}

// verb is a command that a line may have.
type verb struct {
	name  string
	least int
	most  int
	usage string
	call  func(args []string) (connect.Call, error)
}

// withLiterals returns a constructor of calls whose arguments may be JSON.
func withLiterals(
	call func(string, ...any) connect.Call,
) func(args []string) (connect.Call, error) {
	return func(a []string) (connect.Call, error) {
		args, err := connect.Literals(a[1:])
		return call(a[0], args...), err
	}
}

// withStrings returns a constructor of calls with this name, whose arguments are strings.
func withStrings(
	name string, call func(string, ...any) connect.Call,
) func(args []string) (connect.Call, error) {
	return func(a []string) (connect.Call, error) {
		args := make([]any, len(a))
		for i := range a {
			args[i] = a[i]
		}
		return call(name, args...), nil
	}
}

var verbs = []verb{
	{"put", 2, 2, "KEY VALUE", withStrings("put", connect.Command)},
	{"set", 2, 2, "KEY VALUE", withStrings("put", connect.Command)},
	{"get", 1, 1, "KEY", withStrings("get", connect.Query)},
	{"del", 1, 1, "KEY", withStrings("del", connect.Command)},
	{"call", 1, connect.Any, "COMMAND [ARGS…]", withLiterals(connect.Command)},
	{"query", 1, connect.Any, "NAME [ARGS…]", withLiterals(connect.Query)},
}

func parse(words []string) (connect.Call, error) {
	args := words[1:]
	for _, v := range verbs {
		if v.name != words[0] {
			continue
		}
		if len(args) < v.least || v.most != connect.Any && len(args) > v.most {
			return connect.Call{}, exit.Usagef("%s: wrong number of arguments: got %d, want %s",
				v.name, len(args), v.usage)
		}
		return v.call(args)
	}
	return connect.Call{}, exit.Usagef("unknown command %q; commands of a batch: put, get, "+
		"del, call, query", words[0])
}
