package wal

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// proveAfter is the pause without writes after which the last batch gets a proof; it may be twice
// as long. During steady writes there is no proof, and no cost.
const proveAfter = time.Second

// wakeMaintenance runs maintain, or wakes its goroutine. needsProof reports the first batch after a
// proof, which needs another one.
func (l *Log) wakeMaintenance(needsProof bool) {
	if l.wake == nil {
		l.maintain()
		return
	}
	l.mu.RLock()
	idle := !l.wanted && len(l.retired) == 0
	l.mu.RUnlock()
	if idle && !needsProof {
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
	var seen uint64 // sequence at the last check
	for resting := false; ; {
		select {
		case _, open := <-l.wake:
			if !open {
				return
			}
			l.maintain()
			if resting {
				resting = false
				timer.Reset(proveAfter)
			}
		case <-timer.C:
			if seen, resting = l.proveIdle(seen); !resting {
				timer.Reset(proveAfter)
			}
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
	l.maintaining.Lock()
	defer l.maintaining.Unlock()
	for {
		l.measure()
		l.mu.RLock()
		wanted, retired := l.wanted && l.next == nil, l.retired
		if l.removalFailed {
			retired = nil
		}
		size := l.nextSize()
		l.mu.RUnlock()
		var err error
		switch {
		case len(retired) > 0:
			err = l.recycle(retired[0])
			l.removalFailed = err != nil
		case wanted:
			err = l.makeNext(size)
		default:
			return
		}
		if errors.Is(err, core.ErrSync) {
			l.config.Logger.Error("the log is no longer writable", "cause", err)
			l.mu.Lock()
			l.syncFailure = err
			l.mu.Unlock()
			return
		}
		if err != nil {
			l.config.Logger.Warn("log maintenance is postponed", "cause", err)
			return
		}
	}
}

// nextSize returns the length of the next segment unless a large batch needs more.
func (l *Log) nextSize() int64 {
	return min(l.active().size*growthFactor, l.fitting.Load())
}

// measure sets fitting. The unused part of a segment is of no use to snapshots, and a segment is
// freed only as a whole. So segments are short on a disk that is small or nearly full.
func (l *Log) measure() {
	fitting := l.config.SegmentBytes
	if free, size := vfs.SpaceOf(l.fs, l.dir); size > 0 && free/freeFraction < uint64(fitting) {
		fitting = max(int64(free/freeFraction)/minSegmentBytes, 1) * minSegmentBytes
	}
	l.fitting.Store(fitting)
}

// makeNext makes the next segment. The caller holds maintaining.
func (l *Log) makeNext(size int64) error {
	l.mu.Lock()
	l.wanted = false
	zeros := l.meanFrame < largeFrame
	h := l.header(l.active().number+1, alignUp(size))
	var spare *segment
	if n := len(l.spares); n > 0 && l.spares[n-1].size >= size {
		spare, l.spares = l.spares[n-1], l.spares[:n-1]
	}
	l.mu.Unlock()
	if h.number > 1<<32-1 || h.size > maxSegmentBytes*2 {
		return fmt.Errorf("create segment %d of %d bytes: %w", h.number, h.size, core.ErrTooLarge)
	}
	s, err := makeSegment(l.fs, l.dir, h, spare, zeros)
	l.short.Store(errors.Is(err, core.ErrFull))
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.next = s
	l.mu.Unlock()
	return nil
}

// ensureNext makes a next segment of at least this size, unless there is one.
func (l *Log) ensureNext(size int64) error {
	l.maintaining.Lock()
	defer l.maintaining.Unlock()
	l.measure()
	l.mu.Lock()
	s := l.next
	if s != nil && s.size >= size {
		l.mu.Unlock()
		return nil
	}
	l.next = nil
	size = max(size, l.nextSize())
	l.mu.Unlock()
	if s != nil {
		if err := l.remove(s); err != nil {
			return err
		}
	}
	return l.makeNext(size)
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
// the log. The caller holds maintaining.
func (l *Log) recycle(s *segment) error {
	l.mu.RLock()
	keep := s.size == l.config.SegmentBytes && s.size == l.fitting.Load() && len(l.spares) < maxSpares
	l.mu.RUnlock()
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
		l.spares = append(l.spares, s)
	}
	l.wanted = l.wanted || l.next == nil && l.short.Load()
	return nil
}

func (l *Log) remove(s *segment) error {
	if err := l.fs.Remove(s.path); err != nil {
		return fmt.Errorf("remove segment: %w", err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return fmt.Errorf("remove segment: %w", syncError(err))
	}
	return s.release()
}
