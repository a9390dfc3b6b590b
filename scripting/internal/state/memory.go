package state

// Memory measures and frees the memory of a Space. Only the writer uses it.
type Memory struct{ s *Space }

// Memory returns the Memory of a Space.
func (s *Space) Memory() Memory { return Memory{s} }

// Bytes returns the bytes of the blocks of the Space, and of the cells in them that are in use.
// The others are reused only for cells of the same size, until Compact frees them. Of trees and
// hash tables, held includes only what Compact is going to free.
func (m Memory) Bytes() (held, inUse int64) {
	return m.s.slab.held + m.s.compaction.slack, m.s.slab.inUse
}

// Past returns about the bytes of the versions that are kept for Views, or for Views that have
// ended. A value counts once, and only if its row no longer has it. The former
// cells of rows that Compact has moved count too.
func (m Memory) Past() int64 { return m.s.aged + m.s.compaction.vacated.bytes }

// Sweep drops versions that no View needs, of at most so many items. It is for a Space that gets
// no commits, and does nothing while there are uncommitted writes.
func (m Memory) Sweep(items int) {
	s := m.s
	if s.journal.len() > 0 || s.settled() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweep(items)
	s.commit(0)
}

// Discard frees the memory of the Space once its last View is released, even if pointers to either
// remain. The writer must not use the Space afterwards.
func (m Memory) Discard() {
	s := m.s
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isDiscarded = true
	m.freeDiscarded()
}

// freeDiscarded frees a discarded Space that has no Views. The caller holds mu.
func (m Memory) freeDiscarded() {
	s := m.s
	if !s.isDiscarded || len(s.views) > 0 {
		return
	}
	for _, c := range s.collections {
		*c = collection{name: c.name}
	}
	s.slab, s.stale, s.dropped, s.latest = slab{}, queue{}, nil, itemRef{}
	s.cuts, s.detached, s.aged, s.compaction = nil, 0, 0, compaction{}
}
