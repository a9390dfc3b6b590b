// Package client lists the commands that send requests to a running cluster. They are commands of
// tidelock, and all that the link raft-client has.
package client

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/batch"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/calls"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/contexts"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/export"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/importer"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/del"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/get"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keys"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/lock"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/put"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/txn"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/status"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/timers"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/timezones"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/users"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/version"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/watch"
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
			program.Commands("keys", put.New(env), get.New(env), del.New(env), keys.New(env),
				txn.New(env), lock.New(env)),
			program.Commands("calls", call.New(env), call.NewQuery(env), describe.New(env),
				batch.New(env), watch.New(env), export.New(env), importer.New(env)),
			program.Commands("scripts", script.New(env), timers.New(env), calls.New(env),
				timezones.New(env)),
			program.Commands("cluster", status.New(env), cluster.New(env), machine.New(env),
				log.New(env), contexts.New(env)),
			program.Commands("access", users.New(env)...),
			program.Commands("other", version.New(s)),
		),
	}
}
