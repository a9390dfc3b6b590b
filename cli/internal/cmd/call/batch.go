package call

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// BatchOptions are the options of batch.
type BatchOptions struct {
	connect.Options
	File      string // -: standard input
	KeepGoing bool   // run the lines after one that has failed
}

// NewBatch returns the command that runs many commands from a file over one connection.
func NewBatch(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "batch", Usage: "run the commands in a file", ArgsUsage: "FILE",
		Description: "Runs the command on each line, in order: put, get, del, call and query as on\n" +
			"the command line, or any other command or query of the machine, as in cas x 1 2.\n" +
			"Spaces separate words; 'single' and \"double\" quotes keep spaces in a word. Outside\n" +
			"single quotes, a backslash escapes the next character. Lines that begin with # are\n" +
			"comments. The batch stops at the first line that fails, and prints the error with the\n" +
			"line number. The earlier lines stay in effect. FILE may be - for standard input.\n\n" +
			"  tidelock batch setup.txt\n" +
			"  printf 'put x 1\\nget x\\n' | tidelock batch - --keep-going",
		Flags: append(connect.QueryFlags(), connect.SessionFlag(), &cli.BoolFlag{
			Name: "keep-going", DisableDefaultText: true,
			Usage: "go on after a line that fails; the exit code is that of the first error",
		}, &cli.BoolFlag{
			Name: "stop-on-error", Value: true, Usage: "the opposite of --keep-going",
		}),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			keeps, stops := c.Bool("keep-going"), c.Bool("stop-on-error")
			if keeps && stops && program.Said(c, "stop-on-error") {
				return exit.Usagef("use either --keep-going or --stop-on-error")
			}
			return runBatch(c.Context, BatchOptions{common, c.Args().First(), keeps || !stops})
		}),
	}
}

func runBatch(ctx context.Context, o BatchOptions) error {
	var input io.Reader
	if o.File == "-" {
		input = o.Input()
	} else {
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

// lines runs the lines in order, and returns the first error. It stops when ctx ends, and without
// KeepGoing after a line that fails, because the later ones may rely on it.
func (o BatchOptions) lines(ctx context.Context, session *connect.Session, input io.Reader) error {
	scanner := plain.Lines(input, words.MaxCallText)
	var first error
	number, p := 0, &parser{options: o.Options}
	for scanner.Scan() && ctx.Err() == nil {
		number++
		if err := p.line(ctx, session, scanner.Text()); err != nil {
			err = o.Report(err, number)
			if !o.KeepGoing {
				return err
			}
			if first == nil {
				first = err
			}
		}
	}
	err := scanner.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		err = exit.Usagef("the line is longer than %d bytes", words.MaxCallText)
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

// parser parses the lines of a batch.
type parser struct {
	options connect.Options
	machine core.Description // fetched when a line needs it
}

func (p *parser) line(ctx context.Context, session *connect.Session, text string) error {
	words, err := words.Split(text)
	if err != nil || len(words) == 0 {
		return err
	}
	if kind, rest := calltext.CutKind(words); kind != "" && len(rest) > 0 { // as on the command line
		call := connect.Command(rest[0])
		if kind == "query" {
			call = connect.Query(rest[0])
		}
		return calltext.Try(call, rest[1:],
			func() (core.Description, error) { return describe.Fetch(ctx, p.options) },
			func(c connect.Call) error { return session.Call(ctx, c) })
	}
	call, err := p.parse(ctx, words)
	if err != nil {
		return err
	}
	return session.Call(ctx, call)
}

// verb is a command of the program that a line may have. Its arguments are strings.
type verb struct {
	name, function string
	kind           core.RequestKind
	usage          string // a word for each argument
}

var verbs = []verb{
	{"put", "put", core.RequestCommand, "KEY VALUE"}, {"set", "put", core.RequestCommand, "KEY VALUE"},
	{"get", "get", core.RequestQuery, "KEY"}, {"del", "del", core.RequestCommand, "KEY"},
}

func (v verb) call(args []string) (connect.Call, error) {
	if len(args) != len(strings.Fields(v.usage)) {
		return connect.Call{}, exit.Usagef("%s: wrong number of arguments: got %d, want %s",
			v.name, len(args), v.usage)
	}
	c := connect.Call{Kind: v.kind, Name: v.function}
	for _, arg := range args {
		c.Args = append(c.Args, arg)
	}
	if v.function == "put" && len(args[1]) > keyvalue.MaxValueBytes {
		return c, exit.Usagef("the value is larger than the limit of %d bytes", keyvalue.MaxValueBytes)
	}
	return c, nil
}

func (p *parser) parse(ctx context.Context, words []string) (_ connect.Call, err error) {
	names := []string{"call", "query"}
	for _, v := range verbs {
		names = append(names, v.name)
		if v.name == words[0] {
			return v.call(words[1:])
		}
	}
	if calltext.NeedsLookup(words, p.machine) {
		p.machine, err = describe.Fetch(ctx, p.options)
	}
	if exit.Of(err) == exit.Failed { // the machine does not describe itself
		return connect.Call{}, exit.Usagef("unknown command %q; commands of a batch: put, get, "+
			"del, call, query", words[0])
	}
	if err != nil {
		return connect.Call{}, err
	}
	return calltext.FromWords(words, p.machine, names...)
}
