// Package client (not meant for users) is the group of commands for running clusters.
package client

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/batch"
	"github.com/tidelock-raft/tidelock/cli/call"
	"github.com/tidelock-raft/tidelock/cli/cluster"
	"github.com/tidelock-raft/tidelock/cli/del"
	"github.com/tidelock-raft/tidelock/cli/describe"
	"github.com/tidelock-raft/tidelock/cli/get"
	"github.com/tidelock-raft/tidelock/cli/internal/args"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/contexts"
	"github.com/tidelock-raft/tidelock/cli/internal/export"
	"github.com/tidelock-raft/tidelock/cli/internal/importer"
	"github.com/tidelock-raft/tidelock/cli/internal/keys"
	"github.com/tidelock-raft/tidelock/cli/internal/lock"
	"github.com/tidelock-raft/tidelock/cli/internal/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/outside"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/timers"
	"github.com/tidelock-raft/tidelock/cli/internal/timezones"
	"github.com/tidelock-raft/tidelock/cli/internal/txn"
	"github.com/tidelock-raft/tidelock/cli/log"
	"github.com/tidelock-raft/tidelock/cli/put"
	"github.com/tidelock-raft/tidelock/cli/script"
	"github.com/tidelock-raft/tidelock/cli/status"
	"github.com/tidelock-raft/tidelock/cli/users"
	"github.com/tidelock-raft/tidelock/cli/version"
	"github.com/tidelock-raft/tidelock/cli/watch"
)

// New returns the group. Its name is client, or raft-client if it is a program of its own.
func New(name string, s program.Streams) *cli.Command {
	env := connect.SystemEnv(s)
	advising := env.Advising()
	return &cli.Command{
		Name: name, Usage: "send commands and queries to a cluster",
		Description: "Sends requests to the nodes of a cluster. Flags may come anywhere.\n\n" +
			"  raft-client put x 1\n" +
			"  raft-client get x --endpoints a:8101,b:8102,c:8103\n" +
			"  raft-client " + args.Backup + "   # a backup\n\n" +
			"Exit codes: 0 success, 1 refused by the machine, 2 no answer in time, 3 not the\n" +
			"leader, 4 damaged data, 5 unhealthy, 64 usage error, 65 invalid script. A program gets\n" +
			"an error as a line of JSON on standard output.",
		Subcommands: slices.Concat(
			program.Commands("keys", put.New(env), get.New(env), del.New(env), keys.New(env),
				txn.New(env), lock.New(env)),
			program.Commands("calls", call.New(env), call.NewQuery(env), describe.New(env),
				batch.New(env), watch.New(env), export.New(env), importer.New(env)),
			program.Commands("scripts", script.New(env), timers.New(env), outside.New(env),
				timezones.New(advising)),
			program.Commands("cluster", status.New(advising), cluster.New(env), machine.New(advising),
				log.New(env), contexts.New(env)),
			program.Commands("access", users.New(advising)...),
			program.Commands("other", version.New(s)),
		),
	}
}
