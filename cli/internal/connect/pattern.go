package connect

import (
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// patternCommands lists the commands that take a pattern, for the error of the others.
const patternCommands = "script push, check, rollback, upgrade and eval, query, export, " +
	"machine set, cluster recover, and calls list, retry and resume"

// oneMachineFlags are the flags that name a node, an entry or a source of one machine.
var oneMachineFlags = []string{"target", "at-least", "before", "from", "snapshot"}

// TakingPatterns returns e for a command whose --on-machine may be a pattern. Parse then sets
// Options.Pattern, and the command has to act on it; see package fleet.
func (e Env) TakingPatterns() Env {
	e.takesPatterns = true
	return e
}

// IsPattern reports whether a word is meant as a pattern, and not as the name of a machine.
func IsPattern(word string) bool { return strings.Contains(word, "*") }

// CheckPattern returns an exit.ErrUsage unless a pattern has the syntax of those in grants.
func CheckPattern(pattern string) error {
	if (access.Machines{pattern}).Check() != nil {
		return exit.Usagef("the pattern %.80q must be the beginning of a machine's name and one *, "+
			"such as 'tenant-*'", pattern)
	}
	return nil
}

// QuotingHint returns the end of the error for a word that was refused as a machine, if a shell may
// have made it from a pattern. Otherwise it is empty.
func QuotingHint(word string) string {
	if _, err := os.Lstat(word); err != nil || (access.Machines{word}).Check() == nil {
		return ""
	}
	return "; a file has that name, so if you typed a pattern, put it in quotes, such as 'tenant-*'"
}

// parseMachine sets OnMachine or Pattern from --on-machine.
func (o *Options) parseMachine(c *cli.Context) (err error) {
	pattern := c.String(args.OnMachine)
	if !o.takesPatterns || !IsPattern(pattern) {
		o.OnMachine, err = ParseMachine(c)
		return err
	}
	if !program.Said(c, args.OnMachine) { // a forgotten variable must not widen a later command
		return exit.Usagef("%s must name one machine; give a pattern on the command line, as --%s %s",
			machineVariable, args.OnMachine, quote.Shell(pattern))
	}
	for _, flag := range oneMachineFlags {
		if program.Said(c, flag) || flag == "target" && c.Uint64(flag) != 0 ||
			flag == "at-least" && c.Uint64(flag) != 0 {
			return exit.Usagef("--%s is for one machine, so it cannot be used with a pattern", flag)
		}
	}
	o.Pattern = pattern
	return CheckPattern(pattern)
}
