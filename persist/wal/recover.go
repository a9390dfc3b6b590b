package wal

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// How recovery distinguishes the end of a log from damage.
//
// A frame is written only after the previous one is durable. So a crash can damage one frame only:
// the last one, which was not acknowledged. The log ends at the first frame that does not verify,
// if both conditions hold. Otherwise the log is damaged: Open returns a *core.CorruptError and
// changes no file, unless it can read past the damage (damage.go).
//
//  1. No later frame was written: the rest of the segment has no header of a later frame, and the
//     next segment does not begin with a frame. If there is a header at the end itself, it belongs
//     to the next frame.
//  2. The segment may end there: it is not sealed without a successor, and if the file is shorter
//     than its header says, only unused space is missing.
//
// A next segment is made before it is needed, so an empty one may follow.
//
// So each batch proves that the previous one was durable. The last one has a separate proof (see
// format.go), which is written by Close, by Open after a crash, and after a pause of proveAfter
// without writes. Its sync delays no Write.
//
// One case remains. If a log crashes before that proof, and its last batch is damaged, too, the
// batch may look like an unfinished write: Open drops it and logs a warning with its position.
// Dropped reports it if it seems complete (dropped.go). There are two alternatives:
//
//   - A second sync before each acknowledgement would double the time of every write.
//   - The replica could be barred from voting until a leader confirms its log, because it may have
//     forgotten acknowledged entries or its vote. But after a power cut during writes, this would
//     apply to all replicas, and no leader could be elected.
//
// Raft tolerates the lost batch like the loss of a replica's disk, as long as a majority of the
// others have the acknowledged entries. An operator who sees the warning without a crash should
// replace the disk.
//
// The last frame may be in the page cache only: its process was killed before the sync, or a sync
// has failed, in that process or in a later Open. A frame after it would leave a hole on the disk.
// Therefore Open syncs the segments that may hold it and evicts their pages before it reads them
// (package pagecache). A frame that has not reached the disk is then an unfinished write, and was
// never acknowledged. Acknowledged data is never overwritten, not even with the same bytes, because
// a power cut could then damage it.
//
// Not every file can be evicted, and OpenReadOnly evicts none. So revoke also wipes the header of a
// frame whose own sync has failed.

// end describes the end of the log.
type end struct {
	sequence uint64    // of the next frame; 0 before the first frame that is read
	chain    uint32    // head of the last frame
	kind     frameKind // of the last frame
	at       int64     // offset after the last frame
	cause    error     // why there is no frame; nil: nothing was written there
	torn     bool      // there is the header of an unfinished frame
}

// recovery reads a log.
type recovery struct {
	index
	end
	next   *segment // created, but not yet active
	proved uint64   // the next sequence if there is a proof of the last batch, else 0
	visit  func(s *segment, off int64, f frame, body []byte) error

	dropped error // see checker.Dropped

	tolerates   bool          // it reads past damage: see damage.go
	found       []error       // that damage
	rebuilt     []*segment    // those with a damaged header
	restated    []restated    // see summary.go
	compactions []core.Update // remove the entries that are missing, and not needed
}

// numbers returns the numbers of the segments in a directory, ascending.
func numbers(fsys vfs.FS, dir string) ([]uint64, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list segments: %w", err)
	}
	var list []uint64
	for _, name := range names {
		if !strings.HasSuffix(name, suffix) || vfs.IsIncidental(name) {
			continue
		}
		number, ok := segmentNumber(name)
		if !ok || number == 0 || number > 1<<32-1 {
			return nil, &core.CorruptError{Path: filepath.Join(dir, name), Offset: -1,
				Err: fmt.Errorf("%w: not a segment name", ErrForeign)}
		}
		list = append(list, number)
	}
	slices.Sort(list)
	return list, nil
}

// missing returns the *core.CorruptError for a missing segment.
func missing(dir string, number uint64, err error) error {
	return &core.CorruptError{Path: filepath.Join(dir, segmentName(number)), Offset: -1, Err: err}
}

// run reads the segments. Their files stay open, even after an error: see closeFiles.
func (r *recovery) run(open func(string) (vfs.File, error), dir string, list []uint64) error {
	r.groups = map[core.GroupID]*group{}
	for i, number := range list {
		if i > 0 && number != list[i-1]+1 {
			return missing(dir, list[i-1]+1, ErrMissing)
		}
		s, err := r.openSegment(open, dir, number)
		if err != nil {
			return err
		}
		r.segments = append(r.segments, s)
	}
	if err := r.compareLogs(); err != nil || len(list) == 0 {
		return err
	}
	all := r.segments
	for i, s := range all {
		r.segments = all[:i+1]
		done, err := r.segment(s, all[i+1:])
		if err != nil {
			r.segments = all
			return err
		}
		if done {
			break
		}
	}
	used := len(r.segments)
	if used > 1 && r.at == firstFrame {
		used--
	}
	r.segments = slices.Clip(all[:used])
	if used < len(all) {
		r.next = all[used]
	}
	if r.gap != nil {
		return r.gap.err
	}
	r.compactions = r.settle(r.absent(dir))
	for _, id := range r.ids() {
		if err := r.damage(id); err != nil && (id == core.DefaultGroup || !r.tolerates) {
			return err
		}
	}
	r.pinLosses()
	return nil
}

// compareLogs checks that the segments are of one log. Those with a damaged header get its id;
// their frames must still continue the others.
func (r *recovery) compareLogs() error {
	at := slices.IndexFunc(r.segments, func(s *segment) bool { return !slices.Contains(r.rebuilt, s) })
	for _, s := range r.segments {
		want := r.segments[max(at, 0)].log
		if slices.Contains(r.rebuilt, s) {
			s.log = want
		} else if s.log != want {
			return s.corrupt(0, fmt.Errorf("%w: got log %x, want %x", ErrForeign, s.log, want))
		}
	}
	return nil
}

// absent returns the function that reports an error for the segment before the first one, and adds
// it to found.
func (r *recovery) absent(dir string) func(error) error {
	return func(err error) error {
		r.found = append(r.found, missing(dir, r.segments[0].number-1, err))
		return r.found[len(r.found)-1]
	}
}

// closeFiles closes the files of segments, which may be listed twice.
func closeFiles(segments []*segment) {
	for i, s := range segments {
		if s != nil && !slices.Contains(segments[:i], s) {
			s.release() // an error is harmless: all writes are synced
		}
	}
}

// segment applies the frames of one segment. done reports whether the log ends in it.
func (r *recovery) segment(s *segment, after []*segment) (done bool, err error) {
	c, err := newScanner(s)
	if err != nil {
		return false, err
	}
	if s.number == 1 {
		r.sequence = 1
	}
	for r.kind != frameSeal || c.at == firstFrame {
		if err := r.restate(c); err != nil {
			return false, err
		}
		off := c.at
		f, body, err := c.next(r.end)
		if errors.Is(err, errBroken) {
			err = r.stop(c, f, err, after)
			if !r.tolerates || !errors.Is(err, core.ErrCorrupt) {
				return true, err
			}
			if isLast, err := r.tolerate(c, after, err); isLast || err != nil {
				return err != nil, err
			}
			continue
		}
		if err == nil {
			err = r.frame(s, off, f, body)
		}
		if err != nil {
			return false, err
		}
		r.end = end{sequence: f.sequence + 1, chain: f.head, kind: f.kind, at: c.at}
	}
	if len(after) == 0 {
		return false, missing(filepath.Dir(s.path), s.number+1, ErrMissing)
	}
	return false, nil
}

// firstOf returns the header of the first frame of a segment, or zero if it has none.
func firstOf(s *segment) (frame, error) {
	if s.file == nil {
		return frame{}, nil
	}
	c, err := newScanner(s)
	if err != nil {
		return frame{}, err
	}
	f, _, err := c.peek(firstFrame)
	return f, err
}

// frame applies one frame.
func (r *recovery) frame(s *segment, off int64, f frame, body []byte) error {
	if r.visit != nil {
		if err := r.visit(s, off, f, body); err != nil {
			return err
		}
	}
	first := r.kind == 0
	if (off == firstFrame) != (f.kind == frameCheckpoint) {
		return s.corrupt(off, fmt.Errorf("%w: %v frame at %d", errRecord, f.kind, off))
	}
	if err := r.applyFrame(s, off, f, body, first); err != nil {
		return s.corrupt(off, err)
	}
	return nil
}

// applyFrame applies the records of a frame at off.
func (x *index) applyFrame(s *segment, off int64, f frame, body []byte, first bool) error {
	if f.kind == frameCheckpoint {
		return x.checkpoint(body, f.records, first)
	}
	for off += frameHeader; len(body) > 0; {
		rec, rest, err := parseRecord(body)
		if err != nil {
			return err
		}
		if err := x.apply(s, off, &rec); err != nil {
			return err
		}
		off, body = off+int64(rec.slot.length), rest
	}
	return nil
}

// stop checks whether the log may end at c.at, where the bytes are not a valid frame because of
// cause. f is the header there, if any.
func (r *recovery) stop(c *scanner, f frame, cause error, after []*segment) error {
	damaged := func(proof string, args ...any) error {
		return c.s.corrupt(c.at, fmt.Errorf("%w; "+proof, append([]any{cause}, args...)...))
	}
	if c.at == firstFrame && r.kind == 0 && c.s.number != 1 {
		return damaged("and there is no earlier segment")
	}
	for i, s := range after {
		first, err := firstOf(s)
		if err != nil {
			return err
		}
		if first.kind != 0 || i > 0 || c.at == firstFrame {
			return damaged("but %s follows", s.path)
		}
	}
	if f.kind != 0 && !r.isFollowedBy(f) {
		return damaged("and the data there is not an interrupted write")
	}
	off, found, err := c.later(r.sequence)
	if err != nil {
		return err
	}
	if found {
		return damaged("but there is a later one at %d", off)
	}
	proof, found, err := c.peek(c.s.proofAt())
	if err != nil {
		return err
	}
	if r.kind == frameProof || found && proof.sequence == r.sequence {
		r.proved = r.sequence
	}
	clean, err := c.untouched()
	if err != nil {
		return err
	}
	clean = clean || r.proved > 0
	if c.limit < c.s.size && !clean {
		return damaged("and the file has %d of its original %d bytes", c.limit, c.s.size)
	}
	if r.at, r.torn = c.at, f.kind != 0; r.torn || !clean {
		r.cause = cause
	}
	r.dropped = c.droppedAt(r.end, f, cause)
	return nil
}

// untouched reports whether nothing was ever written at c.at.
func (c *scanner) untouched() (bool, error) {
	if c.at+frameHeader > c.limit {
		return false, nil
	}
	buf, err := c.bytes(c.at, frameHeader)
	return err == nil && [frameHeader]byte(buf) == [frameHeader]byte{}, err
}
