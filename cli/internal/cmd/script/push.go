package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// PushOptions are the options of Push.
type PushOptions struct {
	connect.Options
	Language uint32 // the version in which the script is to run; default the newest
}

func checkCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "test a new version on the state without installing it", ArgsUsage: "FILE",
		Hidden: true, // the help lists push --plan
		Description: "Is the same as script push --plan.\n\n" +
			"  tidelock script check shop.lua\n" +
			"  tidelock script check shop.lua --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), forceFlag(), fleet.ParallelFlag(), skipChecksFlag(),
			fleet.ExceptFlag()),
		Action: connect.Action(env, 1, 1, push),
	}
}

func pushCommand(env connect.Env) *cli.Command {
	shared := append(connect.MachineFlags(), connect.PlanFlag(), forceFlag())
	return &cli.Command{
		Name: "push", Usage: "install a new version", ArgsUsage: "FILE [SOURCE]",
		Description: "Replaces the running script, on all nodes at the same index of the log, and\n" +
			"applies the migrations that the machine has not had. If the script is refused, or a\n" +
			"migration fails or loses a value that it does not discard, nothing changes. Before that,\n" +
			"the conversions are tried on all rows, the rows are compared with their declared types,\n" +
			"and new indexes are built, while the current script keeps running. New migrations and\n" +
			"indexes wait until an earlier conversion has ended. FILE may be kv or redis: the newest\n" +
			"version of that built-in machine.\n\n" +
			"It first prints its warnings, the migrations, what they will write, and whether the push\n" +
			"cannot be rolled back. With --plan it stops there, and also prints the steps and memory\n" +
			"of the migrations, and the size of each collection before and after.\n\n" +
			"With --replay it pushes nothing. It runs the recent calls again in this process, in the\n" +
			"new script and each on the real state, and exits with 1 if any would end differently.\n" +
			"SOURCE may then be the data directory of a stopped node, or the URL of scheduled backups.\n\n" +
			"With a pattern, it plans on all machines that match, and pushes in growing waves until\n" +
			"a machine refuses, or more of its calls fail than before. Calls that the script ends with\n" +
			"fail do not count. It skips machines that run FILE, so it can be repeated.\n\n" +
			"  tidelock script push kv\n" +
			"  tidelock script push shop.lua\n" +
			"  tidelock script push shop.lua --on-machine 'tenant-*' --strict\n" +
			"  tidelock script push shop.lua --replay 1h\n" +
			"  tidelock script push shop.lua --plan",
		Flags: slices.Concat(shared, []cli.Flag{&cli.BoolFlag{
			Name: "wait", Usage: "wait until all rows are converted, and show the progress",
		}, &cli.BoolFlag{
			Name: "strict", Category: "checks", DisableDefaultText: true,
			Usage: "refuse a script for which tidelock check has a warning",
		}, &cli.StringFlag{
			Name: "assume", Category: "checks",
			Usage: "state that the data has had the migrations of FILE up to `NAME`; prevents rollback",
		}, replayFlag(), source.FromFlag()}, rolloutFlags()),
		Action: func(c *cli.Context) error {
			if c.IsSet("replay") {
				return replayAction(env, c)
			}
			if c.IsSet("from") {
				return exit.Usagef("--from needs --replay")
			}
			return connect.Action(env, 1, 1, push)(c)
		},
	}
}

// push installs the new version through the log, or only plans that.
func push(c *cli.Context, o connect.Options) error {
	r, err := parseRollout(c, o)
	if err != nil {
		return err
	}
	file, p := c.Args().First(), &pushing{forces: c.Bool("force"), assume: c.String("assume")}
	switch {
	case c.IsSet("assume") && p.assume == "":
		return exit.Usagef("--assume needs the name of a migration")
	case p.assume != "" && o.Pattern != "":
		return exit.Usagef("--assume is about the data of one machine, so it takes no pattern")
	}
	if p.src, err = scripting.ReadSource(file); err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	p.isBuiltIn, r.command = isBuiltIn(file, p.src), "tidelock script push "+quote.Path(file)
	r.isPlan = r.isPlan || c.Command.Name == "check"
	p.isStrict, r.waits = c.Bool("strict"), c.Bool("wait")
	return p.run(c.Context, o, r)
}

// Push does what script push does, for a script that is already read. It reports its errors.
func Push(ctx context.Context, o PushOptions, src scripting.Source) error {
	r := &rollout{parallel: fleet.DefaultParallel, observe: defaultObserve}
	return (&pushing{src: src, language: o.Language}).run(ctx, o.Options, r)
}

// pushing is the operation of a push. Everything that depends only on the source is computed once.
type pushing struct {
	src       scripting.Source
	language  uint32 // see PushOptions.Language
	assume    string
	isBuiltIn bool
	isStrict  bool
	forces    bool

	// Set by run:
	hash         string
	declared     deploy.Running // zero if only the cluster can load the script
	warnings     string         // of tidelock check
	isRepeatable bool           // a machine that runs src needs no change
}

// run pushes the source to the machines of o.
func (p *pushing) run(ctx context.Context, o connect.Options, r *rollout) error {
	if p.language == 0 {
		p.language = o.ScriptLanguage(ctx)
	}
	p.src = scripting.BuiltInFor(p.src, p.language)
	p.hash, p.isRepeatable = hashOf(p.src), o.Pattern != "" || p.isBuiltIn && !p.forces
	return r.run(ctx, o, func() (_ operation, err error) {
		if p.assume != "" && p.language < ledgerLanguage {
			return nil, needsLedger("a push takes no --assume")
		}
		if p.declared, err = describe(p.src, p.language); err != nil {
			if newest, _ := describe(p.src, ledgerLanguage); newest.Migrations != nil {
				return nil, needsLedger("a script cannot have migrations")
			}
			// The machine refuses a script from before migrations, with the list that fits its version.
			if _, old := describe(p.src, min(p.language, ledgerLanguage-1)); old != nil {
				return nil, exit.Mark(err, exit.ErrRefused)
			}
		}
		if err := scriptfile.Vet(p.src, p.language); err != nil {
			return nil, err
		}
		p.warnings = warningsOf(p.src, p.language)
		printLines(o.Err, p.warnings)
		if first, _, _ := strings.Cut(p.warnings, "\n"); p.isStrict && first != "" {
			return nil, withExitCode(refuse("--strict refuses a script with a warning: %s",
				strings.TrimPrefix(first, "warning: ")))
		}
		return p, nil
	})
}

// describe loads a script. It leaves a zone that this program lacks to the cluster, which may have
// newer rules.
func describe(src scripting.Source, language uint32) (declared deploy.Running, _ error) {
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if errors.Is(err, zoneinfo.ErrUnknownZone) {
		return declared, nil
	} else if err != nil {
		return declared, err
	}
	defer m.Close()
	request, _ := scripting.EncodeScript() // it has no arguments
	err = scripting.DecodeAnswer(m.Query(request).Value, &declared)
	return declared, err
}

func (p *pushing) isDone(s deploy.Kept) bool { return s.Hash == p.hash && p.isRepeatable }

func (p *pushing) nothingToDo(deploy.Kept) string {
	if p.isBuiltIn && p.language < ledgerLanguage {
		return "a later version needs tidelock cluster upgrade"
	}
	return "the newest version is already running"
}

func (p *pushing) undo(s deploy.Kept) (flag string, value int) { return "--to", s.Version }

func (p *pushing) choose(ctx context.Context, c *change, running *deploy.Running) error {
	c.next.Source, c.next.Language, c.next.Assume = p.src, p.language, p.assume
	c.sourceWarnings, c.needsPlan = p.warnings, p.declared.Name == "" || p.declared.Migrations != nil
	if p.forces {
		return nil
	} else if p.isBuiltIn {
		if err := c.checkSuccession(ctx, running); err != nil {
			return err
		}
	}
	return p.checkReplacement(ctx, c, running)
}

// checkReplacement refuses a script of another name or an earlier version where that is likely a
// mistake. The cluster allows both on a machine that has stored no row, such as a template.
func (p *pushing) checkReplacement(ctx context.Context, c *change, running *deploy.Running) error {
	hasName := running != nil && running.Name == p.declared.Name
	if hasName && p.declared.Version >= running.Version {
		return nil
	}
	what := "the machine"
	if c.rollout.fleet == nil {
		d, err := c.rollout.directory()
		switch {
		case err != nil && running == nil: // nothing suggests another name
			return nil
		case core.IsDenied(err):
			c.note("this user may not list the machines, so the push cannot tell whether it gives a " +
				"template a script of another name or an earlier version")
			return nil
		case err != nil:
			return err
		case !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
			return g.Like == cmp.Or(c.machine.Name, core.DefaultMachine) && g.State != directory.Dropped
		}):
			return nil
		case running == nil:
			c.note("this user may not read the script of the template, so the push cannot compare " +
				"the names of the scripts")
			return nil
		}
		what = "other machines are created like this one, which"
	}
	report, err := c.askPlan(ctx) // the cluster's refusal comes first
	if err != nil && p.declared.Name != "" {
		return c.refused(ctx, err)
	}
	runs := running.Name + ", not " + report.Name
	if hasName {
		runs = fmt.Sprintf("version %d, which is newer than %d", running.Version, p.declared.Version)
	} else if err != nil || report.Name == running.Name { // only the cluster can load the script
		return nil
	}
	return refuse("%s runs %s; as it has stored no row, --force replaces that script", what, runs)
}
