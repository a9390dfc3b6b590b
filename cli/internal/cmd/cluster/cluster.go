// Package cluster is the group of commands that administer a cluster. They are in the folders below
// it.
package cluster

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/change"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/recover"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/snapshot"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/why"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// New returns the group.
func New(env connect.Env) *cli.Command {
	snapshots := snapshot.New(env) // may write a backup to standard output
	return &cli.Command{
		Name: "cluster", Usage: "administer a cluster",
		Description: "Administers a cluster.\n\n" +
			"  tidelock cluster status\n" +
			"  tidelock cluster why\n" +
			"  tidelock cluster members\n" +
			"  tidelock cluster add 4 10.0.0.4:9004\n" +
			"  tidelock cluster transfer 2\n" +
			"  tidelock cluster remove 1 --plan\n" +
			"  tidelock cluster resync 3\n" +
			"  tidelock cluster snapshot save monday.tar   # a backup",
		Subcommands: slices.Concat(
			program.Commands("inspect", inspect.NewStatus(env), inspect.NewHealth(env), why.New(env),
				inspect.NewMembers(env)),
			program.Commands("change the members", change.New(env)...),
			program.Commands("move leaders and replicas",
				append(change.NewMoves(env), change.NewTransfer(env))...),
			program.Commands("back up and upgrade", snapshots, change.NewUpgrade(env)),
			program.Commands("repair", change.NewResync(env), recover.New(env), change.NewAdmit(env)),
		),
	}
}
