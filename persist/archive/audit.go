package archive

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Auditor examines a bucket as a restore would. Other clusters may write there too, for example old
// hosts that do not know of a restore. It is called from one goroutine.
type Auditor interface {
	// Conflict returns why a restore would refuse to choose among the histories in the bucket, or "".
	// own is the history of the caller.
	Conflict(ctx context.Context, own core.HistoryID) (string, error)
}

// audit sets core.BackupStatus.Conflict until ctx ends. Only the leader asks the Auditor, which may
// read much. After an error, which is logged once, the last answer stands.
func (s *Scheduler) audit(ctx context.Context, n Node) {
	hasFailed := false
	for ticks := time.Tick(min(s.schedule.Every/4, maxPause)); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		status := n.Status()
		if g, _ := status.Group(core.DefaultGroup); g.Leader != status.Node {
			s.report.conflicts("")
			continue
		}
		auditing, cancel := context.WithTimeout(ctx, maxPause)
		why, err := s.schedule.Auditor.Conflict(auditing, historyIDOf(&status))
		cancel()
		if err == nil {
			s.report.conflicts(why)
		} else if !hasFailed && ctx.Err() == nil {
			s.log.Warn("cannot check the backups for conflicts; the node will retry", "err", err)
		}
		hasFailed = err != nil
	}
}
