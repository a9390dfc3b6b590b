package records

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Store is a core.Store that keeps the records up to date, and explains a full disk.
type Store struct {
	core.Store
	disk diskGuard
	last *core.Position // nil until Close succeeds

	records *Records // of the last entries of other groups

	isSuspended atomic.Bool
	removals    atomic.Uint64
}

// Wrap returns the store of the data directory as a Store.
func (r *Records) Wrap(store core.Store) *Store {
	return &Store{Store: store, disk: diskGuard{r.store, vfs.Space}, records: r}
}

// Write implements core.Store.
func (s *Store) Write(batch []core.Update) error {
	if s.isSuspended.Load() {
		return fmt.Errorf("%w: no disk space to replace a file that was removed", core.ErrFull)
	}
	err := s.records.beforeWrite(batch)
	if err == nil {
		err = s.writeWithRoom(batch)
	}
	if err == nil {
		s.records.afterWrite(batch)
	}
	for i := range batch {
		if u := &batch[i]; u.Remove || u.Install != nil || u.Compact != 0 {
			s.removals.Add(1)
		}
	}
	return err
}

// Removals counts the updates that may have removed entries.
func (s *Store) Removals() uint64 { return s.removals.Load() }

// Suspend makes Write return core.ErrFull until Resume. It reports whether the store can wait.
func (s *Store) Suspend() bool {
	_, waits := core.As[core.RoomStore](s.Store)
	s.isSuspended.Store(waits)
	return waits
}

// Resume ends Suspend.
func (s *Store) Resume() { s.isSuspended.Store(false) }

// Close implements core.Store.
func (s *Store) Close() error {
	state, err := s.Store.State(core.DefaultGroup)
	closing := s.disk.close(s.Store)
	if err == nil && closing == nil {
		s.last = &state.Last
	}
	return closing
}

// roomStore is a Store that implements core.RoomStore.
type roomStore struct {
	*Store
	room core.RoomStore
}

// Short implements core.RoomStore.
func (s roomStore) Short() bool { return s.room.Short() || s.isSuspended.Load() }

// ForNode returns s, as a core.RoomStore if the store that it wraps is one.
func (s *Store) ForNode() core.Store {
	if room, ok := core.As[core.RoomStore](s.Store); ok {
		return roomStore{s, room}
	}
	return s
}

// RecordEnd records the end of the log if Close has succeeded, so that the next start notices
// missing entries.
func (s *Store) RecordEnd() error {
	if s.last == nil {
		return nil
	}
	if err := s.records.Present(); err != nil {
		return err
	}
	return s.records.extend(nodedir.Reach{Term: s.last.Term, Index: s.last.Index, Closed: true})
}

// maxDroppedBytes bounds nodedir.Runs.Dropped.
const maxDroppedBytes = 256

// droppedBy describes the damaged last write that a store has dropped when it was opened, if any.
func droppedBy(store core.Store) string {
	own, ok := core.As[interface{ Dropped() error }](store)
	if !ok || own.Dropped() == nil {
		return ""
	}
	text := own.Dropped().Error()
	return strings.ToValidUTF8(text[max(len(text)-maxDroppedBytes, 0):], "")
}

// Dropped returns nodedir.Runs.Dropped, after Records.Begin. It does not block.
func (s *Store) Dropped() string {
	if text := s.records.dropped.Load(); text != nil {
		return *text
	}
	return ""
}

// Unrecorded returns why the progress of the node or of its peers is not on the disk, or nil. It
// does not block.
func (s *Store) Unrecorded() error {
	if err := s.records.unrecorded.Load(); err != nil {
		return *err
	}
	return nil
}
