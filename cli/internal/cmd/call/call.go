package call

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/prose"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/past"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// callOptions are the options of both commands.
type callOptions struct {
	connect.Options
	Call func(name string, args ...any) connect.Call
	Name string
	Args []string
}

const literal = "An argument is parsed as JSON if possible, and is a string otherwise. If the\n" +
	"machine refuses a word such as 12 for a parameter of the type string, it is sent\n" +
	"again as a string. Write binary strings in base64, as {\"@bytes\":\"/w==\"}.\n\n"

// New returns the command call, which runs a command of the machine through the log.
func New(env connect.Env) *cli.Command {
	return program.WithArgumentHelp(args.DataArguments(&cli.Command{
		Name: "call", Usage: "run a command of the machine", ArgsUsage: "COMMAND [ARGS…]",
		Description: "Runs a command of the machine. " + literal +
			"  tidelock call cas x 1 2\n" +
			"  tidelock call cas x '\"1\"' '\"2\"'         # strings, not numbers\n" +
			"  tidelock call --wait 30s take ann     # until there is a job\n" +
			"  tidelock call cas --help              # the documentation of cas\n" +
			"  tidelock call transfer ann bob 12.5 '{\"note\":\"rent\"}'",
		Flags: append(connect.CommandFlags(), &cli.DurationFlag{
			Name: "wait", DefaultText: "no waiting",
			Usage: "maximum `TIME` for which the command may block in wait",
		}),
		Action: action(env, connect.Command),
	}))
}

// NewQuery returns the command query.
func NewQuery(env connect.Env) *cli.Command {
	return program.WithArgumentHelp(args.DataArguments(&cli.Command{
		Name: "query", Usage: "run a query of the machine", ArgsUsage: "NAME [ARGS…]",
		Description: "Runs a query of the machine and prints the result. " + literal + past.Help +
			fleet.Help +
			"  tidelock query range a m 10\n" +
			"  tidelock query get x --at 10m\n" +
			"  tidelock query len --on-machine 'tenant-*'\n" +
			"  tidelock query len --output json",
		Flags:  append(append(connect.QueryFlags(), past.Flags()...), fleet.ParallelFlag()),
		Action: action(env.TakingPatterns(), connect.Query),
	}))
}

func action(env connect.Env, call func(string, ...any) connect.Call) cli.ActionFunc {
	return connect.Action(env, 1, connect.Any, func(c *cli.Context, common connect.Options) error {
		if common.Wait = c.Duration("wait"); common.Wait < 0 && !program.WantsHelp(c) {
			return exit.Usagef("--wait must not be negative, got %v", common.Wait)
		}
		at, err := past.Parse(c, env, common) // the present for call, which lacks the flags
		if err != nil {
			return err
		}
		parallel, err := fleet.Parallel(c, common, at.Parallel(fleet.ParallelReads))
		if err != nil {
			return err
		}
		name, words, wantsHelp := c.Args().First(), c.Args().Tail(), program.WantsHelp(c)
		one := func(o connect.Options) error {
			if wantsHelp {
				return describe.Run(c.Context, o, name)
			}
			return runCall(c.Context, callOptions{o, call, name, words})
		}
		if common.Pattern == "" {
			return at.Query(c.Context, one)
		}
		return fleet.Read(c.Context, common, parallel, func(o connect.Options) error {
			return at.On(o).Query(c.Context, one)
		})
	})
}

func runCall(ctx context.Context, o callOptions) error {
	var kind, verb string // of the function, if the other command has to call it
	err := o.With(func(s *connect.Session) error {
		if err := checkIntegerKey(ctx, o, s); err != nil {
			return err
		}
		err := calltext.Try(o.Call(o.Name), o.Args,
			func() (core.Description, error) { return describe.Fetch(ctx, o.Options) },
			func(c connect.Call) error { return s.Call(ctx, c) })
		if kind, verb = otherKind(ctx, o, err); kind == "" {
			return err
		}
		return prose.Reword(err, o.Name+" is a "+kind, "Use tidelock "+verb+" "+o.Name+".")
	})
	if kind != "" && !o.ReportsProse() {
		quote.Fprintf(o.Err, "%s is a %s; use tidelock %s %[1]s\n", o.Name, kind, verb)
	}
	return err
}

// otherKind returns the kind of the function and the right command after call of a query, or query
// of a command. After other errors both are empty.
func otherKind(ctx context.Context, o callOptions, err error) (kind, verb string) {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok || f.Code != "unknown_command" && f.Code != "unknown_query" {
		return "", ""
	}
	isQuery, kind, verb := true, "query", "query"
	if o.Call(o.Name).Kind == core.RequestQuery {
		isQuery, kind, verb = false, "command", "call"
	}
	d, _ := describe.Fetch(ctx, o.Options) // without a description, there is no advice
	if _, ok := d.Find(o.Name, isQuery); !ok {
		return "", ""
	}
	return kind, verb
}

// keyFunctions has the functions of the machine kv whose first argument is a key.
var keyFunctions = []string{
	"cas", "del", "del_if", "entry", "get", "has", "incr", "put", "put_missing", "put_until",
	"put_with", "set_ttl",
}

// checkIntegerKey refuses a call of the machine kv that names an integer, if the string of its
// digits is a key: tidelock put stores that. If it cannot tell, the call reports the cause, or its
// user may not read that key.
func checkIntegerKey(ctx context.Context, o callOptions, s *connect.Session) error {
	if len(o.Args) == 0 || !slices.Contains(keyFunctions, o.Name) {
		return nil
	}
	word := o.Args[0]
	if n, err := strconv.ParseInt(word, 10, 54); err != nil || strconv.FormatInt(n, 10) != word {
		return nil
	}
	if d, err := describe.Fetch(ctx, o.Options); err != nil || d.Name != "kv" {
		return nil
	}
	query, _ := scripting.EncodeCall("has", word)
	if has, _, _ := s.Ask(ctx, core.RequestQuery, query); has != true {
		return nil
	}
	return exit.Usagef("%s names an integer key, but the text %[1]s is a key too; write '\"%[1]s\"' "+
		"for the text, as tidelock put stores it, or %[1]s.0 for the integer", word)
}
