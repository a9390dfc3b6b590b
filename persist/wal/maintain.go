package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// proveAfter is the pause without writes after which the last batch gets a proof; it may be twice
// as long. During steady writes there is no proof, and no cost.
const proveAfter = time.Second

// wakeMaintenance runs maintain, or wakes its goroutine. needsTimer reports the first batch after a
// proof, which needs another one, or the first removal since the log was tidied.
func (l *Log) wakeMaintenance(needsTimer bool) {
	if l.wake == nil {
		l.maintain()
		return
	}
	l.mu.RLock()
	idle := !l.wanted && len(l.retired) == 0
	l.mu.RUnlock()
	if idle && !needsTimer {
		return
	}
	select {
	case l.wake <- struct{}{}:
	default: // already signalled
	}
}

func (l *Log) maintainLoop() {
	defer close(l.ended)
	timer := time.NewTimer(proveAfter)
	defer timer.Stop()
	tidying := time.NewTimer(tidyPause)
	defer tidying.Stop()
	var seen uint64 // sequence at the last check
	for resting, isTidy := false, false; ; {
		select {
		case _, open := <-l.wake:
			if !open {
				return
			}
		case <-tidying.C:
			pause := l.tidier.tidy()
			isTidy = pause == 0
			if !isTidy {
				tidying.Reset(pause)
			}
		case <-timer.C:
			if seen, resting = l.proveIdle(seen); !resting {
				timer.Reset(proveAfter)
			}
			continue
		}
		l.maintain()
		if resting {
			resting = false
			timer.Reset(proveAfter)
		}
		if isTidy && l.untidy.Load() {
			isTidy, l.tidier.written = false, l.written.Load()
			tidying.Reset(tidyPause)
		}
	}
}

// proveIdle proves the last batch if the sequence is still seen. After an error the next Write
// fails, as after any failed write.
func (l *Log) proveIdle(seen uint64) (sequence uint64, resting bool) {
	if !l.writing.TryLock() {
		return seen, false // held by a Write, or by a Close that waits for this goroutine
	}
	defer l.writing.Unlock()
	if l.end.sequence == seen && l.failed == nil && l.syncFailure == nil {
		if l.failed = l.prove(); l.failed != nil {
			l.config.Logger.Error("the log is no longer writable", "cause", l.failed)
		}
	}
	return l.end.sequence, l.proved == l.end.sequence || l.failed != nil || l.syncFailure != nil
}

// maintain makes the next segment and removes retired ones, if needed. If it cannot make a segment,
// the Write that needs it tries again, or fails. If it cannot remove one, that segment and all
// later ones stay until the next Open. After a failed sync, the log accepts no more writes.
func (l *Log) maintain() {
	for l.maintainOnce() {
	}
}

// maintainOnce makes or removes one segment, and reports whether it did. A Write that needs the
// next segment thus waits for one removal at most.
func (l *Log) maintainOnce() bool {
	l.pool.lockFiles()
	defer l.pool.unlockFiles()
	l.measure()
	l.mu.RLock()
	wanted, retired := l.wanted && l.pool.peekNext() == nil, l.retired
	if l.removalFailed {
		retired = nil
	}
	size, hasFailed := l.nextSize(), l.syncFailure != nil
	l.mu.RUnlock()
	var err error
	switch {
	case hasFailed:
		return false
	case len(retired) > 0:
		err = l.recycle(retired[0])
		l.removalFailed = err != nil
	case wanted:
		err = l.makeNext(size, l.besideWrites())
	default:
		return false
	}
	if err != nil {
		l.reportMaintenance(err)
	}
	return err == nil
}

// reportMaintenance logs an error of maintain or tidy. After a failed sync, no Write succeeds.
func (l *Log) reportMaintenance(err error) {
	if !errors.Is(err, core.ErrSync) {
		l.config.Logger.Warn("log maintenance is postponed", "cause", err)
		return
	}
	l.config.Logger.Error("the log is no longer writable", "cause", err)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.syncFailure = err
}

// nextSize returns the length of the next segment unless a large batch needs more.
func (l *Log) nextSize() int64 {
	return min(l.active().size*growthFactor, l.fitting.Load())
}

// measure sets fitting. The unused part of a segment is of no use to snapshots, and a segment is
// freed only as a whole. So segments are short on a disk that is small or nearly full.
func (l *Log) measure() {
	fitting := l.config.SegmentBytes
	if free, size := vfs.SpaceOf(l.fs, l.dir); size > 0 {
		fitting = min(fitting, fittingBytes(free, size))
	}
	l.fitting.Store(fitting)
}

// fittingBytes returns the length of the longest segment for a disk.
func fittingBytes(free, size uint64) int64 {
	return max(int64(min(free/freeFraction, size/diskFraction))/minSegmentBytes, 1) * minSegmentBytes
}

// makeNext makes the next segment. The caller holds pool.files.
func (l *Log) makeNext(size int64, pace zeroPace) error {
	l.mu.Lock()
	l.wanted = false
	if l.meanFrame >= largeFrame { // writing everything twice would cost more than it saves
		pace = nil
	}
	h := l.header(l.active().number+1, alignUp(size))
	l.mu.Unlock()
	spare := l.pool.takeSpare(size)
	if h.number > 1<<32-1 || h.size > maxSegmentBytes*2 {
		return fmt.Errorf("create segment %d of %d bytes: %w", h.number, h.size, core.ErrTooLarge)
	}
	s, err := makeSegment(l.fs, l.dir, h, spare, pace)
	l.short.Store(errors.Is(err, core.ErrFull))
	if err != nil {
		return err
	}
	l.pool.putNext(s)
	return nil
}

// ensureNext makes a next segment of at least this size, unless there is one.
func (l *Log) ensureNext(size int64) error {
	if l.pool.hasNext(size) { // without waiting for a removal
		return nil
	}
	l.pool.lockFiles()
	defer l.pool.unlockFiles()
	l.measure()
	if l.pool.hasNext(size) {
		return nil
	}
	l.mu.RLock()
	size = max(size, l.nextSize())
	l.mu.RUnlock()
	if s := l.pool.takeNext(); s != nil {
		if err := l.remove(s); err != nil {
			return err
		}
	}
	return l.makeNext(size, atOnce)
}

// retire removes the oldest segments from the index while they have no live entries. The checkpoint
// of the following segment has the states of all groups, and is durable.
func (l *Log) retire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, first := l.index.segments, 0
	for i := 1; i < len(all) && all[i-1].live == 0; i++ {
		if !all[i].needsPrevious {
			first = i
		}
	}
	l.retired, l.index.segments = append(l.retired, all[:first]...), all[first:]
}

// recycle removes the oldest segment, or keeps its file as a spare. It syncs the directory each
// time: otherwise a crash could restore an older segment without a newer one, and leave a gap in
// the log. The caller holds pool.files.
func (l *Log) recycle(s *segment) error {
	keep := s.size == l.config.SegmentBytes && s.size == l.fitting.Load() && l.pool.wantsSpare()
	keep = keep && !s.isDamaged.Load() && s.number > l.erased
	if keep = keep && s.refs.Load() == 1; keep { // no read is in progress, and none can begin
		if err := l.fs.Rename(s.path, s.path+temporary); err != nil {
			return fmt.Errorf("retire segment: %w", err)
		}
		s.path += temporary
		if err := l.fs.SyncDir(l.dir); err != nil {
			return fmt.Errorf("retire segment: %w", syncError(err))
		}
	} else if err := l.remove(s); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retired = l.retired[1:]
	if keep {
		l.pool.putSpare(s)
		l.untidy.Store(true)
	}
	l.wanted = l.wanted || l.pool.peekNext() == nil && l.short.Load()
	return nil
}

func (l *Log) remove(s *segment) error {
	if err := l.fs.Remove(s.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove segment: %w", err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return fmt.Errorf("remove segment: %w", syncError(err))
	}
	return s.release()
}
