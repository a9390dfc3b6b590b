package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// endingStore is a store that records the last entry when it is closed, and explains a full disk.
type endingStore struct {
	core.Store
	disk diskGuard
	last *core.Position // nil until Close succeeds

	records *records // of the last entries of other groups
}

// Write implements core.Store.
func (s *endingStore) Write(batch []core.Update) error {
	err := s.records.beforeWrite(batch)
	if err == nil {
		err = s.disk.write(s.Store, batch)
	}
	if err == nil {
		s.records.afterWrite(batch)
	}
	return err
}

// Close implements core.Store.
func (s *endingStore) Close() error {
	state, err := s.Store.State(core.DefaultGroup)
	closing := s.disk.close(s.Store)
	if err == nil && closing == nil {
		s.last = &state.Last
	}
	return closing
}

// endingRoomStore is an endingStore that implements core.RoomStore.
type endingRoomStore struct {
	*endingStore
	room core.RoomStore
}

// Short implements core.RoomStore.
func (s endingRoomStore) Short() bool { return s.room.Short() }

// watched returns the store for the node.
func (s *endingStore) watched() core.Store {
	if room, ok := s.Store.(core.RoomStore); ok {
		return endingRoomStore{s, room}
	}
	return s
}

// closeRecords records the end of the log after an orderly stop, so that the next start notices
// missing entries.
func (p *parts) closeRecords() error {
	last := p.ended.last
	if last == nil {
		return nil
	}
	if err := p.records.present(); err != nil {
		return err
	}
	return p.records.extend(nodedir.Reach{Term: last.Term, Index: last.Index, Closed: true})
}
