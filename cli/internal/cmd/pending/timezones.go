package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxShown is the number of zones that a line of text names.
const maxShown = 8

// NewTimezones returns the group of commands timezones, which show and replace the zone rules of
// machines: show, update.
func NewTimezones(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "timezones", Usage: "show and update the rules of time zones",
		Description: "Each machine has a release of the IANA Time Zone Database, by which its\n" +
			"schedules and version 2 of the library time compute local times.\n\n" +
			"  tidelock timezones show\n" +
			"  tidelock timezones update --all",
		Subcommands: []*cli.Command{showCommand(env), updateCommand(env)},
	}
}

func allFlag() cli.Flag {
	return &cli.BoolFlag{Name: "all", Usage: "for each machine of the cluster"}
}

func showCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "print the release of the zone rules in force",
		Description: "Prints the release, the index of the entry that installed it, and the number\n" +
			"of zones. The index is 0 for the rules that a machine begins with.\n\n" +
			"  tidelock timezones show\n" +
			"  tidelock timezones show --all",
		Flags: append(connect.MachineFlags(), allFlag()),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			data, _ := scripting.EncodeCall(reserved.TimeZones) // it has no arguments
			return request{core.RequestQuery, data, printRelease}.send(c, o)
		}),
	}
}

func updateCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "update", Usage: "install newer zone rules", ArgsUsage: "[PATH]",
		Description: "Installs the rules on all replicas at the same index of the log, and moves the\n" +
			"next run of each schedule to its local time. PATH is a directory or a zip file with\n" +
			"compiled zones. The default is $ZONEINFO, $TZDIR or /usr/share/zoneinfo on this host.\n" +
			"A zone that PATH lacks keeps its rules.\n\n" +
			"  tidelock timezones update --all\n" +
			"  tidelock timezones update zoneinfo.zip --release 2027a",
		Flags: append(connect.MachineFlags(), allFlag(), &cli.StringFlag{
			Name: "release", Usage: "`NAME` of the release, if PATH has no tzdata.zi, +VERSION or version",
		}, &cli.BoolFlag{
			Name: "allow-older", Usage: "also install a release before the one in force",
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, o connect.Options) error {
			data, err := encodeUpdate(c.Args().First(), c.String("release"), c.Bool("allow-older"))
			if err != nil {
				return exit.Mark(err, exit.ErrUsage)
			}
			return request{core.RequestCommand, data, printUpdate}.send(c, o)
		}),
	}
}

// encodeUpdate makes the command for the rules at a path, or for those of the host.
func encodeUpdate(path, release string, allowsOlder bool) ([]byte, error) {
	open := zoneinfo.Host
	if path != "" {
		open = func() (*zoneinfo.Source, error) { return zoneinfo.Open(path) }
	}
	s, err := open()
	switch {
	case err != nil:
		return nil, err
	case s.Release == "" && release == "":
		return nil, fmt.Errorf("%s does not name its release; add --release NAME", s.Path)
	case s.Release != "" && release != "" && s.Release != release:
		return nil, fmt.Errorf("%s has the release %s, not %s", s.Path, s.Release, release)
	}
	s.Release = cmp.Or(s.Release, release)
	return s.EncodeUpdate(allowsOlder)
}

// answer is the answer to reserved.TimeZones, with the name of the machine.
type answer struct {
	Changed  []string   `json:"changed,omitzero"` // of an update
	Frozen   string     `json:"frozen,omitzero"`
	Index    core.Index `json:"index"`
	Kept     []string   `json:"kept,omitzero"` // of an update
	Machine  string     `json:"machine"`
	Previous string     `json:"previous,omitzero"` // of an update
	Release  string     `json:"release"`
	Zones    int        `json:"zones,omitzero"` // of the query
}

// request is a call of reserved.TimeZones, and the function that prints its answer as text.
type request struct {
	kind  core.RequestKind
	data  []byte
	print func(connect.Options, answer) error
}

// send sends the request to one machine or, with --all, to each. It goes on after an error, and
// returns the first. A machine that is created meanwhile may have copied the earlier rules of its
// template, so an update lists the machines again at its end.
func (r request) send(c *cli.Context, o connect.Options) (first error) {
	if !c.Bool("all") {
		return r.sendTo(c.Context, o, false)
	}
	if program.Said(c, args.OnMachine) {
		return exit.Usagef("give either --all or --%s", args.OnMachine)
	}
	names, err := namedMachines(c.Context, o)
	if err != nil {
		return o.Report(err, 0)
	}
	first = r.sendTo(c.Context, o.OfCluster(), true)
	first = cmp.Or(first, r.sendToEach(c.Context, o, names))
	if r.kind != core.RequestCommand {
		return first
	}
	later, err := namedMachines(c.Context, o)
	if err != nil {
		return cmp.Or(first, o.Report(err, 0))
	}
	later = slices.DeleteFunc(later, func(name string) bool { return slices.Contains(names, name) })
	return cmp.Or(first, r.sendToEach(c.Context, o, later))
}

// sendToEach sends the request to named machines, and returns the first error.
func (r request) sendToEach(ctx context.Context, o connect.Options, names []string) (first error) {
	for _, name := range names {
		first = cmp.Or(first, r.sendTo(ctx, o.OfMachine(name), true))
	}
	return first
}

// namedMachines returns the machines besides the default one, in ascending order.
func namedMachines(ctx context.Context, o connect.Options) (names []string, _ error) {
	err := o.WithDirectory(func(c *client.Client) error {
		d, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		for _, g := range d.Groups {
			if g.State != directory.Dropped {
				names = append(names, g.Name)
			}
		}
		return nil
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// sendTo sends the request to the machine of o, and prints the outcome. If that is one of all, it
// need not have zone rules.
func (r request) sendTo(ctx context.Context, o connect.Options, isOneOfAll bool) error {
	machine := cmp.Or(o.OnMachine, core.DefaultMachine)
	return o.With(func(s *connect.Session) error {
		a, reply, err := connect.AskFor[answer](ctx, s, r.kind, r.data)
		f, _ := errors.AsType[*core.Failure](err)
		switch {
		case f != nil && (f.Code == scripting.UnknownCommand || f.Code == scripting.UnknownQuery):
			why := "machine " + machine + " has no zone rules: they need a script in version 9 of the " +
				"language; see tidelock script upgrade" + connect.MachineSuffix(o)
			if !isOneOfAll {
				return &core.Failure{Code: scripting.Refused, Message: why}
			}
			_, err = quote.Fprintf(o.Err, "warning: %s\n", why)
			return err
		case f != nil && isOneOfAll:
			return &core.Failure{Code: f.Code, Message: "machine " + machine + ": " + f.Message}
		case err != nil && isOneOfAll:
			return fmt.Errorf("machine %s: %w", machine, err)
		case err != nil:
			return err
		}
		a.Machine = machine
		if r.kind == core.RequestCommand {
			a.Index = reply.Index
		}
		if o.JSON {
			return connect.PrintJSON(o.Out, a)
		}
		return r.print(o, a)
	})
}

// warnIfFrozen warns if the script of a machine does not follow its zone rules.
func warnIfFrozen(o connect.Options, a answer) {
	if a.Frozen != "" {
		quote.Fprintf(o.Err, "warning: the script of machine %v has the rules of %v instead, until it "+
			"runs in version 9 of the language and without version 1 of the library time\n",
			a.Machine, a.Frozen)
	}
}

func printRelease(o connect.Options, a answer) error {
	warnIfFrozen(o, a)
	_, err := quote.Fprintf(o.Out, "machine=%v release=%v index=%v zones=%v\n", a.Machine,
		a.Release, a.Index, a.Zones)
	return err
}

func printUpdate(o connect.Options, a answer) error {
	warnIfFrozen(o, a)
	if len(a.Kept) > 0 {
		quote.Fprintf(o.Err, "warning: machine %v keeps its rules for the zones that %v lacks: %s\n",
			a.Machine, a.Release, listZones(a.Kept))
	}
	_, err := quote.Fprintf(o.Out, "OK machine=%v release=%v previous=%v index=%v changed=%d\n",
		a.Machine, a.Release, a.Previous, a.Index, len(a.Changed))
	if len(a.Changed) > 0 {
		_, err = quote.Fprintf(o.Out, "changed: %s\n", listZones(a.Changed))
	}
	return err
}

// listZones returns the first names of some zones.
func listZones(zones []string) string {
	text := strings.Join(zones[:min(len(zones), maxShown)], ", ")
	if len(zones) > maxShown {
		text += fmt.Sprintf(" and %d more; --output json lists all", len(zones)-maxShown)
	}
	return text
}
