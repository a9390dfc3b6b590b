package wal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
)

// Limits and defaults.
const (
	defaultSegmentBytes = 64 << 20
	defaultRecordBytes  = 64 << 20
	minSegmentBytes     = 4 << 10
	maxSegmentBytes     = 1 << 30 // offsets and lengths in a segment have 32 bits
	maxFrameBytes       = 1 << 30 // larger Writes are refused
	maxGroupEntries     = 1 << 28 // between Start and Last of one group
	maxSpares           = 2       // old files kept for reuse
	firstFraction       = 16      // the first segment has SegmentBytes/firstFraction
	growthFactor        = 4       // each segment is this many times larger, up to SegmentBytes
	freeFraction        = 8       // a new segment takes at most this fraction of the free space
	diskFraction        = 64      // and of the disk, so that two fit well into its reserve
	meanFrames          = 16      // number of frames in the mean length
	largeFrame          = 64 << 10
)

// Errors that a CorruptError or a failing Open may wrap.
var (
	// ErrVersion is returned by Open, Verify and Dump for a log of a version they cannot read.
	ErrVersion = errors.New("wal: unknown version")
	// ErrForeign is wrapped if a file is not a segment of this log.
	ErrForeign = errors.New("wal: not a segment of this log")
	// ErrMissing is wrapped if a segment is missing.
	ErrMissing = errors.New("wal: segment is missing")
)

// Config configures a Log. The zero value is suitable for a server.
type Config struct {
	// SegmentBytes is the length of a segment. It may change between Opens. The first segment of a
	// new log is a sixteenth as long, and later ones grow. Default 64 MiB, at least 4 KiB, at most
	// 1 GiB. Segments are shorter while less than eight times as much is free on the disk, and on
	// a disk of less than 64 times that size.
	SegmentBytes int64
	// MaxRecordBytes bounds the Data of an entry. Default 64 MiB.
	MaxRecordBytes int
	// Inline creates and removes segments within Write, which is deterministic. Default: a
	// goroutine does it, and Write does not wait for it. With Inline, only Log.Tidy shrinks an
	// idle log.
	Inline bool
	// BlockingSync calls fdatasync from the goroutine of Write. Default: on Linux the kernel runs it
	// (io_submit), so that no thread blocks; if the system refuses that, the Log logs it and blocks.
	BlockingSync bool
	// Salt makes the checksums of this log unique, so that a copy of a record in an old segment or in
	// a user's data does not verify. Default: random.
	Salt uint64
	// Logger logs crashes, damage and failed maintenance. Default: slog.Default.
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	if c.SegmentBytes == 0 {
		c.SegmentBytes = defaultSegmentBytes
	}
	c.SegmentBytes = alignUp(min(max(c.SegmentBytes, minSegmentBytes), maxSegmentBytes))
	if c.MaxRecordBytes == 0 {
		c.MaxRecordBytes = defaultRecordBytes
	}
	c.MaxRecordBytes = min(c.MaxRecordBytes, maxFrameBytes/2)
	if c.Salt == 0 {
		var random [8]byte
		rand.Read(random[:]) // never returns an error
		c.Salt = binary.LittleEndian.Uint64(random[:])
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c
}
