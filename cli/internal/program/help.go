package program

import (
	"flag"
	"fmt"

	"github.com/urfave/cli/v2"
)

// helpFlag is the library's flag --help, which all commands of a process share. Its Apply writes
// to the flag, so commands that run at the same time each apply a copy.
type helpFlag struct{ *cli.BoolFlag }

// Apply implements cli.Flag.
func (f helpFlag) Apply(set *flag.FlagSet) error { return new(*f.BoolFlag).Apply(set) }

func init() { registerHelp() }

func registerHelp() {
	cli.HelpFlag = helpFlag{cli.HelpFlag.(*cli.BoolFlag)}
	cli.HelpPrinter = printHelp
}

// WithArgumentHelp makes the action of a command run if it has both arguments and --help. The
// action must call WantsHelp first.
func WithArgumentHelp(c *cli.Command) *cli.Command {
	c.CustomHelpTemplate = argumentHelpTemplate()
	// If this is nil, the library looks for the argument among the commands of the whole program.
	c.Subcommands = []*cli.Command{}
	return c
}

// WantsHelp reports whether the command line has --help or -h.
func WantsHelp(c *cli.Context) bool { return c.Bool("help") || c.Bool("h") }

// argumentHelpTemplate is the usual template with a mark, for which a command has no other field.
func argumentHelpTemplate() string { return "{{/* argument help */}}" + cli.CommandHelpTemplate }

// argumentHelp handles --help with an argument that is not a subcommand.
func argumentHelp(c *cli.Context, topic string) error {
	if c.Command.CustomHelpTemplate != argumentHelpTemplate() || !WantsHelp(c) {
		return fmt.Errorf("no help topic for '%s'", topic)
	}
	return c.Command.Action(c)
}
