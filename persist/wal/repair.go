package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// How Repair removes a damaged segment.
//
//  1. If the segment is the active one, it is sealed. The checkpoint of the next one has the states
//     of all groups, from memory.
//  2. The live entries of the segment, and of all before it, are moved (move.go).
//  3. These segments are retired, the oldest first.
//
// Nothing is overwritten. After a crash before the end, Open finds the same damage as before.

// Repair implements core.CheckedStore. It also replaces segments whose files were removed, without
// a Check: their content can be read for as long as they are open.
func (l checker) Repair(pace func(bytes int) error) error {
	segments, flawed, err := l.inUse()
	if err != nil {
		return err
	}
	last := -1
	for i, s := range segments {
		if _, err := l.fs.Size(l.pathOf(s)); errors.Is(err, fs.ErrNotExist) {
			s.isDamaged.Store(true)
		}
		if _, isInUse := l.endOf(s); isInUse && s.isDamaged.Load() {
			last = i
		}
	}
	if last >= 0 && len(flawed) > 0 { // the files are the only record of that damage
		return flawed[0].Err
	}
	if last >= 0 {
		err = l.repairStep(l.leaveDamaged)
	}
	for i := 0; i <= last && err == nil; i++ {
		if l.precedesDamage(segments[i]) {
			err = l.evacuate(segments[i], pace)
		}
	}
	if err != nil {
		return err
	}
	return l.repairStep(l.removeRetired)
}

// repairStep runs a step of Repair between two Writes.
func (l checker) repairStep(step func() error) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.RLock()
	failure := errors.Join(l.failed, l.syncFailure)
	l.mu.RUnlock()
	switch {
	case l.closed:
		return core.ErrClosed
	case failure != nil:
		return fmt.Errorf("%w: %w", core.ErrPoisoned, failure)
	}
	err := step()
	l.retire()
	l.wakeMaintenance(true)
	return err
}

// poison handles the error of a write as Write does.
func (l checker) poison(err error) error {
	if err == nil || errors.Is(err, core.ErrFull) {
		return err
	}
	l.failed = err
	return fmt.Errorf("%w: %w", core.ErrPoisoned, err)
}

// leaveDamaged is step 1. It first removes a next segment that is damaged.
func (l checker) leaveDamaged() error {
	l.pool.lockFiles()
	var err error
	if next := l.pool.peekNext(); next != nil && next.hasDamage() {
		err = l.remove(l.pool.takeNext())
	}
	l.pool.unlockFiles()
	if err == nil && l.end.kind == frameSeal { // the disk was full after the seal
		err = l.checkpoint()
	}
	if err == nil && l.active().isDamaged.Load() {
		err = l.rotate(0)
	}
	return l.poison(err)
}

// precedesDamage reports whether a segment is sealed, and it or a later sealed one is damaged.
func (l checker) precedesDamage(s *segment) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	sealed := l.index.segments[:len(l.index.segments)-1]
	at := slices.Index(sealed, s)
	return at >= 0 && slices.ContainsFunc(sealed[at:], (*segment).hasDamage)
}

func (s *segment) hasDamage() bool { return s.isDamaged.Load() }

// evacuate is step 2 for one segment.
func (l checker) evacuate(s *segment, pace func(int) error) (err error) {
	m := mover{log: l.checkedLog, until: s.number}
	for found := (load{}); !found.isLast && err == nil; {
		err = l.repairStep(func() (err error) {
			if found, err = m.read(); err != nil {
				return err
			}
			// A segment that is filled without a successor would leave no room for Write.
			if left := l.room() - frameRoom(found.bytes); found.bytes > 0 && left >= 0 &&
				left < l.active().size/2 && l.end.kind != frameSeal {
				err = l.ensureNext(minSegmentBytes)
			}
			if err == nil {
				err = m.write(found)
			}
			return l.poison(err)
		})
		if err == nil && found.bytes > 0 {
			err = pace(int(found.bytes))
		}
	}
	return err
}

// removeRetired is step 3. It does not leave the work to the goroutine, because the next start
// reads a retired segment for as long as its file exists.
func (l checker) removeRetired() error {
	l.retire()
	l.pool.lockFiles()
	l.removalFailed = false
	l.pool.unlockFiles()
	l.maintain()
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.syncFailure != nil {
		return fmt.Errorf("%w: %w", core.ErrPoisoned, l.syncFailure)
	}
	if i := slices.IndexFunc(l.retired, (*segment).hasDamage); i >= 0 {
		return fmt.Errorf("%s cannot be removed", l.pathOf(l.retired[i]))
	}
	return nil
}
