package pebble

import (
	"bytes"
	"errors"
	"sync"
	"time"
)

const (
	// shrinkPause is the time between a deletion and its compaction, in which others may join it.
	shrinkPause = time.Second
	// shrinkPatience is how long Close waits for a compaction.
	shrinkPatience = 5 * time.Second
	// minShrinkBytes is the least that deleted keys take in tables for a compaction to be started.
	minShrinkBytes = 4 << 20
	// maxDeletedRanges bounds the ranges that wait. Pebble's own compactions free the others.
	maxDeletedRanges = 1024
)

var errShrinking = errors.New("a compaction did not end in time")

// keyRange is the keys lo ≤ key < hi.
type keyRange struct{ lo, hi []byte }

// shrinker compacts the ranges of deleted keys in the background. Pebble compacts by itself only as
// new data arrives, so the tables of an emptied log would stay.
type shrinker struct {
	mu      sync.Mutex
	ranges  []keyRange
	timer   *time.Timer // nil: no compaction is scheduled or running
	stopped bool
	running sync.WaitGroup
}

// shrinkLater schedules the compaction of ranges that were deleted, if tableGuard limits its space.
func (t *tree) shrinkLater(deleted []keyRange) {
	if !t.files.tables.isOn.Load() {
		return
	}
	s := &t.shrinker
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range deleted {
		s.add(r)
	}
	if s.timer == nil && len(s.ranges) > 0 && !s.stopped {
		s.running.Add(1)
		s.timer = time.AfterFunc(shrinkPause, t.shrink) // stopShrinking waits for it
	}
}

// add adds a range, or extends the one that it continues.
func (s *shrinker) add(r keyRange) {
	for i := range s.ranges {
		if bytes.Equal(s.ranges[i].hi, r.lo) {
			s.ranges[i].hi = bytes.Clone(r.hi)
			return
		}
	}
	if len(s.ranges) < maxDeletedRanges {
		s.ranges = append(s.ranges, keyRange{bytes.Clone(r.lo), bytes.Clone(r.hi)})
	}
}

// shrink compacts the ranges that wait.
func (t *tree) shrink() {
	defer t.shrinker.running.Done()
	for r, ok := t.shrinker.next(); ok; r, ok = t.shrinker.next() {
		// A compaction reports its errors to the listener, and the next deletion brings another.
		_ = t.run(func() error {
			used, err := t.db.EstimateDiskUsage(r.lo, r.hi)
			if err != nil || used < minShrinkBytes {
				return err
			}
			return t.db.Compact(r.lo, r.hi, false)
		})
	}
}

// next removes a range from those that wait. If there is none, shrink has to end.
func (s *shrinker) next() (r keyRange, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.ranges) == 0 || s.stopped {
		s.ranges, s.timer = nil, nil
		return r, false
	}
	r, s.ranges = s.ranges[0], s.ranges[1:]
	return r, true
}

// stopShrinking waits for the compaction in progress, and starts no other. On a full disk that may
// never end. The database is then abandoned as in a crash, which loses nothing.
func (t *tree) stopShrinking() {
	s := &t.shrinker
	s.mu.Lock()
	s.stopped = true
	if s.timer != nil && s.timer.Stop() {
		s.running.Done()
	}
	s.mu.Unlock()
	defer time.AfterFunc(shrinkPatience, func() { _ = t.fail(errShrinking) }).Stop()
	s.running.Wait()
}
