// Package log is the group of commands that read the replicated log of a running or stopped node,
// or the archived log: they print it, replay it in memory, find the entry that wrote a key, explain
// an entry, and undo it. log audit prints the audit records, and log purge erases past entries.
package log

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
)

// Options are the options of the commands.
type Options struct {
	connect.Options
	Dir      string   // SOURCE, which may also be a URL; empty: the log of a running node
	Args     []string // the arguments after SOURCE
	From, To core.Index
	Last     uint64   // for show, the number of final entries; zero: all
	Machine  struct { // the plugin
		Name    string // empty: that of the source
		Options map[string]string
	}
	Query      string // for replay
	Collection string // for blame

	source source.Source
	suffix string    // see connect.HintSuffix
	since  time.Time // for show: the time of the first entry; zero: any
	again  again

	save  string // for replay: the backup file to write; empty: none
	eval  string // for replay: the argument of eval.Source; empty: none
	toEnd bool   // for replay: include the entries that are not known to be committed

	salvage  bool // for replay: end before the first entry that is damaged
	isReplay bool

	// isUnverified is moment.Options.MayBeUnverified, and makes replay include the entries that are
	// not known to be committed. --to-end and --salvage imply it.
	isUnverified bool
}

const (
	// aboutReplayed is the paragraph on SOURCE of replay, and aboutSource that of show and blame.
	aboutReplayed = "SOURCE is the data directory of a stopped node, with any store, a copy of a\n" +
		"running node's directory, or the URL of scheduled backups that archive the log.\n" +
		"The command does not change it.\n\n"
	aboutSource = "SOURCE is the URL of scheduled backups that archive the log, or the data\n" +
		"directory of a stopped node. Without it, the command reads the log of the leader,\n" +
		"or of the node named by --target.\n\n"
)

// aboutEnd is the part of the help of replay that says where it ends.
const aboutEnd = "" +
	"It ends at the last entry that a stopped node knows to be committed; --to-end and\n" +
	"--unverified include the later ones. Unless --to names the end, --query and --eval\n" +
	"refuse if those entries change the answer, and --save refuses if there are any.\n"

// New returns the group.
func New(env connect.Env) *cli.Command {
	machine := []cli.Flag{
		&cli.StringFlag{Name: "machine", EnvVars: []string{"RAFT_MACHINE"},
			Usage:       "`PLUGIN` that the node replicates",
			DefaultText: "that of the source"},
	}
	to := toFlag()
	return &cli.Command{
		Name: "log", Usage: "read the replicated log of a node",
		Description: "Reads the replicated log of a running or stopped node, or the archived log.\n\n" +
			"  tidelock log show --last 20\n" +
			"  tidelock log blame x --target 2\n" +
			"  tidelock log explain 1090\n" +
			"  tidelock log undo 1090\n" +
			"  tidelock log show data/node1 --from 100 --to 120\n" +
			"  tidelock log replay data/node1 --to 120 --query get x",
		Subcommands: []*cli.Command{
			{
				Name: "show", Usage: "print entries", ArgsUsage: "[SOURCE]",
				Description: "Prints the entries of the log with their commands and clients. To name\n" +
					"the functions of timers and answers, it replays the log if that takes little time\n" +
					"and memory.\n" + aboutSource +
					"  tidelock log show --last 20\n" +
					"  tidelock log show --since 10m\n" +
					"  tidelock log show s3://bucket/prefix --since 1d\n" +
					"  tidelock log show data/node1 --from 100 --to 120 --output json",
				Flags: flags(
					&cli.Uint64Flag{Name: "from", Usage: "first `INDEX`", DefaultText: "the first one"},
					&cli.Uint64Flag{Name: "to", Usage: "last `INDEX`", DefaultText: "the last one"},
					&cli.StringFlag{Name: "since", DefaultText: "the first one",
						Usage: "`TIME` of the first entry: 2030-01-31T12:00:00Z, or 10m for that long ago"},
					&cli.Uint64Flag{Name: "last", Usage: "print the last `NUMBER` entries", DefaultText: "all"}),
				Action: action(env, 0, 1, show),
			},
			args.DataArguments(&cli.Command{
				Name: "replay", Usage: "replay the log in memory, up to an index",
				ArgsUsage: "SOURCE [ARGUMENT...]",
				Description: "Restores the state after an entry, from the newest earlier snapshot and\n" +
					"the entries after it. Prints the collections of the state and its digest, or the\n" +
					"result of a query or of --eval.\n" + aboutEnd + aboutReplayed +
					"  tidelock log replay data/node1\n" +
					"  tidelock log replay data/node1 --to 120 --query get x\n" +
					"  tidelock log replay data/node2 --on-machine shop --to 21 --save shop.snap",
				Flags:  slices.Concat(machine, []cli.Flag{connect.MachineFlag(), to}, replayFlags()),
				Action: action(env, 1, connect.Any, replay),
			}),
			args.DataArguments(&cli.Command{
				Name: "blame", Usage: "find the entry that last wrote a key", ArgsUsage: "[SOURCE] KEY",
				Description: "Replays the log in memory and prints the last entry that wrote a key, for\n" +
					"each collection that had it: index, term, time, client and call. It begins with\n" +
					"the newest snapshot, and goes back through the earlier ones until it finds a write.\n" +
					aboutSource +
					"  tidelock log blame x\n" +
					"  tidelock log blame s3://bucket/prefix x --on-machine shop\n" +
					"  tidelock log blame data/node1 alice --collection accounts --to 120",
				Flags: flags(append(machine, to, &cli.StringFlag{Name: "collection",
					Usage: "search only the collection `NAME`", DefaultText: "all"})...),
				Action: action(env, 1, 2, blame),
			}),
			newExplain(env),
			newUndo(env),
			newAudit(env),
			newPurge(env),
		},
	}
}

func toFlag() cli.Flag {
	return &cli.Uint64Flag{Name: "to", Usage: "last `INDEX`",
		DefaultText: "the last one; for replay, the last one known to be committed"}
}

func replayFlags() []cli.Flag {
	return []cli.Flag{
		program.OutputFlag(),
		&cli.StringFlag{Name: "query",
			Usage: "run this `QUERY` of the machine; its arguments follow SOURCE"},
		args.Data(&cli.StringFlag{Name: "eval",
			Usage: "run this `LUA` or FILE.lua on the state, as script eval does"}),
		&cli.StringFlag{Name: "save", Usage: "write a named machine's state to the backup `FILE`"},
		&cli.BoolFlag{Name: "to-end", DisableDefaultText: true,
			Usage: "replay all entries, even those not known to be committed"},
		&cli.BoolFlag{Name: "salvage", DisableDefaultText: true,
			Usage: "replay all entries up to the first damaged one, and print what is missing"},
		source.UnverifiedFlag(),
	}
}

func flags(own ...cli.Flag) []cli.Flag { return append(connect.MachineFlags(), own...) }

// command is a command that reads a log as it is stored.
type command func(context.Context, Options, *source.Log) error

// action checks the shared options, opens the log, and runs a command on it.
func action(env connect.Env, least, most int, run command) cli.ActionFunc {
	return func(c *cli.Context) error {
		parse, local := connect.Parse, most == connect.Any || c.NArg() == most
		if local {
			parse = connect.ParseLocal
		}
		common, err := parse(env, c, least, most)
		if err != nil {
			return err
		}
		o := Options{
			Options: common, From: core.Index(c.Uint64("from")), To: core.Index(c.Uint64("to")),
			Last: c.Uint64("last"), Query: c.String("query"), Collection: c.String("collection"),
			Args: c.Args().Slice(), save: c.String("save"), toEnd: c.Bool("to-end"),
			salvage: c.Bool("salvage"), eval: c.String("eval"), isReplay: c.Command.Name == "replay",
		}
		o.isUnverified = c.Bool(moment.UnverifiedFlag) || o.toEnd || o.salvage
		o.Machine.Name, o.suffix = c.String("machine"), connect.HintSuffix(c, common)
		if local {
			o.Dir, o.Args = o.Args[0], o.Args[1:]
		}
		o.source, o.again = source.OfPath(o.Dir, common), againOf(c)
		if c.IsSet("since") {
			if o.since, _, err = moment.ParseTime(c.String("since"), time.Now()); err != nil {
				return exit.Usagef("--since: %w", err)
			}
		}
		switch {
		case c.IsSet("since") && (o.From > 0 || o.Last > 0):
			return exit.Usagef("--since, --from and --last all set the first entry; use only one of them")
		case local && o.Dir == "":
			return exit.Usagef("%s: the argument is empty; name a data directory or a URL",
				c.Command.Name)
		case o.source.IsURL() && program.Said(c, "target"):
			return exit.Usagef("--target is for running nodes, not for the archived log")
		case local && program.Said(c, "target"):
			return exit.Usagef("--target is for running nodes, but %s is a directory", o.Dir)
		case o.source.IsURL() && (o.salvage || o.toEnd):
			return exit.Usagef("--salvage and --to-end are for a data directory")
		case o.isReplay && o.Query == "" && len(o.Args) > 0:
			return exit.Usagef("log replay: arguments need --query")
		case o.eval != "" && o.Query != "":
			return exit.Usagef("--eval and --query both ask the state; use only one of them")
		case o.To > 0 && o.From > o.To:
			return exit.Usagef("--from %d is greater than --to %d", o.From, o.To)
		case o.To > 0 && o.toEnd:
			return exit.Usagef("--to and --to-end both set the last entry; use only one of them")
		case o.Last > 0 && o.From > 0:
			return exit.Usagef("--from and --last both set the first entry; use only one of them")
		case local:
			return outlastPipe(func() error { return o.read(c.Context, run) })
		}
		return report(o.Options, o.read(c.Context, run))
	}
}

// brokenPipe is the exit code by which a shell reports SIGPIPE.
const brokenPipe exit.Code = 128 + 13

// outlastPipe lets read remove its copy of a store after the reader of the output has left, as head
// does. SIGPIPE would end the process at once.
func outlastPipe(read func() error) error {
	signal.Ignore(syscall.SIGPIPE)
	err := read()
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Err == syscall.EPIPE {
		return exit.Reported(exit.WithCode(err, brokenPipe))
	}
	return err
}

// read runs a command on the log of the source. If that has several histories, --to or --from
// chooses one.
func (o Options) read(ctx context.Context, run command) error {
	r := source.Request{Source: o.source, AsStored: true, Salvages: o.salvage}
	r.NeedsEntries = !o.isReplay
	if named := cmp.Or(o.To, o.From); named > 0 {
		r.Before = named + 1
	}
	err := source.Retry(func() error {
		log, err := r.Open(ctx, source.Machine{Name: o.OnMachine}, moment.Options{Warnings: o.Err})
		if err != nil {
			return err
		}
		defer log.Close()
		return run(ctx, o, log)
	})
	return r.WithSalvage(err, o.OnMachine)
}

// again returns the line of the running command for a source. The zero value knows no line.
type again func(source string) string

func againOf(c *cli.Context) again {
	return func(url string) string { return source.Again(c, url) }
}

// inArchive returns a clause with the same command for the archived log, if the log is that of a
// running cluster which has one.
func (a again) inArchive(log *source.Log) string {
	if a == nil {
		return ""
	}
	return log.Advise(a)
}
