package server

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
)

const (
	// progressPeriod is the time between two lines of the log about a start that takes long.
	progressPeriod = 5 * time.Second
	// longLoadBytes is the sum of snapshots from which a start is known to take long.
	longLoadBytes = 16 << 20
)

// loading is the progress of an attempt to start.
type loading struct {
	opened, read atomic.Int64           // bytes of snapshots
	keepsPromise atomic.Bool            // see records.Records.Promise
	conversion   atomic.Pointer[string] // how far that of the log has come; nil: there is none
	isLong       chan struct{}          // see report
	stop         func()                 // ends the reports; it may be called again
}

// watchStart begins an attempt to start. Once that takes long, its progress is logged, and the
// ports for clients are open and tell it. The reports end with w.loading.stop.
func (w *waiting) watchStart() {
	l := &loading{isLong: make(chan struct{}, 1)}
	w.loading = l
	l.stop = background.Go(func(ctx context.Context) {
		ticker := time.NewTicker(progressPeriod)
		defer ticker.Stop()
		for isFirst := true; ; isFirst = false {
			isDue := isFirst
			select {
			case <-ctx.Done():
				return
			case <-l.isLong:
			case <-ticker.C:
				isDue = true
			}
			phase := l.String()
			w.phase.Store(&phase)
			if isDue {
				_ = w.serve() // the node reports the error when it opens the ports itself
				w.config.Load().Log.Info("node is starting", "progress", phase)
			}
		}
	})
}

// count implements node.Config.OnLoad.
func (l *loading) count(opened, read int64) {
	l.read.Add(read)
	if l.opened.Add(opened) >= longLoadBytes {
		l.report()
	}
}

// convert notes how far the conversion of the log has come; nil: it has ended.
func (l *loading) convert(progress *string) {
	l.conversion.Store(progress)
	l.report()
}

// report announces progress of a start that is known to take long.
func (l *loading) report() {
	select {
	case l.isLong <- struct{}{}:
	default: // already signalled
	}
}

// String describes the progress.
func (l *loading) String() string {
	if progress := l.conversion.Load(); progress != nil {
		return *progress
	}
	if l.keepsPromise.Load() {
		return "waiting for a lease to end that rests on the previous --election"
	}
	opened := l.opened.Load()
	if opened == 0 {
		return "reading the log"
	}
	return fmt.Sprintf("loading snapshots, %s of %s", humanize.IBytes(uint64(l.read.Load())),
		humanize.IBytes(uint64(opened)))
}
