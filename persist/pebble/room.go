package pebble

import (
	"fmt"

	db "github.com/cockroachdb/pebble"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
)

// Pebble cannot continue after a write has failed. So the store keeps a reserve on the disk for
// pebble's next log and tables, and refuses a batch that would use part of it.
const (
	reserveMemtables = 4       // the size of the reserve
	reserveShare     = 4       // but at most this fraction of the disk
	deletionReserve  = 1 << 20 // in bytes, for a batch that deletes entries and so makes room
)

// A memtable takes at most this fraction of the disk, because the reserve and pebble's logs are
// multiples of it.
const (
	memtableShare      = 128
	leastMemtableBytes = 32 << 10
)

// store is a core.RoomStore.
type store struct {
	*keyed.Store
	tree *tree
}

// Short implements core.RoomStore. It reports that less than twice the reserve is free.
func (s store) Short() bool { return s.tree.short.Load() }

// ReservedBytes returns the free space without which the store does not write.
func (s store) ReservedBytes() int64 {
	_, size := s.tree.space(s.tree.dir)
	return int64(s.tree.reserve(size))
}

func (t *tree) reserve(diskSize uint64) uint64 {
	return min(reserveMemtables*t.memtableBytes, diskSize/reserveShare)
}

// checkRoom returns core.ErrFull if the batch would use part of the reserve.
func (t *tree) checkRoom(b *db.Batch, deletes bool) error {
	if t.space == nil {
		return nil
	}
	free, size := t.space(t.dir)
	if size == 0 {
		return nil
	}
	reserve := t.reserve(size)
	t.short.Store(free < 2*reserve)
	if deletes {
		reserve = min(reserve, deletionReserve)
	}
	if need := reserve + 2*uint64(b.Len()); free < need { // once in the log, once in a table
		return fmt.Errorf("%w: %d bytes are free, pebble needs %d", core.ErrFull, free, need)
	}
	return nil
}
