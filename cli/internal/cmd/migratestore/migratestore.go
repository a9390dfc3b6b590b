// Package migratestore is the command that copies the data of a stopped node to another store.
package migratestore

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	From, To datadir.Place
	Check    bool
	JSON     bool
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "migrate-store", Usage: "move a stopped node's data to another directory or store",
		Description: "To change only the store, restart the node with another --store instead.\n\n" +
			"Copies terms, votes and logs, reads them back, and leaves the source as it is. DIR is\n" +
			"the data directory of the node; if the two differ, the snapshots are copied, too, and\n" +
			"no node starts on the source any more. To go back before the node has run, swap --from\n" +
			"and --to. Both stores take their options as in a node. Take one node at a time, and\n" +
			"wait for tidelock ready --safe before each stop. Only with fewer than three voters or\n" +
			"a machine with one replica, wait for cluster status instead.\n\n" +
			"  tidelock migrate-store --from wal:data/node1 --to wal:/ssd/node1 --check\n" +
			"  tidelock migrate-store --from wal:data/node1 --to wal:/ssd/node1",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "from", Usage: "`STORE:DIR` to read"},
			&cli.StringFlag{Name: "to", Usage: "`STORE:DIR` to write"},
			&cli.BoolFlag{Name: "check", Usage: "write nothing: read the source, and compare it with " +
				"the target if that has data", DisableDefaultText: true},
			program.OutputFlag(),
		}, pluginflags.OfStores()...),
		Action: connect.LocalAction(0, func(c *cli.Context, asJSON bool) error {
			from, err := storeFlag(c, "from")
			if err != nil {
				return err
			}
			to, err := storeFlag(c, "to")
			if err != nil {
				return err
			}
			return run(c, Options{s, from, to, c.Bool("check"), asJSON})
		}),
	}
}

func storeFlag(c *cli.Context, flag string) (datadir.Place, error) {
	store, dir, found := strings.Cut(c.String(flag), ":")
	if !found || store == "" || dir == "" {
		return datadir.Place{}, exit.Usagef("--%s must be STORE:DIR such as wal:data/node1, got %q", flag,
			c.String(flag))
	}
	return datadir.Place{Store: store, Dir: dir}, nil
}

func run(c *cli.Context, o Options) error {
	stores := pluginflags.Stores(c)
	r, err := datadir.Migrate(c.Context, o.From, o.To, stores, o.Check, progress.New(o.Err))
	if err != nil {
		return err
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, r)
	}
	_, err = fmt.Fprintln(o.Out, quote.Terminal(sentence(o, r)))
	return err
}

func sentence(o Options, r nodedir.Amount) string {
	what := fmt.Sprintf("groups: %d, entries: %d, data: %v;", r.Groups, r.Entries,
		plugins.Bytes(r.Bytes))
	if o.Check {
		return "OK " + what + " nothing was written"
	}
	text := fmt.Sprintf("OK %s moved from %v to %v and read back. Start the node with --store %s",
		what, o.From, o.To, o.To.Store)
	if o.From.Dir != o.To.Dir {
		text += " --data " + quote.Path(o.To.Dir)
	}
	return text
}
