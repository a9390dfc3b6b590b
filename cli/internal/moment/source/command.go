package source

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// OfCommand reads the shared flags of a command with one argument of its own, and returns its
// source: that of --from, the one that a second argument at a position names, or else its cluster.
func OfCommand(env connect.Env, c *cli.Context, position int) (connect.Options, Source, error) {
	parse, path := connect.Parse, ""
	if c.NArg() == 2 {
		parse, path = connect.ParseLocal, c.Args().Get(position)
	}
	o, err := parse(env, c, 1, 2)
	if err != nil {
		return o, Source{}, err
	}
	if path != "" && program.Said(c, "target") {
		return o, Source{}, exit.Usagef("--target is for running nodes, not for %s", path)
	}
	s, err := Of(c, env, path, &o)
	return o, s, err
}

// OfCluster returns a running cluster as a source.
func OfCluster(o connect.Options) Source { return Source{cluster: &o} }

// Suffix returns what names the source in a hint for another command, after a space. It is empty
// for the cluster of the command.
func (s Source) Suffix() string {
	if s.path == "" && s.from == "" {
		return ""
	}
	return " " + s.words()
}
