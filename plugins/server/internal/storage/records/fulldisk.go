package records

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
)

// A database may answer a full disk with any error, or with SIGBUS if it writes to a mapped file.
// So the node keeps a reserve for a store that is not a core.RoomStore, and stops before it is
// used.
const (
	reserveBytes = 16 << 20
	reserveShare = 32 // the reserve is at most this fraction of the disk
)

// diskGuard explains the writes of a store that fail, or would fail, for lack of space.
type diskGuard struct {
	dir   string // of the store; it does not exist for a store without files
	space func(dir string) (free, size uint64)
}

// write writes a batch.
func (g diskGuard) write(store core.Store, batch []core.Update) error {
	if _, waits := core.As[core.RoomStore](store); !waits {
		if low := g.checkRoom(batch); low != nil {
			return g.full(low)
		}
	}
	err := store.Write(batch)
	if err == nil || errors.Is(err, core.ErrFull) || errors.Is(err, core.ErrCorrupt) {
		return err
	}
	if vfs.IsFull(err) || g.checkRoom(batch) != nil {
		return g.full(err)
	}
	return err
}

// close closes a store. That may write, as when a database flushes its memory, so one that cannot
// wait for room is closed in the background once the reserve is free. All its writes are synced,
// and the process may end first.
func (g diskGuard) close(store core.Store) error {
	if _, waits := core.As[core.RoomStore](store); waits || g.checkRoom(nil) == nil {
		return store.Close()
	}
	go func() { // ended by room on the disk, or by the removal of the directory
		for g.checkRoom(nil) != nil {
			time.Sleep(roomPeriod)
		}
		_ = store.Close() // the next Open reports what matters
	}()
	return nil
}

// checkRoom returns an error if the batch would use part of the reserve.
func (g diskGuard) checkRoom(batch []core.Update) error {
	free, size := g.space(g.dir)
	need := min(reserveBytes, size/reserveShare)
	for i := range batch {
		for j := range batch[i].Entries {
			need += 2 * uint64(batch[i].Entries[j].Size())
		}
	}
	if size == 0 || free >= need {
		return nil
	}
	return fmt.Errorf("%v are free, and the next write needs %v", plugins.Bytes(free),
		plugins.Bytes(need))
}

func (g diskGuard) full(err error) error {
	return fmt.Errorf("the disk of %s is full: %w. The store cannot wait, so the node has stopped: "+
		"free some space, then start the node", g.dir, err)
}
