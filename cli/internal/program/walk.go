package program

import (
	"slices"

	"github.com/urfave/cli/v2"
)

// Named is a command with the words that call it.
type Named struct {
	*cli.Command
	Path []string // the program first
	// IsHidden says that the help does not list the command, or a command above it.
	IsHidden bool
}

// Walk lists programs and all their commands, each before those below it.
func Walk(programs ...*cli.Command) []Named { return walk(Named{}, programs) }

func walk(parent Named, commands []*cli.Command) (list []Named) {
	for _, c := range commands {
		n := Named{c, append(slices.Clip(parent.Path), c.Name), parent.IsHidden || c.Hidden}
		list = append(append(list, n), walk(n, c.Subcommands)...)
	}
	return list
}
