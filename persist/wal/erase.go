package wal

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// A removed entry stays in its segment until that is retired, then in a spare, and then in the part
// of a reused file that is not overwritten. Such files are stale. Erase removes them:
//
//  1. It removes the spares, and a next segment that was made of one.
//  2. If the active segment is stale, it is sealed, and a short one follows.
//  3. The live entries of the newest stale segment, and of all before it, are moved (move.go). That
//     is done for one segment after the other, so that each frees its space for the next.
//  4. These segments are retired, and not kept as spares.
//
// As in Repair, nothing is overwritten. A log without stale files is not written.

var _ core.ErasingStore = (*Log)(nil)

// Erase implements core.ErasingStore.
func (l *Log) Erase(pace func(bytes int) error) error {
	last, err := l.dropStale()
	if err == nil && last != nil {
		err = l.repairStep(func() error { return l.poison(l.leave(last)) })
	}
	for _, s := range l.segmentsThrough(last) {
		if err == nil {
			err = l.evacuate(s, pace)
		}
	}
	if err == nil {
		err = l.removeErased(last)
	}
	if err != nil {
		return fmt.Errorf("erase removed entries: %w", err)
	}
	return nil
}

// dropStale is step 1, and makes the short segment. It returns the newest stale segment, or nil.
func (l *Log) dropStale() (last *segment, err error) {
	var unused []*segment
	l.writing.Lock()
	if err = l.prepareErase(); err != nil {
		l.writing.Unlock()
		return nil, err
	}
	l.pool.lockFiles() // before a Write can look for the next segment
	defer l.pool.unlockFiles()
	l.erased, unused = l.active().number, append(l.unremoved, l.pool.takeSpares()...)
	l.unremoved = nil
	if next := l.pool.peekNext(); next != nil && next.isStale.Load() {
		unused = append(unused, l.pool.takeNext())
	}
	for _, s := range l.index.segments {
		if s.isStale.Load() {
			last = s
		}
	}
	// If there is a next segment, a Write may activate it from here on. No other may be made before
	// that has its checkpoint: Open would take it as a sign of damage.
	needsNext := last == l.active() && l.pool.peekNext() == nil
	l.writing.Unlock()
	for _, s := range unused {
		if failure := l.remove(s); failure != nil {
			err, l.unremoved = errors.Join(err, failure), append(l.unremoved, s)
		}
	}
	l.measure()
	if err == nil && needsNext {
		size := max(min(l.config.SegmentBytes/firstFraction, l.fitting.Load()), minSegmentBytes)
		err = l.makeNext(size, func() bool { return false }) // a quiet log needs few zeros
	}
	if errors.Is(err, core.ErrSync) {
		l.reportMaintenance(err)
	}
	return last, err
}

// segmentsThrough returns the segments up to s, or none if that is not in the log.
func (l *Log) segmentsThrough(s *segment) []*segment {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Clone(l.index.segments[:slices.Index(l.index.segments, s)+1])
}

// prepareErase returns why the log cannot be erased, or nil. The caller holds writing.
func (l *Log) prepareErase() error {
	_, flawed, err := l.inUse()
	switch {
	case err != nil:
		return err
	case l.tidier.isUnwritable():
		return core.ErrPoisoned
	case len(flawed) > 0: // the files are the only record of that damage
		return flawed[0].Err
	}
	return l.poison(l.makeRoom(0)) // a segment without a checkpoint must be the last
}

// leave is step 2. The caller holds writing.
func (l *Log) leave(s *segment) error {
	if err := l.makeRoom(0); err != nil || l.active() != s {
		return err
	}
	return l.rotate(0)
}

// removeErased is step 4. It does not leave the work to the goroutine, because the caller waits.
func (l *Log) removeErased(last *segment) error {
	l.pool.lockFiles()
	l.removalFailed = false
	erased := l.erased
	l.pool.unlockFiles()
	l.maintain()
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case l.syncFailure != nil:
		return l.syncFailure
	case len(l.retired) > 0 && l.retired[0].number <= erased && l.retired[0].isStale.Load():
		return fmt.Errorf("%s cannot be removed", l.pathOf(l.retired[0]))
	case slices.Contains(l.index.segments, last):
		return fmt.Errorf("%s is still needed", l.pathOf(last))
	}
	return nil
}
