package raft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Limits of a chunk. Entries that are appended together stay in one chunk where possible, so that
// they can be sent and written without copying.
const (
	minChunkEntries = 8
	maxChunkEntries = 4096
	chunkBytes      = 1 << 20
	minChunkBytes   = 4 << 10 // the lowest raftLog.chunkLimit
)

// raftLog is the log of this replica: the newest entries are in memory, the others only on disk.
//
// Entries that were returned are never overwritten. A chunk only grows; truncating it reduces its
// capacity too, so that the next append allocates a new chunk.
//
// Invariants:
//  1. Chunks are not empty, are consecutive, and end at last.
//  2. start ≤ last, durable ≤ last, unwritten ≤ last+1, as indexes.
//  3. Entries below unwritten that are not in a chunk are durable.
//  4. bytes is the sum of Entry.Size over the chunks.
type raftLog struct {
	disk      Log
	start     core.Position // the position before the first entry
	last      core.Position
	durable   core.Index // the last entry on disk
	unwritten core.Index // the first entry not yet returned for writing
	chunks    []chunk
	bytes     int
	joined    []core.Entry // the result of the last join

	// anchor is the entry that was the last when one was appended to an empty cache; zero: none.
	// Followers name it next, and a disk may be unable to return it.
	anchor core.Position

	chunkLimit int // the bytes up to which a chunk grows by further appends; zero: chunkBytes
}

type chunk struct {
	entries []core.Entry
	bytes   int
}

func (c *chunk) first() core.Index { return c.entries[0].Index }

// firstCached returns the first index in memory, or last+1 if no entry is.
func (l *raftLog) firstCached() core.Index {
	if len(l.chunks) == 0 {
		return l.last.Index + 1
	}
	return l.chunks[0].first()
}

// chunkOf returns the number of the chunk that holds index i, which must be in memory.
func (l *raftLog) chunkOf(i core.Index) int {
	if n := len(l.chunks) - 1; i >= l.chunks[n].first() {
		return n // the usual case
	}
	n, found := slices.BinarySearchFunc(l.chunks, i, func(c chunk, i core.Index) int {
		return cmp.Compare(c.first(), i)
	})
	if !found {
		n--
	}
	return n
}

// term returns the term of the entry at i, or that of start. It returns core.ErrCompacted below
// start, core.ErrUnavailable beyond last, and errors of the disk.
func (l *raftLog) term(i core.Index) (core.Term, error) {
	switch {
	case i == l.last.Index:
		return l.last.Term, nil
	case i == l.start.Index:
		return l.start.Term, nil
	case i < l.start.Index:
		return 0, core.ErrCompacted
	case i > l.last.Index:
		return 0, core.ErrUnavailable
	case i == l.anchor.Index:
		return l.anchor.Term, nil
	case i < l.firstCached():
		return l.disk.Term(i)
	}
	c := &l.chunks[l.chunkOf(i)]
	return c.entries[i-c.first()].Term, nil
}

// slice returns entries from lo to hi-1 and their size. It returns at least one entry, and more
// only up to maxBytes in total. It may stop early where the entries in memory begin. It requires
// start < lo < hi ≤ last+1.
func (l *raftLog) slice(lo, hi core.Index, maxBytes int) ([]core.Entry, int, error) {
	if lo <= l.start.Index {
		return nil, 0, core.ErrCompacted
	}
	if cached := l.firstCached(); lo < cached {
		return l.load(lo, min(hi, cached), maxBytes)
	}
	first := l.chunkOf(lo)
	at, bytes := lo, 0
	for n := first; at < hi && n < len(l.chunks); n++ {
		c := &l.chunks[n]
		for k := at - c.first(); k < core.Index(len(c.entries)) && at < hi; k++ {
			size := c.entries[k].Size()
			if at > lo && size > maxBytes-bytes {
				hi = at
				break
			}
			bytes += size
			at++
		}
	}
	c := &l.chunks[first]
	if end := at - c.first(); end <= core.Index(len(c.entries)) {
		return c.entries[lo-c.first() : end : end], bytes, nil
	}
	return l.join(first, lo, at), bytes, nil
}

// load reads entries from the disk and checks that the result begins at lo and ends below hi.
func (l *raftLog) load(lo, hi core.Index, maxBytes int) ([]core.Entry, int, error) {
	entries, err := l.disk.Entries(nil, lo, hi, max(0, maxBytes))
	if err != nil {
		return nil, 0, err
	}
	if len(entries) == 0 || entries[0].Index != lo || core.Index(len(entries)) > hi-lo {
		return nil, 0, fmt.Errorf("%w: asked for entries %d to %d, got %d of them",
			core.ErrCorrupt, lo, hi-1, len(entries))
	}
	bytes := 0
	for i := range entries {
		bytes += entries[i].Size()
	}
	return entries, bytes, nil
}

// join returns entries lo to hi-1, which begin in chunk n and span several, as one slice. It keeps
// the result, because the disk and the followers usually request the same range.
func (l *raftLog) join(n int, lo, hi core.Index) []core.Entry {
	if k := len(l.joined); k == 0 || lo < l.joined[0].Index || hi > l.joined[k-1].Index+1 {
		joined := make([]core.Entry, 0, hi-lo)
		for at := lo; at < hi; n++ {
			c := &l.chunks[n]
			end := min(hi-c.first(), core.Index(len(c.entries)))
			joined = append(joined, c.entries[at-c.first():end]...)
			at = c.first() + end
		}
		l.joined = joined
	}
	base := l.joined[0].Index
	return l.joined[lo-base : hi-base : hi-base]
}

// append adds entries, the first of which must have index last+1.
func (l *raftLog) append(entries []core.Entry) {
	if len(l.chunks) == 0 {
		l.anchor = l.last
	}
	for len(entries) > 0 {
		n, bytes := fit(entries)
		c := l.chunkFor(n, bytes)
		c.entries = append(c.entries, entries[:n]...)
		c.bytes += bytes
		l.bytes += bytes
		l.last = entries[n-1].Position
		entries = entries[n:]
	}
}

// fit returns how many of the entries to put into one chunk, and their size.
func fit(entries []core.Entry) (n, bytes int) {
	for n < len(entries) && n < maxChunkEntries {
		size := entries[n].Size()
		if n > 0 && bytes+size > chunkBytes {
			break
		}
		bytes += size
		n++
	}
	return n, bytes
}

// chunkFor returns a chunk with room for n more entries: the last one or a new one. A new chunk has
// twice the capacity of the last unless that was full by bytes. So an idle group uses little
// memory, and under load few ranges span several chunks.
func (l *raftLog) chunkFor(n, bytes int) *chunk {
	size := minChunkEntries
	if k := len(l.chunks); k > 0 {
		c := &l.chunks[k-1]
		hasRoom := c.bytes+bytes <= cmp.Or(l.chunkLimit, chunkBytes)
		if len(c.entries)+n <= cap(c.entries) && hasRoom {
			return c
		}
		size = max(size, len(c.entries)+n)
		if hasRoom {
			size = max(size, 2*cap(c.entries))
		}
		size = min(maxChunkEntries, size)
	}
	l.chunks = append(l.chunks, chunk{entries: make([]core.Entry, 0, max(n, size))})
	return &l.chunks[len(l.chunks)-1]
}

// truncate removes the entries after the position before, which becomes last.
func (l *raftLog) truncate(before core.Position) {
	from := before.Index + 1
	for len(l.chunks) > 0 {
		n := len(l.chunks) - 1
		c := &l.chunks[n]
		keep := 0
		if from > c.first() {
			keep = int(min(from-c.first(), core.Index(len(c.entries))))
		}
		for i := range c.entries[keep:] {
			size := c.entries[keep+i].Size()
			c.bytes -= size
			l.bytes -= size
		}
		if keep > 0 {
			c.entries = c.entries[:keep:keep]
			break
		}
		l.chunks = slices.Delete(l.chunks, n, n+1)
	}
	if l.anchor.Index >= from {
		l.anchor = before
	}
	l.joined = nil
	l.last = before
	l.durable = min(l.durable, before.Index)
	l.unwritten = min(l.unwritten, from)
}

// reset makes the log empty, starting after at. Nothing of the new log is durable.
func (l *raftLog) reset(at core.Position) {
	*l = raftLog{disk: l.disk, start: at, last: at, unwritten: at.Index + 1, chunkLimit: l.chunkLimit}
}

// compact removes the entries up to and including at.
func (l *raftLog) compact(at core.Position) {
	l.start = at
	l.dropChunks(func(c *chunk) bool { return c.entries[len(c.entries)-1].Index <= at.Index })
}

// evict removes the oldest chunks from memory while they hold more than limit bytes, up to index
// done.
func (l *raftLog) evict(limit int, done core.Index) {
	if l.bytes <= limit {
		return
	}
	l.dropChunks(func(c *chunk) bool {
		return l.bytes-c.bytes >= limit && c.entries[len(c.entries)-1].Index <= done
	})
}

// dropChunks removes chunks from the front as long as old returns true.
func (l *raftLog) dropChunks(old func(*chunk) bool) {
	n := 0
	for n < len(l.chunks) && old(&l.chunks[n]) {
		l.bytes -= l.chunks[n].bytes
		n++
	}
	if n > 0 {
		l.chunks = slices.Delete(l.chunks, 0, n)
		l.joined = nil
	}
}

// lastAtMost returns the last position in [lo, hi] whose term is at most t, or the position at lo
// if there is none. It requires lo ≥ start. Terms never decrease along a log, so it is a binary
// search.
func (l *raftLog) lastAtMost(t core.Term, lo, hi core.Index) (core.Position, error) {
	for lo < hi {
		middle := lo + (hi-lo+1)/2
		at, err := l.term(middle)
		if err != nil {
			return core.Position{}, err
		}
		if at <= t {
			lo = middle
		} else {
			hi = middle - 1
		}
	}
	at, err := l.term(lo)
	return core.Position{Term: at, Index: lo}, err
}

// entry returns the entry at i, start < i ≤ last.
func (l *raftLog) entry(i core.Index) (core.Entry, error) {
	entries, _, err := l.slice(i, i+1, 0)
	if err != nil {
		return core.Entry{}, err
	}
	return entries[0], nil
}

var errEntries = errors.New("raft: entries are not consecutive")

// checkEntries returns an error unless entries can follow prev in the log of a node whose term is
// term.
func checkEntries(prev core.Position, entries []core.Entry, term core.Term) error {
	for i := range entries {
		e := &entries[i]
		switch {
		case e.Index != prev.Index+1 || e.Term < prev.Term || e.Term == 0 || e.Term > term:
			return fmt.Errorf("%w: %v after %v in term %d", errEntries, e.Position, prev, term)
		case !e.Kind.Valid():
			return fmt.Errorf("%w: entry %d has kind %v", errEntries, e.Index, e.Kind)
		case e.Kind == core.EntryMembership:
			if _, err := decodeMembership(e); err != nil {
				return err
			}
		}
		prev = e.Position
	}
	return nil
}
