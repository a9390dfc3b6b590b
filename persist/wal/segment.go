package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// segment is one file of the log.
type segment struct {
	header
	sum  uint32 // of the header
	path string
	file vfs.File
	live int64        // bytes of entry records that the index points to
	refs atomic.Int32 // by the index and by each read in progress; the last release closes the file

	isDamaged atomic.Bool // see Repair; its file is not reused

	// isStale means that the file may have entries that the log has not: see erase.go.
	isStale atomic.Bool

	// Guarded by Log.writing; see pages.go.
	isAppended bool  // a frame was written since the file was opened or reused
	unusedEnd  int64 // no summary or proof begins before this offset

	// Set by recovery.
	patches       []patch // see rebuild.go
	needsPrevious bool    // its checkpoint is damaged, so the log must not begin with it
}

func (s *segment) release() error {
	if s.refs.Add(-1) == 0 && s.file != nil {
		return s.named(s.file.Close())
	}
	return nil
}

// named gives an error of the file its present path. A file keeps the path by which it was opened,
// which for most segments is a temporary one.
func (s *segment) named(err error) error { return withPath(err, s.path) }

func withPath(err error, path string) error {
	if e, ok := err.(*fs.PathError); ok {
		return &fs.PathError{Op: e.Op, Path: path, Err: e.Err}
	}
	return err
}

// proofAt returns the offset of the proof.
func (s *segment) proofAt() int64 { return s.size&^(frameAlign-1) - frameHeader }

// corrupt returns a *core.CorruptError for an offset.
func (s *segment) corrupt(off int64, err error) error {
	return &core.CorruptError{Path: s.path, Offset: off, Err: err}
}

// openSegment opens a segment by open, which is Open or OpenReadWrite of a file system.
func (r *recovery) openSegment(
	open func(string) (vfs.File, error), dir string, number uint64,
) (*segment, error) {
	s := &segment{path: filepath.Join(dir, segmentName(number))}
	s.refs.Store(1)
	s.isStale.Store(number > 1) // its file may have been reused
	var err error
	if s.file, err = open(s.path); err != nil {
		return nil, fmt.Errorf("open segment: %w", err)
	}
	buf := make([]byte, firstFrame)
	if err := readFull(s.file, buf, 0); err != nil {
		return nil, errors.Join(s.fault(0, err), s.file.Close())
	}
	if s.header, s.sum, err = decodeHeader(buf); err == nil && s.number != number {
		err = fmt.Errorf("%w: it is number %d", ErrForeign, s.number)
	} else if err != nil && !errors.Is(err, ErrVersion) && r.tolerates &&
		s.rebuildHeader(buf, number) {
		r.found, r.rebuilt = append(r.found, s.corrupt(0, err)), append(r.rebuilt, s)
		err = nil
	}
	switch {
	case errors.Is(err, ErrVersion):
		err = fmt.Errorf("open segment %s: %w", s.path, err)
	case err != nil:
		err = s.corrupt(0, err)
	default:
		s.unusedEnd = s.proofAt() - summaryFixed - maxSummaryBytes
		return s, nil
	}
	return nil, errors.Join(err, s.file.Close())
}

// fault returns the error of a failed read: a *core.CorruptError if the file is too short, else
// err.
func (s *segment) fault(off int64, err error) error {
	if errors.Is(err, io.EOF) {
		return s.corrupt(off, fmt.Errorf("unexpected end of file: %w", err))
	}
	return fmt.Errorf("read segment: %w", s.named(err))
}

// readFull fills buf or returns an error.
func readFull(r io.ReaderAt, buf []byte, off int64) error {
	if n, err := r.ReadAt(buf, off); n < len(buf) {
		return err
	}
	return nil
}

// syncError wraps the error of a sync in core.ErrSync: nothing is retried on that disk.
func syncError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", core.ErrSync, err)
}

// fullError wraps the error of a full disk in core.ErrFull. It is used for new files, which are
// removed after an error, and for unfinished frames, so that the Write may be retried. It is not
// used for failed syncs.
func fullError(err error) error {
	if vfs.IsFull(err) {
		return fmt.Errorf("%w: %w", core.ErrFull, err)
	}
	return err
}

// makeSegment makes a segment durably, from a spare if there is one. It syncs the header before it
// renames the file, so that a file with the name of a segment always has a valid header.
func makeSegment(
	fsys vfs.FS, dir string, h header, spare *segment, pace zeroPace,
) (*segment, error) {
	s := &segment{header: h, path: filepath.Join(dir, segmentName(h.number))}
	s.refs.Store(1)
	from := s.path + temporary
	var err error
	if spare != nil {
		from, s.file, s.size = spare.path, spare.file, spare.size
		s.isStale.Store(true)
	} else if s.file, err = fsys.Create(from); err == nil {
		err = reserve(s.file, h.size, pace)
	} else {
		err = fullError(err)
	}
	var sector []byte
	sector, s.sum = s.encode()
	if err == nil {
		_, err = s.file.WriteAt(sector, 0)
		err = fullError(withPath(err, from))
	}
	if err == nil {
		err = syncError(withPath(s.file.Sync(), from))
	}
	if err == nil {
		err = fullError(fsys.Rename(from, s.path))
	}
	if err == nil {
		err = syncError(fsys.SyncDir(dir))
	}
	if err == nil {
		pagecache.DropFrom(s.file, 0) // so that the first Write need not wait for that
		s.unusedEnd = s.proofAt()
		return s, nil
	}
	if s.file != nil {
		err = errors.Join(err, s.file.Close(), fsys.Remove(from))
	}
	return nil, fmt.Errorf("create segment %s of %d bytes: %w", s.path, h.size, err)
}
