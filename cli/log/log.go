// Package log (not meant for users) is the group of commands that read the replicated log of a
// running or stopped node: they print it, replay it in memory, find the entry that wrote a key,
// explain an entry, and undo it.
package log

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Options are the options of the commands.
type Options struct {
	connect.Options
	Dir      string   // empty: the log of a running node
	Args     []string // the arguments after DIR
	From, To core.Index
	Last     uint64   // for show, the number of final entries; zero: all
	Machine  struct { // the plugin
		Name    string // empty: that of the directory, else the default
		Options map[string]string
	}
	Query      string // for replay
	Collection string // for blame

	suffix    string    // for show: see connect.HintSuffix
	since     time.Time // for show: the time of the first entry; zero: any
	skipsBase bool      // for blame and show: begin before a snapshot at To

	save  string // for replay: the backup file to write; empty: none
	eval  string // for replay: the argument of eval.Source; empty: none
	toEnd bool   // for replay: include the entries that are not known to be committed

	salvage bool // for replay: end before the first entry that is damaged
}

// New returns the group.
func New(env connect.Env) *cli.Command {
	const where = "DIR is the data directory of a stopped node, with any store, or a copy of a\n" +
		"running node's directory. The command does not change it.\n\n"
	const live = "Without DIR, it reads the log of the leader, or of the node named by --target. " +
		where
	machine := []cli.Flag{
		&cli.StringFlag{Name: "machine", EnvVars: []string{"RAFT_MACHINE"},
			Usage:       "`PLUGIN` that the node replicates",
			DefaultText: "that of DIR, else " + defaults.Machine},
	}
	to := &cli.Uint64Flag{Name: "to", Usage: "last `INDEX`",
		DefaultText: "the last one; for replay, the last one known to be committed"}
	return &cli.Command{
		Name: "log", Usage: "read the replicated log of a node",
		Description: "Reads the replicated log of a running or stopped node.\n\n" +
			"  raft-client log show --last 20\n" +
			"  raft-client log blame x --target 2\n" +
			"  raft-client log explain 1090\n" +
			"  raft-client log undo 1090\n" +
			"  tidelock log show data/node1 --from 100 --to 120\n" +
			"  tidelock log replay data/node1 --to 120 --query get x",
		Subcommands: []*cli.Command{
			{
				Name: "show", Usage: "print entries", ArgsUsage: "[DIR]",
				Description: "Prints the entries of the log with their commands and clients. To name\n" +
					"the functions of timers and answers, it replays the log if that takes little time\n" +
					"and memory.\n" + live +
					"  raft-client log show --last 20\n" +
					"  raft-client log show --since 10m\n" +
					"  tidelock log show data/node1 --from 100 --to 120 --output json",
				Flags: flags(
					&cli.Uint64Flag{Name: "from", Usage: "first `INDEX`", DefaultText: "the first one"},
					&cli.Uint64Flag{Name: "to", Usage: "last `INDEX`", DefaultText: "the last one"},
					&cli.StringFlag{Name: "since", DefaultText: "the first one",
						Usage: "`TIME` of the first entry: 2030-01-31T12:00:00Z, or 10m for that long ago"},
					&cli.Uint64Flag{Name: "last", Usage: "print the last `NUMBER` entries", DefaultText: "all"}),
				Action: action(env, 0, 1, show),
			},
			{
				Name: "replay", Usage: "replay the log in memory, up to an index",
				ArgsUsage: "DIR [ARGUMENT...]",
				Description: "Restores the state after an entry, from the newest earlier snapshot and\n" +
					"the entries after it. Prints the collections of the state and its digest, or the\n" +
					"result of a query or of --eval.\n" + where +
					"  tidelock log replay data/node1\n" +
					"  tidelock log replay data/node1 --to 120 --query get x",
				Flags:  slices.Concat(machine, []cli.Flag{connect.MachineFlag(), to}, replayFlags()),
				Action: action(env, 1, connect.Any, replay),
			},
			{
				Name: "blame", Usage: "find the entry that last wrote a key", ArgsUsage: "[DIR] KEY",
				Description: "Replays the log in memory and prints the last entry that wrote a key, for\n" +
					"each collection that had it: index, term, time, client and call. It begins with\n" +
					"the newest snapshot, and goes back through the retained ones until it finds a write.\n" +
					live +
					"  raft-client log blame x\n" +
					"  tidelock log blame data/node1 alice --collection accounts --to 120",
				Flags: flags(append(machine, to, &cli.StringFlag{Name: "collection",
					Usage: "search only the collection `NAME`", DefaultText: "all"})...),
				Action: action(env, 1, 2, blame),
			},
			newExplain(env),
			newUndo(env),
			newAudit(env),
			newPurge(env),
		},
	}
}

func replayFlags() []cli.Flag {
	return []cli.Flag{
		program.OutputFlag(),
		&cli.StringFlag{Name: "query",
			Usage: "run this `QUERY` of the machine; its arguments follow DIR"},
		&cli.StringFlag{Name: "eval",
			Usage: "run this `LUA` or FILE.lua on the state, as script eval does"},
		&cli.StringFlag{Name: "save", Usage: "write a named machine's state to the backup `FILE`"},
		&cli.BoolFlag{Name: "to-end", DisableDefaultText: true,
			Usage: "replay all entries, even those not known to be committed"},
		&cli.BoolFlag{Name: "salvage", DisableDefaultText: true,
			Usage: "replay all entries up to the first damaged one, and print what is missing"},
	}
}

func flags(own ...cli.Flag) []cli.Flag { return append(connect.MachineFlags(), own...) }

// action checks the shared options, opens the log, and runs a command on it.
func action(env connect.Env, least, most int, run func(Options, source.Log) error) cli.ActionFunc {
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
			salvage: c.Bool("salvage"), eval: c.String("eval"),
		}
		o.Machine.Name, o.suffix = c.String("machine"), connect.HintSuffix(c, common)
		if local {
			o.Dir, o.Args = o.Args[0], o.Args[1:]
		}
		if c.IsSet("since") {
			if o.since, _, err = moment.ParseTime(c.String("since"), time.Now()); err != nil {
				return exit.Usagef("--since: %w", err)
			}
		}
		switch {
		case c.IsSet("since") && (o.From > 0 || o.Last > 0):
			return exit.Usagef("--since, --from and --last all set the first entry; use only one of them")
		case local && program.Said(c, "target"):
			return exit.Usagef("--target is for running nodes, but %s is a directory", o.Dir)
		case c.Command.Name == "replay" && o.Query == "" && len(o.Args) > 0:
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
			return readStopped(o, run)
		}
		return readRunning(c.Context, o, run)
	}
}

// readStopped runs a command on a data directory.
func readStopped(o Options, run func(Options, source.Log) error) error {
	data, err := openStopped(o)
	if err != nil {
		return o.withSalvage(err)
	}
	if flipped := datadir.FindFlippedBit(o.Dir); flipped != nil {
		quote.Fprintf(o.Err, "warning: %v\n", flipped)
	}
	err = run(o, data)
	if closing := data.Close(); err == nil && closing != nil {
		return fmt.Errorf("close the copy: %w", closing)
	}
	return o.withSalvage(err)
}

// readRunning runs a command on a running node.
func readRunning(ctx context.Context, o Options, run func(Options, source.Log) error) error {
	session, err := o.Open()
	if err != nil {
		return o.Report(err, 0)
	}
	defer session.Close()
	log, err := session.Log(ctx)
	if err == nil {
		err = run(o, log)
	}
	if err != nil && exit.Of(err) != exit.Usage {
		err = o.Report(err, 0)
	}
	return err
}

// stopped is the log of a stopped node.
type stopped struct {
	*datadir.Data
	datadir.Log
	group core.GroupID
}
