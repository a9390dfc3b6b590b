package records

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// roomPeriod is the time between two attempts to write to a full disk.
const roomPeriod = time.Second

// Begin checks that the log is the one that the directory has held, and numbers this incarnation.
// If the disk is full, it waits for space until ctx ends, because not every service manager
// restarts a node that exits. Errors: core.ErrCorrupt.
func (r *Records) Begin(ctx context.Context, store core.Store, clock core.Clock) error {
	err := r.begin(store, time.Unix(0, clock.Wall()))
	if !vfs.IsFull(err) {
		return err
	}
	r.log.Error("the disk is full: the node starts as soon as there is room", "err", err)
	ticker := time.NewTicker(roomPeriod)
	defer ticker.Stop()
	for vfs.IsFull(err) {
		select {
		case <-ctx.Done():
			return err
		case <-ticker.C:
			err = r.begin(store, time.Unix(0, clock.Wall()))
		}
	}
	return err
}
