package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
)

// spanBytes bounds the records that Check reads at a time, unless one is larger.
const spanBytes = 256 << 10

// errRetired ends the check of a segment that the log no longer has.
var errRetired = errors.New("the segment was retired")

var _ core.CheckedStore = (*Log)(nil)

// checker has the methods that make its Log a core.CheckedStore.
type checker struct{ *checkedLog }

// checkedLog keeps the embedded field of checker unexported. Log would otherwise have a field Log.
type checkedLog = Log

// Check implements core.CheckedStore. It reads the frames that were durable when it reached their
// segment. It opens each file anew by its name, so it keeps none from being reused.
func (l checker) Check(pace func(bytes int) error) (found []core.Damage, err error) {
	segments, found, err := l.inUse()
	if err != nil {
		return nil, err
	}
	for _, s := range segments {
		err := l.checkSegment(s, pace)
		if _, isInUse := l.endOf(s); err == nil || !isInUse {
			continue
		}
		if !errors.Is(err, core.ErrCorrupt) {
			return found, err
		}
		s.isDamaged.Store(true)
		entries, failure := l.damagedEntries(s, pace)
		found = append(append(found, core.Damage{Err: err}), entries...)
		if failure != nil {
			return found, failure
		}
	}
	return found, nil
}

// inUse returns the segments that Open would read, and the damage that it has tied to groups.
func (l checker) inUse() (segments []*segment, flawed []core.Damage, err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, nil, core.ErrClosed
	}
	segments = slices.Clone(l.index.segments)
	if next := l.pool.peekNext(); next != nil {
		segments = append(segments, next)
	}
	for _, id := range l.index.ids() {
		if err := l.index.damage(id); err != nil {
			flawed = append(flawed, core.Damage{Err: err, Group: id, Index: l.index.groups[id].Last.Index})
		}
	}
	return segments, flawed, nil
}

// endOf returns the offset up to which a segment has durable frames, unless a seal comes first.
func (l checker) endOf(s *segment) (at int64, isInUse bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case s == l.pool.peekNext():
		return firstFrame, true
	case s == l.active():
		return l.end.at, true
	}
	return math.MaxInt64, l.index.segment(uint32(s.number)) == s
}

// pathOf returns the path that a segment has while it is in use. segment.path changes afterwards.
func (l checker) pathOf(s *segment) string { return filepath.Join(l.dir, segmentName(s.number)) }

// checkSegment checks the length, the header and the frames of a segment.
func (l checker) checkSegment(s *segment, pace func(int) error) error {
	at, _ := l.endOf(s)
	path := l.pathOf(s)
	file, err := pagecache.Open(l.fs, path, func(bytes int) error {
		if _, isInUse := l.endOf(s); !isInUse {
			return errRetired
		}
		return pace(bytes)
	})
	if err != nil {
		return pagecache.AsDamage(path, err)
	}
	defer file.Close()
	c, err := newScanner(&segment{header: s.header, sum: s.sum, path: path, file: file})
	if err == nil {
		err = c.checkUpTo(at)
	}
	return pagecache.AsDamage(path, err)
}

func (c *scanner) checkUpTo(at int64) error {
	if c.limit < c.s.size {
		return c.s.corrupt(c.limit, fmt.Errorf("the file has %d of its original %d bytes",
			c.limit, c.s.size))
	}
	c.limit = min(c.limit, at)
	got, err := c.bytes(0, headerBytes)
	if err != nil {
		return err
	}
	if want, _ := c.s.encode(); !bytes.Equal(got, want[:headerBytes]) {
		return c.s.corrupt(0, fmt.Errorf("segment header: %w", errSum))
	}
	for e := (end{}); c.at < at && e.kind != frameSeal; {
		f, _, err := c.next(e)
		if errors.Is(err, errBroken) {
			return c.s.corrupt(c.at, err)
		}
		if err != nil {
			return err
		}
		e = end{sequence: f.sequence + 1, chain: f.head, kind: f.kind}
	}
	return nil
}

// damagedEntries returns the last live entry of each group that cannot be read from a segment.
func (l checker) damagedEntries(s *segment, pace func(int) error) (found []core.Damage, err error) {
	groups, err := l.Groups()
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		var last core.Damage
		for at := l.nextSpan(s, g, 0); at.lo < at.hi; at = l.nextSpan(s, g, at.hi) {
			if d := l.lastDamaged(s, g, at); d.Err != nil {
				last = d
			}
			if err := pace(int(at.bytes)); err != nil {
				return found, err
			}
		}
		if last.Err != nil {
			found = append(found, last)
		}
	}
	return found, nil
}

// lastDamaged returns the last entry of a span that cannot be read, or zero.
func (l checker) lastDamaged(s *segment, g core.GroupID, at liveSpan) core.Damage {
	if _, err := l.Entries(nil, g, at.lo, at.hi, math.MaxInt32); err == nil {
		return core.Damage{}
	}
	for i := at.hi - 1; i >= at.lo; i-- {
		_, err := l.Entries(nil, g, i, i+1, 0)
		if err = pagecache.AsDamage(l.pathOf(s), err); errors.Is(err, core.ErrCorrupt) {
			return core.Damage{Err: err, Group: g, Index: i}
		}
	}
	return core.Damage{}
}

// liveSpan is the entries lo … hi-1 of a group, which are in one segment.
type liveSpan struct {
	lo, hi core.Index
	bytes  int64 // of their records
}

// nextSpan returns the first entries of a group in a segment, from an index on; or an empty span.
func (l checker) nextSpan(s *segment, id core.GroupID, from core.Index) (at liveSpan) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	g := l.index.groups[id]
	if g == nil {
		return at
	}
	isThere := func(i core.Index) bool { return uint64(g.table.at(i).segment) == s.number }
	at.lo = max(from, g.Start.Index+1)
	for at.lo <= g.Last.Index && !isThere(at.lo) {
		at.lo++
	}
	for at.hi = at.lo; at.hi <= g.Last.Index && isThere(at.hi) && at.bytes < spanBytes; at.hi++ {
		at.bytes += int64(g.table.at(at.hi).length)
	}
	return at
}
