package node

import (
	"log/slog"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
)

// catchUpPeriod is the time between two looks at how far a node is behind.
const catchUpPeriod = time.Second

// logCatchingUp logs the progress of a node that is not ready and has entries to apply, until done
// is closed. A short time behind is not logged.
func logCatchingUp(status func() core.NodeStatus, log *slog.Logger, done <-chan struct{}) {
	ticker := time.NewTicker(catchUpPeriod)
	defer ticker.Stop()
	var meter *progress.Meter // nil: the node is not behind
	isLogged := false
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		switch g, _ := status().Group(core.DefaultGroup); {
		case g.Leader == 0 && g.Replay == nil || g.Quarantined != nil: // it cannot catch up now
		case g.KnownIndex > g.AppliedIndex:
			if meter == nil {
				meter = progress.Logged(func(line string) {
					log.Info("catching up", "progress", line)
					isLogged = true
				})
			}
			meter.Step("applied", int64(g.KnownIndex), progress.Entries)
			meter.Set(int64(g.AppliedIndex))
		case isLogged:
			log.Info("caught up", "applied", g.AppliedIndex)
			fallthrough
		default:
			meter, isLogged = nil, false
		}
	}
}
