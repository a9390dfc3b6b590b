package sim

import (
	"hash/crc32"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// watchedStore reports the writes of a store to the observers.
type watchedStore struct {
	core.RoomStore
	h *Host
}

// Write implements core.Store.
func (s *watchedStore) Write(batch []core.Update) error {
	w := s.h.w
	w.tell(func(o Observer) { o.Writing(s.h, batch) })
	err := s.RoomStore.Write(batch)
	if err == nil {
		w.record(traceWrite, s.h.ID, uint64(len(batch)))
		w.tell(func(o Observer) { o.Wrote(s.h, batch) })
	}
	return err
}

// watchedMachine reports the commands of a machine to the observers.
type watchedMachine struct {
	*scripting.Machine
	h     *Host
	level core.FeatureLevel
}

// SetLevel records the feature level, which a replay needs too.
func (m *watchedMachine) SetLevel(level core.FeatureLevel) {
	m.level = level
	m.Machine.SetLevel(level)
}

// Apply implements core.StateMachine.
func (m *watchedMachine) Apply(
	dst []core.Result, entries []core.Entry,
) ([]core.Result, error) {
	return m.ApplyAs(dst, entries, nil)
}

// ApplyAs implements core.UserApplier.
func (m *watchedMachine) ApplyAs(
	dst []core.Result, entries []core.Entry, users []string,
) ([]core.Result, error) {
	return m.ApplyWithClaims(dst, entries, users, nil)
}

// ApplyWithClaims implements core.ClaimsApplier.
func (m *watchedMachine) ApplyWithClaims(
	dst []core.Result, entries []core.Entry, users, claims []string,
) ([]core.Result, error) {
	before := len(dst)
	dst, err := m.Machine.ApplyWithClaims(dst, entries, users, claims)
	if err == nil {
		w, results := m.h.w, dst[before:]
		for i := range results {
			sum := crc32.ChecksumIEEE(results[i].Value)
			w.record(traceApply, m.h.ID, uint64(entries[i].Index)<<32|uint64(sum))
		}
		m.h.users, m.h.claims, m.h.appliedLevel = users, claims, m.level
		w.tell(func(o Observer) { o.Applied(m.h, entries, results) })
		m.h.users, m.h.claims = nil, nil
	}
	return dst, err
}

// Restore implements core.StateMachine.
func (m *watchedMachine) Restore(r io.Reader) error {
	err := m.Machine.Restore(r)
	if err == nil {
		m.h.w.tell(func(o Observer) { o.Restored(m.h) })
	}
	return err
}
