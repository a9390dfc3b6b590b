package wal

import (
	"cmp"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// A log under load reuses its files, and its Writes clean it (clean.go). Without load, the files of
// removed entries would stay. So after a removal, once the log is quiet or the disk is short of
// space, the goroutine of maintain tidies the log:
//
//  1. It removes the spares.
//  2. It replaces the active segment by a short one, if that frees much.
//  3. It moves the live entries out of the oldest segments, as far as these are mostly dead.
//
// It reads, creates and removes files without holding Log.writing. A Write waits for at most one
// frame of moveBytes, or one change of segments.
const (
	tidyPause  = 500 * time.Millisecond // between two looks at the log
	stepPause  = 2 * time.Millisecond   // between two frames
	quietBytes = 512 << 10              // a quiet log gets less in tidyPause

	// shortBytes is the length of a short segment, and the least that is worth freeing. Both are less
	// on a disk that is nearly full.
	shortBytes = defaultSegmentBytes / firstFraction
)

// errWriting is returned by the steps of tidy if a Write or Close is in progress.
var errWriting = errors.New("the log is being written")

// tidier is the progress of tidying. It belongs to the goroutine of maintain.
type tidier struct {
	mover
	written int64 // Log.written at the last look
}

// removes reports whether an update may remove entries.
func removes(u *core.Update) bool { return u.Remove || u.Install != nil || u.Compact != 0 }

// Tidy takes one step to shrink an idle log that has Config.Inline, and returns the pause before
// the next. It does nothing for another log, whose goroutine takes these steps.
func (l *Log) Tidy() time.Duration {
	if !l.config.Inline {
		return tidyPause
	}
	defer l.maintain()
	return cmp.Or(l.tidier.tidy(), tidyPause)
}

// tidy takes one step, and returns the pause before the next, or zero if the log is tidy. The
// caller runs maintain afterwards, which removes the segments.
func (t *tidier) tidy() time.Duration {
	l := t.log
	var err error
	if t.until == 0 {
		err = t.planTidying()
	} else {
		err = t.moveNext()
	}
	switch {
	case errors.Is(err, errWriting):
		return stepPause
	case errors.Is(err, core.ErrFull):
		l.untidy.Store(true)
		t.until = 0
	case err != nil:
		t.until = 0
		l.reportMaintenance(err)
	case t.until != 0:
		return stepPause
	}
	if l.untidy.Load() {
		return tidyPause
	}
	return 0
}

// planTidying removes the spares and sets tidier.until, unless the log is under load.
func (t *tidier) planTidying() error {
	l := t.log
	written := l.written.Load()
	room, worth := int64(maxSegmentBytes), int64(shortBytes)
	isBusy := written-t.written >= quietBytes
	if free, size := vfs.SpaceOf(l.fs, l.dir); size > 0 {
		isBusy = isBusy && free/freeFraction >= uint64(l.fitting.Load())*2
		room = int64(min(free/2, maxSegmentBytes))
		worth = min(worth, fittingBytes(free, size))
	}
	t.written = written
	if isBusy || !l.untidy.Swap(false) {
		return nil
	}
	if err := t.removeSpares(); err != nil {
		return err
	}
	last, fresh := t.sparse(room, worth)
	if fresh > 0 {
		return t.shorten(last, fresh)
	}
	if last != nil {
		t.until, t.from = last.number, cursor{}
	}
	return nil
}

// sparse returns the last of the oldest segments that are worth emptying, or nil: their entries fit
// into room, and at least half of their space and worth bytes become free. If that is the active
// segment, fresh is the length of the one that replaces it.
func (t *tidier) sparse(room, worth int64) (last *segment, fresh int64) {
	l := t.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, g := range l.index.groups {
		if g.loss != nil { // it keeps its segments and all later ones, so a move would free nothing
			return nil, 0
		}
	}
	var size, live int64
	for _, s := range l.index.segments {
		size, live = size+s.size, live+s.live
		taken, next := live, int64(0)
		if s == l.active() {
			next = max(worth, firstFrame+frameRoom(l.checkpointBytes())+2*live+reserved)
			taken = 2 * next // so the active segment is replaced only by a much shorter one
		}
		if taken <= min(room, size/2) && size-taken >= worth && 2*next < s.size {
			last, fresh = s, next
		}
	}
	return last, fresh
}

func (t *tidier) removeSpares() error {
	l := t.log
	l.pool.lockFiles()
	spares := l.pool.takeSpares()
	l.pool.unlockFiles()
	var errs error
	for _, s := range spares {
		errs = errors.Join(errs, l.remove(s))
	}
	return errs
}

// shorten replaces the active segment s by one of this length, unless a Write has replaced it.
func (t *tidier) shorten(s *segment, size int64) error {
	l := t.log
	if !l.writing.TryLock() {
		l.untidy.Store(true)
		return errWriting
	}
	// A segment without a checkpoint must be the last: Open takes a later one as a sign of damage.
	isUnwritable := t.isUnwritable()
	if isUnwritable || l.active() != s || l.end.kind == frameSeal {
		l.writing.Unlock()
		l.untidy.Store(!isUnwritable)
		return nil
	}
	l.pool.lockFiles() // before a Write can look for the next segment
	long := l.pool.takeNext()
	l.writing.Unlock()
	var err error
	if long != nil {
		err = l.remove(long)
	}
	if err == nil {
		err = l.makeNext(size, atOnce)
	}
	l.pool.unlockFiles()
	if err != nil {
		return err
	}
	t.until, t.from = s.number, cursor{} // moveNext seals it
	return nil
}

// isUnwritable reports whether the log has failed. The caller holds writing.
func (t *tidier) isUnwritable() bool {
	l := t.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.failed != nil || l.syncFailure != nil
}

// moveNext moves the next live entries out of the segments up to tidier.until.
func (t *tidier) moveNext() error {
	l := t.log
	found, err := t.read()
	switch {
	case errors.Is(err, core.ErrCompacted), errors.Is(err, core.ErrUnavailable),
		errors.Is(err, core.ErrNoGroup), errors.Is(err, core.ErrClosed):
		return errWriting
	case err != nil:
		return err
	}
	if !l.writing.TryLock() {
		return errWriting
	}
	defer l.writing.Unlock()
	if t.isUnwritable() {
		t.until = 0
		return nil
	}
	isSealed := l.active().number > t.until
	if isSealed {
		err = t.write(found)
	} else if err = l.makeRoom(0); err == nil && l.active().number == t.until {
		err = l.rotate(0)
	}
	if err != nil && !errors.Is(err, core.ErrFull) {
		l.failed = err
	}
	if err == nil && isSealed {
		l.retire()
		if found.isLast {
			if l.index.segments[0].number > t.until { // there may be room for more now
				l.untidy.Store(true)
			}
			t.until = 0
		}
	}
	return err
}
