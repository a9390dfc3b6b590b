package restore

import (
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// goneFlag says that the cluster whose backups are at the URL of --backup runs no more.
	goneFlag = "old-cluster-gone"
	// successionTime bounds the wait for that URL, which a restore from elsewhere does not need.
	successionTime = 15 * time.Second
)

// checkURL refuses a new cluster whose URL for backups belongs to another. c is complete, and
// isListed is as for server.CheckSuccession. If the URL cannot be read, the nodes make the same
// check before they write there.
func (o Options) checkURL(ctx context.Context, c server.Config, isListed bool) error {
	switch {
	case c.Backup == nil && o.isOldGone:
		return exit.Usagef("--%s gives the URL of --backup to the new cluster, but none is set", goneFlag)
	case c.Backup == nil || o.isOldGone:
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, successionTime)
	defer cancel()
	if err := server.CheckSuccession(limited, c, isListed); errors.Is(err, archive.ErrTaken) {
		return exit.Usagef("%w: a successor has the same --discover, which leads to its own hosts. "+
			"For a drill, restart the new nodes with another --backup URL; if that cluster will not run "+
			"again, add --%s", err, goneFlag)
	}
	return ctx.Err()
}
