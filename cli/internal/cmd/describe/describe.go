// Package describe is the command that lists the commands and queries of the running machine.
package describe

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "describe", Usage: "list the commands and queries of the machine", ArgsUsage: "[NAME]",
		Description: "Lists the commands and queries of the running script, with their parameters\n" +
			"and comments. With a name, it prints the full documentation of that function.\n\n" +
			"  tidelock describe\n" +
			"  tidelock describe transfer   # the same as call transfer --help",
		Flags: connect.MachineFlags(),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, o connect.Options) error {
			return Run(c.Context, o, c.Args().First())
		}),
	}
}

// Run describes the functions of a name, or the machine if name is empty. It reports its errors.
func Run(ctx context.Context, o connect.Options, name string) error {
	d, err := Fetch(ctx, o)
	if err == nil && name != "" {
		d.Functions, err = Named(d, name)
		d.Routes = nil
	}
	switch {
	case err != nil:
		return o.Report(err, 0)
	case o.JSON:
		return connect.PrintJSON(o.Out, api.DescriptionOf(d))
	case name != "":
		return PrintFunctions(o.Out, d.Functions)
	}
	return PrintMachine(o.Out, d)
}

// Named returns the command and the query of a name. The error suggests another name.
func Named(d core.Description, name string, otherNames ...string) (list []core.Function, _ error) {
	names := slices.Clone(otherNames)
	for _, f := range d.Functions {
		names = append(names, f.Name)
		if f.Name == name {
			list = append(list, f)
		}
	}
	if len(list) > 0 || len(names) == 0 {
		return list, nil
	}
	name = fmt.Sprintf("%.64s", name)
	return nil, exit.Usagef("%s has no command or query %q; the nearest name is %s", d.Name, name,
		args.Nearest(name, names))
}

// Fetch asks a cluster for the description of its machine.
func Fetch(ctx context.Context, o connect.Options) (d core.Description, err error) {
	s, err := o.Open()
	if err != nil {
		return d, err
	}
	defer s.Close()
	answer, reply, err := s.Ask(ctx, core.RequestQuery, api.DescribeQuery())
	if err != nil {
		return d, err
	}
	text, _ := answer.(string)
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		return d, fmt.Errorf("decode the description from %s: %w", reply.Endpoint, err)
	}
	return d, nil
}
