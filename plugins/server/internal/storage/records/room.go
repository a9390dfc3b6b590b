package records

import (
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// roomPeriod is the time between two attempts to write to a full disk.
const roomPeriod = time.Second

// withRoom calls write, and once more if the disk was full and Config.MakeRoom has freed space.
func (r *Records) withRoom(write func() error) error {
	err := write()
	if err != nil && vfs.IsFull(err) && r.makeRoom != nil && r.makeRoom() {
		return write()
	}
	return err
}

// writeWithRoom is withRoom for the store, which can only repeat a write after core.ErrFull.
func (s *Store) writeWithRoom(batch []core.Update) error {
	err := s.disk.write(s.Store, batch)
	if makeRoom := s.records.makeRoom; errors.Is(err, core.ErrFull) && makeRoom != nil && makeRoom() {
		return s.disk.write(s.Store, batch)
	}
	return err
}

// ReservedBytes returns the free space without which the store does not write.
func (s *Store) ReservedBytes() int64 {
	if own, ok := core.As[interface{ ReservedBytes() int64 }](s.Store); ok {
		return own.ReservedBytes()
	}
	if _, waits := core.As[core.RoomStore](s.Store); waits {
		return 0
	}
	_, size := s.disk.space(s.disk.dir)
	return int64(min(reserveBytes, size/reserveShare))
}

// ReusableBytes returns the space in the store's files that only later entries can use.
func (s *Store) ReusableBytes() int64 {
	if own, ok := core.As[interface{ ReusableBytes() int64 }](s.Store); ok {
		return own.ReusableBytes()
	}
	return 0
}

// Shrink returns that space to the file system, if the store can. Nothing else may use the store
// meanwhile.
func (s *Store) Shrink() error {
	if own, ok := core.As[interface{ Shrink() error }](s.Store); ok {
		return own.Shrink()
	}
	return nil
}
