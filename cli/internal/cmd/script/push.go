package script

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// PushOptions are the options of check and push.
type PushOptions struct {
	connect.Options
	File string
	Plan bool // dry run
	Wait bool // wait until all rows are converted

	Language uint32 // the version in which the script is to run; default the newest

	waitLimit time.Duration // of Wait; zero: none
}

func checkCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "test a new version on the state without installing it", ArgsUsage: "FILE",
		Hidden: true, // the help lists push --plan
		Description: "Pushes a script in an entry that always rolls back. Commands wait while its\n" +
			"function migrate runs. Prints the steps and the memory that migrate used, and the number of\n" +
			"items in each collection before and after.\n\n" +
			"  tidelock script check shop.lua\n" +
			"  tidelock script check shop.lua --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), forceFlag(), fleet.ParallelFlag(), skipChecksFlag(),
			fleet.ExceptFlag()),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o := PushOptions{Options: common, File: c.Args().First(), Plan: true}
			return push(c, o)
		}),
	}
}

func pushCommand(env connect.Env) *cli.Command {
	shared := append(connect.MachineFlags(), connect.PlanFlag(), forceFlag())
	return &cli.Command{
		Name: "push", Usage: "install a new version", ArgsUsage: "FILE [SOURCE]",
		Description: "Replaces the running script, on all nodes at the same index of the log. If\n" +
			"the script is refused or its function migrate fails, nothing changes. Before that, the\n" +
			"functions of convert are tried on all rows, the rows are compared with their declared\n" +
			"types, and new indexes are built, while the current script keeps running. FILE may be\n" +
			"kv or redis: the newest version of that built-in machine.\n\n" +
			"It first prints what it will write, and its warnings. If data is at risk, --strict\n" +
			"refuses; without that flag, a push on a terminal waits 10 s for Ctrl-C.\n\n" +
			"With --plan it pushes the script in an entry that always rolls back, and prints the\n" +
			"steps and memory of migrate, the size of each collection before and after, and the\n" +
			"rows and fields that convert and migrate change.\n\n" +
			"With --replay it pushes nothing. It runs the recent calls again in this process, in the\n" +
			"new script and each on the real state, and exits with 1 if any would end differently.\n" +
			"SOURCE may then be the data directory of a stopped node, or the URL of scheduled backups.\n\n" +
			"With a pattern, it plans on all machines that match, and pushes in growing waves until\n" +
			"one fails, or has more failed calls that are no fail of the script. It skips machines\n" +
			"that run FILE, so it can be repeated.\n\n" +
			"  tidelock script push kv\n" +
			"  tidelock script push shop.lua\n" +
			"  tidelock script push shop.lua --on-machine 'tenant-*' --strict\n" +
			"  tidelock script push shop.lua --replay 1h\n" +
			"  tidelock script push shop.lua --plan",
		Flags: slices.Concat(shared, []cli.Flag{&cli.BoolFlag{
			Name: "wait", Usage: "wait until all rows are converted, and show the progress",
		}, &cli.BoolFlag{
			Name: "strict", Category: "data at risk", DisableDefaultText: true,
			Usage: "refuse to erase values, to hide rows, or to go on after a warning about the data",
		}, &cli.BoolFlag{
			Name: "yes", Category: "data at risk", DisableDefaultText: true,
			Usage: "on a terminal, do not wait for Ctrl-C where --strict would refuse",
		}, replayFlag(), source.FromFlag()}, rolloutFlags()),
		Action: func(c *cli.Context) error {
			if c.IsSet("replay") {
				return replayAction(env, c)
			}
			if c.IsSet("from") {
				return exit.Usagef("--from needs --replay")
			}
			return connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
				o := PushOptions{Options: common, File: c.Args().First(), Plan: c.Bool("plan")}
				o.Wait, o.waitLimit = c.Bool("wait"), o.WaitLimit(c)
				return push(c, o)
			})(c)
		},
	}
}

// push installs the new version through the log or, with Plan, tries it.
func push(c *cli.Context, o PushOptions) error {
	r, err := parseRollout(c, o.Options)
	if err != nil {
		return err
	}
	src, err := scripting.ReadSource(o.File)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	p := &pushing{src: src, isBuiltIn: isBuiltIn(o.File, src), forces: c.Bool("force")}
	p.isStrict, p.pauses = c.Bool("strict"), !c.Bool("yes")
	return p.run(c.Context, o, r)
}

// Push does what script push does, for a script that is already read, as with --yes. It reports
// its errors.
func Push(ctx context.Context, o PushOptions, src scripting.Source) error {
	r := &rollout{
		manner: mannerOf(o.Options), parallel: fleet.DefaultParallel, observe: defaultObserve,
	}
	return (&pushing{src: src}).run(ctx, o, r)
}

// outline is what a script declares. It is zero if only the cluster can load the script.
type outline struct {
	name      string
	version   int64
	functions []string // see addNotRun
	rewrites  []scripting.Rewrite
}

// outlineOf loads a script. It leaves a zone that this program lacks to the cluster, which may have
// newer rules.
func outlineOf(src scripting.Source, language uint32) (outline, error) {
	machine, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if errors.Is(err, zoneinfo.ErrUnknownZone) {
		return outline{}, nil
	}
	if err != nil {
		return outline{}, err
	}
	declared := outline{
		name: machine.Name(), version: int64(machine.Version()), functions: machine.Functions(),
		rewrites: machine.Rewrites(),
	}
	return declared, machine.Close()
}

// functionsOf returns the functions of outlineOf.
func functionsOf(src scripting.Source, language uint32) ([]string, error) {
	declared, err := outlineOf(src, language)
	return declared.functions, err
}

// plan returns the report of a push that changes nothing.
func (c *change) plan(ctx context.Context) (answer, error) {
	try := func() (answer, error) { return c.tryPush(ctx, c.src, c.language) }
	return c.run(ctx, !c.keepsBuilds, try)
}

// push installs the new version, unless gate returns an error. Only builds of indexes precede that.
func (c *change) push(ctx context.Context, gate func() error) (answer, error) {
	push := func() (answer, error) {
		if err := gate(); err != nil {
			return nil, err
		}
		data, err := scripting.EncodePushIn(c.src, c.from, c.language)
		return c.command(ctx, data, err)
	}
	return c.run(ctx, false, push)
}

// replaced returns the hash of the script that a push replaces. A user who may push, but not read
// the script, learns it from a trial.
func (s session) replaced(
	ctx context.Context, src scripting.Source, language uint32,
) (hash [sha256.Size]byte, err error) {
	data, err := scripting.EncodeScript()
	running, err := s.query(ctx, data, err)
	field := "hash"
	if core.IsDenied(err) {
		running, err = s.tryPush(ctx, src, language)
		field = "replaces"
	}
	if err != nil {
		return hash, err
	}
	return running.hash(field)
}

// tryPush returns the report of a plan of a push.
func (s session) tryPush(
	ctx context.Context, src scripting.Source, language uint32,
) (answer, error) {
	data, err := scripting.EncodePlan(src, language)
	return s.try(ctx, data, err)
}

// try returns the report of a plan. If err is not nil, it returns err.
func (s session) try(ctx context.Context, plan []byte, err error) (answer, error) {
	report, err := s.command(ctx, plan, err)
	if err != nil {
		return nil, &refusal{err}
	}
	return report, nil
}

// printReport prints the result of a trial.
func printReport(o connect.Options, a answer) error {
	if o.JSON {
		return connect.PrintJSON(o.Out, a)
	}
	if _, err := quote.Fprintf(o.Out, "OK %v from=%v version=%v hash=%v steps=%v memory=%v\n",
		a["name"], a["from"], a["version"], a["hash"], a["steps"], a["memory"]); err != nil {
		return err
	}
	for _, verb := range []string{"removed", "added"} {
		routes, _ := a["routes_"+verb].([]any)
		for _, route := range routes {
			quote.Fprintf(o.Out, "route %s: %v\n", verb, route)
		}
	}
	if outcome, ok := a["invariant"]; ok {
		quote.Fprintf(o.Out, "invariant %v\n", outcome)
	}
	before, after, hidden := a.counts("before"), a.counts("after"), a.counts("hidden")
	names := maps.Clone(before)
	maps.Copy(names, after)
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "COLLECTION\tBEFORE\tAFTER")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		quote.Fprintf(table, "%s\t%s\t%s\n", name, count(before, name), countAfter(after, hidden, name))
	}
	err := table.Flush()
	printWrites(o.Out, a.planned())
	return err
}

// counts returns the number of items of each collection.
func (a answer) counts(field string) map[string]any {
	counts, _ := a[field].(map[string]any) // an empty table is an array
	if counts == nil {
		counts = map[string]any{}
	}
	return counts
}

func count(counts map[string]any, name string) string {
	if n, ok := counts[name]; ok {
		return fmt.Sprint(n)
	}
	return "-"
}

// countAfter formats what a collection has after the change.
func countAfter(after, hidden map[string]any, name string) string {
	if n, ok := hidden[name]; ok {
		return fmt.Sprintf("%v, kept out of reach", n)
	}
	return count(after, name)
}
