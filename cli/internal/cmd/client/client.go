// Package client lists the commands that send requests to a running cluster. They are commands of
// tidelock, and all that the link raft-client has.
package client

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/about"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/credentials"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/importer"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/lock"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
)

// New returns the group. Its name is client, or raft-client if it is a program of its own.
func New(name string, s program.Streams) *cli.Command {
	env := connect.SystemEnv(s)
	return &cli.Command{
		Name: name, Usage: "send commands and queries to a cluster",
		Description: "Sends requests to the nodes of a cluster. Flags may come anywhere.\n\n" +
			"  tidelock put x 1\n" +
			"  tidelock get x --endpoints a:8101,b:8102,c:8103\n" +
			"  tidelock " + args.Backup + "   # a backup\n\n" +
			"Exit codes: 0 success, 1 refused by the machine, 2 no answer in time, 3 not the\n" +
			"leader, 4 damaged data, 5 unhealthy, 64 usage error, 65 invalid script. A program gets\n" +
			"an error as a line of JSON on standard output.",
		Subcommands: slices.Concat(
			program.Commands("keys", kv.NewPut(env), kv.NewGet(env), kv.NewDel(env), kv.NewKeys(env),
				kv.NewTxn(env), lock.New(env)),
			program.Commands("calls", call.New(env), call.NewQuery(env), describe.New(env),
				call.NewBatch(env), call.NewWatch(env), call.NewExport(env), importer.New(env)),
			program.Commands("scripts", script.New(env), pending.NewTimers(env), pending.NewCalls(env),
				pending.NewTimezones(env)),
			program.Commands("cluster", inspect.NewNodeStatus(env), cluster.New(env), machine.New(env),
				log.New(env), credentials.NewContext(env)),
			program.Commands("access", credentials.NewUsers(env)...),
			program.Commands("other", about.NewVersion(s)),
		),
	}
}
