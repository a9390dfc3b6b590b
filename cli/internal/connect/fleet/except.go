package fleet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// ExceptFlag is the flag that Except reads.
func ExceptFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  "except",
		Usage: "with a pattern, leave out these machines: `NAMES` or patterns, with commas",
	}
}

// Except returns the names and patterns of ExceptFlag. The error is exit.ErrUsage.
func Except(c *cli.Context, o connect.Options) (except []string, err error) {
	for _, list := range c.StringSlice("except") {
		except = append(except, strings.Split(list, ",")...)
	}
	if err := access.Machines(except).Check(); err != nil {
		return nil, exit.Usagef("--except: %w", err)
	}
	return except, NeedsPattern(c, o, "except")
}

// ExceptSuffix returns ExceptFlag for an advised command, after a space. It is empty without names.
func ExceptSuffix(except []string) string {
	if len(except) == 0 {
		return ""
	}
	return " --except " + quote.Shell(strings.Join(except, ","))
}

// LeaveOut takes the machines with some names or patterns out of the fleet, before any Run. It
// refuses one that matches no machine, since a misspelt name would leave its machine in.
func (f *Fleet) LeaveOut(except []string) error {
	for _, pattern := range except {
		if !slices.ContainsFunc(f.Machines, func(m *Machine) bool {
			return access.Machines{pattern}.Has(m.Name)
		}) {
			return &core.Failure{Code: "no_machine", Message: fmt.Sprintf("--except %s is none of the "+
				"machines that match %s", quote.Shell(pattern), quote.Shell(f.Options.Pattern))}
		}
	}
	f.except = except
	var names []string
	for _, m := range f.Machines {
		if !f.Matches(m.Name) {
			names = append(names, m.Name)
		}
	}
	if len(names) == len(f.Machines) {
		return &core.Failure{Code: "no_machine", Message: "--except leaves out every machine"}
	}
	if len(names) > 0 {
		fmt.Fprintf(f.Options.Err, "note: --except leaves out %s\n", Some(names))
	}
	f.Machines = slices.DeleteFunc(f.Machines, func(m *Machine) bool { return !f.Matches(m.Name) })
	return nil
}
