package connect

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// WaitLimit returns the limit of a command's wait for its outcome, if the command has no --wait
// TIME: --timeout if that is on the command line, else zero. A wait must not end at
// Options.Timeout, which may come from RAFT_TIMEOUT. That variable is set once for all commands, so
// it limits only requests.
func (o Options) WaitLimit(c *cli.Context) time.Duration {
	if program.Said(c, "timeout") {
		return o.Timeout
	}
	return 0
}

// Within is context.WithTimeout, but a limit of zero is none.
func Within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if limit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, limit)
}
