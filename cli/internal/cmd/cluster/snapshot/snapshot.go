// Package snapshot is the group of commands that save the state of a cluster to a file, and inspect
// such a file. The command tidelock restore starts a new cluster from it.
package snapshot

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

// New returns the group.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "snapshot", Usage: "save a backup of a cluster to a file, and inspect it",
		Description: "Saves the state of a running cluster to a file, and inspects such a file. The\n" +
			"command tidelock restore starts a new cluster from it.\n\n" +
			"  tidelock cluster snapshot save monday.tar\n" +
			"  tidelock cluster snapshot inspect monday.tar",
		Subcommands: []*cli.Command{newSave(env), newInspect(env)},
	}
}
