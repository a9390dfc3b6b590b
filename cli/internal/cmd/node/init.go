package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// initTimeout is the default time limit of init.
const initTimeout = time.Minute

// initCommand returns the command that forms a cluster of the nodes that wait.
func (o Options) initCommand() *cli.Command {
	return &cli.Command{
		Name: "init", Usage: "form a new cluster of the nodes that wait without data",
		Description: "Run it once, on any one host, with the configuration of the node there. It\n" +
			"refuses unless every address answers, no node has data, and the --backup URL has\n" +
			"no backups. With --discover, at least three nodes must wait. It returns when the\n" +
			"cluster serves clients.\n\n" +
			"If other hosts reach the nodes, it adds the user admin, saves a token of that user,\n" +
			"and turns access control on. It does not with --insecure or --api.tls.mode mutual\n" +
			"on the nodes.\n\n" +
			"Never run it from a start script: nodes whose volumes are not mounted look like new\n" +
			"ones. To begin with a backup, run tidelock restore in its place.\n\n" +
			"  tidelock node init --config tidelock.ini\n" +
			"  tidelock node init --config config.ini --id 1\n" +
			"  tidelock node init --discover 127.0.0.1,127.0.0.2,127.0.0.3",
		Flags: append(Flags(), program.OutputFlag(), &cli.DurationFlag{
			Name: "timeout", Value: initTimeout, Usage: "`TIME` to wait for the cluster to form",
		}, tokenFlag()),
		Action: o.init,
	}
}

func (o Options) init(c *cli.Context) error {
	if c.NArg() > 0 {
		return exit.Usagef("init: unexpected argument %q; name the nodes with --discover",
			c.Args().First())
	}
	timeout := c.Duration("timeout")
	if timeout <= 0 {
		return exit.Usagef("--timeout must be positive, got %v", timeout)
	}
	isJSON, err := program.WantsJSON(c)
	if err != nil {
		return err
	}
	config, err := o.Config(c)
	if err == nil {
		config.Backup, err = Backup(c)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, timeout)
	defer cancel()
	admin := newAdminLogin(c, o.Streams, isJSON)
	config.Discovery.SaveToken = admin.save
	members, err := server.Init(ctx, config)
	if errors.Is(err, server.ErrClusterExists) || errors.Is(err, server.ErrNotFormed) {
		admin.discard()
	} else if err != nil {
		admin.keep()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return exit.WithCode(err, exit.Unavailable)
	}
	if err != nil {
		return ExitError(err)
	}
	if isJSON {
		return json.NewEncoder(o.Out).Encode(struct {
			Members []core.DiscoveredNode `json:"members"`
			savedToken
		}{members, admin.saved})
	}
	out := admin.reportTo()
	_, err = quote.Fprintf(out, "OK cluster=%s nodes=%d\n", members[0].Cluster, len(members))
	for _, m := range members {
		if err == nil {
			_, err = quote.Fprintf(out, "node %d serves clients at %s\n", m.Node, m.API)
		}
	}
	return cmp.Or(err, admin.report())
}
