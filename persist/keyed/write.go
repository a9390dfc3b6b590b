package keyed

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/change"
)

// Write implements core.Store: one Commit, whatever the number of groups, unless it adds or deletes
// more than one piece of entries.
func (s *Store) Write(batch []core.Update) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	switch {
	case s.closed: // readable here, because Close holds writing, too
		return core.ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", core.ErrPoisoned, s.failed)
	case len(batch) == 0:
		return nil
	}
	h := &holder{s: s}
	if err := s.plan.Make(h, batch); h.failed != nil {
		s.failed = h.failed
		return h.failed
	} else if err != nil {
		return err
	}
	if err := s.checkLengths(batch); err != nil {
		return err
	}
	s.arena.reset()
	if err := s.sweep(); err != nil {
		return err
	}
	if err := s.apply(batch, h.logs); err != nil {
		return err
	}
	for i := range batch {
		if batch[i].Remove || batch[i].Install != nil {
			s.flaws.Delete(batch[i].Group)
		}
	}
	return unlessFull(s.sweep())
}

// Touch deletes what an unfinished Write has left in the Tree, and makes a Commit without changes.
// It may run in parallel with Write. Errors: core.ErrFull, core.ErrClosed, and core.ErrPoisoned,
// also if this call has failed.
func (s *Store) Touch() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	switch {
	case s.closed:
		return core.ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", core.ErrPoisoned, s.failed)
	}
	s.arena.reset()
	err := s.sweep()
	if err == nil {
		err = s.commit(nil, nil, func(Batch) error { return nil })
	}
	if s.failed != nil {
		return fmt.Errorf("%w: %w", core.ErrPoisoned, s.failed)
	}
	return err
}

// holder provides the stored state for the plan. It records failed reads, which the plan would
// mistake for missing groups.
type holder struct {
	s      *Store
	logs   []span // the logs of the batch's groups before the batch
	failed error
}

func (h *holder) State(g core.GroupID) (st core.State, err error) {
	err = h.s.view(func(v View) error { // also of a group with a flaw, which can be removed
		st, err = state(v, g)
		return err
	})
	h.logs = append(h.logs, spanOf(g, &st))
	return st, h.record(err)
}

func (h *holder) Term(g core.GroupID, i core.Index) (core.Term, error) {
	t, err := h.s.Term(g, i)
	return t, h.record(err)
}

func (h *holder) record(err error) error {
	if err != nil && !isExpected(err) {
		h.failed = err
	}
	return err
}

func (s *Store) checkLengths(batch []core.Update) error {
	total := 0
	for i := range batch {
		for j := range batch[i].Entries {
			n := len(batch[i].Entries[j].Data)
			if n > s.maxRecordBytes {
				return change.TooLarge("entry %d has %d bytes, limit %d", batch[i].Entries[j].Index, n,
					s.maxRecordBytes)
			}
			if total += n + entryKey + entryFixed + sumBytes; total > maxBatchBytes {
				return change.TooLarge("the batch has more than %d bytes", maxBatchBytes)
			}
		}
	}
	return nil
}

// apply commits a planned batch, whose groups had the entries in before. It may leave strays.
func (s *Store) apply(batch []core.Update, before []span) error {
	var fresh, dropped []span
	for _, old := range before {
		now := s.planned(old.group)
		fresh, dropped = now.appendWithout(fresh, old), old.appendWithout(dropped, now)
	}
	added, replacing := s.encode(batch, before)
	defer clear(added) // they point into the arena
	added, err := s.stage(added, fresh)
	if err != nil {
		return err
	}
	deleted, strays := s.split(dropped)
	return s.commit(deleted, strays, func(b Batch) error {
		err := put(b, replacing)
		if err == nil {
			err = put(b, added)
		}
		for i := 0; i < len(before) && err == nil; i++ {
			err = s.putState(b, before[i].group)
		}
		return err
	})
}

// planned returns the entries that a group has after the batch.
func (s *Store) planned(g core.GroupID) span {
	st, _ := s.plan.State(g) // zero if it is removed
	return spanOf(g, &st)
}

// encode returns the entries of a batch that outlast it, in its order: those with a new index, and
// those that replace an entry.
func (s *Store) encode(batch []core.Update, before []span) (added, replacing []pair) {
	added = s.pairs[:0]
	for i := range batch {
		g := batch[i].Group
		now := s.planned(g)
		old := before[slices.IndexFunc(before, func(s span) bool { return s.group == g })]
		for j := range batch[i].Entries {
			e := &batch[i].Entries[j]
			if !now.has(g, e.Index) {
				continue
			}
			p := pair{key: s.entryKey(g, e.Index)}
			p.value = s.arena.add(func(dst []byte) []byte { return appendEntry(dst, p.key, e) })
			if old.has(g, e.Index) {
				replacing = append(replacing, p)
			} else {
				added = append(added, p)
			}
		}
	}
	s.pairs = added
	if len(added) > pieceKeys {
		s.pairs = nil
	}
	return added, replacing
}

func (s *Store) putState(b Batch, g core.GroupID) error {
	key := s.arena.add(func(dst []byte) []byte { return appendStateKey(dst, g) })
	st, exists := s.plan.State(g)
	if !exists {
		return b.DeleteRange(key, append(key, 0))
	}
	return b.Put(key, s.arena.add(func(dst []byte) []byte { return appendState(dst, key, &st) }))
}

func (s *Store) entryKey(g core.GroupID, i core.Index) []byte {
	return s.arena.add(func(dst []byte) []byte { return appendEntryKey(dst, g, i) })
}

// arena is the memory for the keys and values of one Write. Its slices stay valid until reset, even
// when it grows.
type arena struct{ buf []byte }

// maxKept is the largest buffer that is reused, in bytes.
const maxKept = 4 << 20

func (a *arena) reset() {
	if cap(a.buf) > maxKept {
		a.buf = nil
	}
	a.buf = a.buf[:0]
}

func (a *arena) add(appendTo func([]byte) []byte) []byte {
	start := len(a.buf)
	a.buf = appendTo(a.buf)
	return a.buf[start:len(a.buf):len(a.buf)]
}
