package wal

import (
	"time"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Zeros make appends to a segment faster: on ext4 a write and fdatasync of 4 KiB take 0.18 ms in a
// file of zeros, 0.28 ms in a preallocated one (each sync commits the used extent to the journal),
// and 0.31 ms at the end of a growing file. They are not needed for durability.
//
// The sync of a Write waits behind the zeros that the disk is writing, and all replicas make their
// next segments at the same index. So the zeros are written in pieces, with rests between them
// while there are Writes. What is left when the segment is needed stays preallocated.
const (
	zeroPiece    = 1 << 20
	restRatio    = 3 // a rest is so many times as long as its piece
	maxRest      = 100 * time.Millisecond
	lastFraction = 8 // the zeros end when less than this fraction of the active segment is free
)

// zeroPace is called between two pieces of zeros, and reports whether to continue.
type zeroPace func() bool

// atOnce is the zeroPace for a caller that waits.
func atOnce() bool { return true }

// reserve extends a new file to its full length, which detects a full disk early, and syncs it.
// Without a pace it writes no zeros.
func reserve(f vfs.File, size int64, pace zeroPace) error {
	if err := f.Preallocate(0, size); err != nil {
		return fullError(err)
	}
	if pace == nil {
		return syncError(f.Sync())
	}
	zeros := make([]byte, min(size, zeroPiece))
	for off := int64(0); off < size && (off == 0 || pace()); off += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(size-off, int64(len(zeros)))], off); err != nil {
			return fullError(err)
		}
		if err := f.Sync(); err != nil {
			return syncError(err)
		}
	}
	return nil
}

// besideWrites returns the zeroPace of maintain.
func (l *Log) besideWrites() zeroPace {
	if l.wake == nil {
		return atOnce
	}
	began, written := time.Now(), l.written.Load()
	return func() bool {
		if now := l.written.Load(); now != written {
			written = now
			l.pool.rest(min(restRatio*time.Since(began), maxRest))
		}
		began = time.Now()
		l.mu.RLock()
		defer l.mu.RUnlock()
		size := l.active().size
		return !l.closed && !l.pool.isAwaited() && size-l.end.at >= size/lastFraction
	}
}
