package wal

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/change"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Write implements core.Store: one frame, one write, one sync.
func (l *Log) Write(batch []core.Update) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	switch {
	case l.closed:
		return core.ErrClosed
	case l.failed != nil:
		return fmt.Errorf("%w: %w", core.ErrPoisoned, l.failed)
	case len(batch) == 0:
		return nil
	}
	l.mu.RLock()
	l.failed = l.syncFailure
	l.mu.RUnlock()
	if l.failed != nil {
		return l.failed
	}
	length, err := l.check(batch)
	if err != nil {
		return err
	}
	needsProof := l.proved == l.end.sequence
	if err := l.write(batch, length); errors.Is(err, core.ErrFull) {
		return err // the log holds nothing of the batch
	} else if err != nil {
		l.failed = err
		return err
	}
	l.written.Add(length)
	needsTidying := false
	for i := range batch {
		needsTidying = needsTidying || removes(&batch[i]) && !l.untidy.Swap(true)
	}
	l.wakeMaintenance(needsProof || needsTidying)
	return nil
}

// check plans the batch, and returns an upper bound of the length of its records.
func (l *Log) check(batch []core.Update) (length int64, err error) {
	if err := l.plan.Make(&l.index, batch); err != nil {
		return 0, err
	}
	for i := range batch {
		entries := batch[i].Entries
		for j := range entries {
			if len(entries[j].Data) > l.config.MaxRecordBytes {
				return 0, change.TooLarge("entry %d has %d bytes, limit %d",
					entries[j].Index, len(entries[j].Data), l.config.MaxRecordBytes)
			}
		}
		if n := len(entries); n > 0 && entries[n-1].Index-l.plan.Start(i).Index > maxGroupEntries &&
			entries[n-1].Index > l.plan.Start(i).Index {
			return 0, change.TooLarge("group %d holds more than %d entries", batch[i].Group, maxGroupEntries)
		}
		if length += updateBytes(&batch[i]); length > maxFrameBytes {
			return 0, change.TooLarge("the batch has more than %d bytes", maxFrameBytes)
		}
	}
	return length, nil
}

// reserved is the space that batches leave free in a segment: for the seal, and for the last sector
// with the proof.
const reserved = frameHeader + firstFrame

// room returns the space for a batch in the active segment.
func (l *Log) room() int64 { return l.active().size - l.end.at - reserved }

// makeRoom makes sure that the active segment takes a frame that needs this much room.
func (l *Log) makeRoom(need int64) error {
	if l.end.kind == frameSeal { // the disk was full after the seal
		if err := l.checkpoint(); err != nil {
			return err
		}
	}
	if l.room() < need {
		return l.rotate(need)
	}
	return nil
}

func (l *Log) write(batch []core.Update, length int64) error {
	forCleaning := l.roomForCleaning(frameRoom(length))
	err := l.makeRoom(frameRoom(length) + forCleaning)
	if errors.Is(err, core.ErrFull) && forCleaning > 0 { // the batch may free space
		err = l.makeRoom(frameRoom(length))
	}
	if err != nil {
		return err
	}
	b := &l.builder
	b.reset(l.end.chain)
	l.clean(l.room()-frameRoom(length), length)
	for i := range batch {
		b.update(&batch[i], l.plan.Start(i))
		if batch[i].Remove {
			l.cleaner.stuck = 0
		}
	}
	if err := l.append(frameBatch); err != nil {
		l.cleaner.scan = nil // it has passed entries that were not moved
		return err
	}
	l.retire()
	return nil
}

// roomForCleaning returns the room that a frame of this length gets for the next record of clean.
// A new segment for that record may take at most half of the free space. The rest is left to
// snapshots, without which no entry is ever removed.
func (l *Log) roomForCleaning(frame int64) int64 {
	need := alignUp(l.cleaner.need)
	if need == 0 || l.room() >= frame+need || l.pool.hasNext(frame+need) {
		return need
	}
	if free, size := vfs.SpaceOf(l.fs, l.dir); size > 0 && uint64(frame+need) > free/2 {
		return 0
	}
	return need
}

var errRoom = errors.New("frame exceeds its reserved space")

// append writes the frame in the builder, syncs and applies it. It returns errRoom, without a
// write, if the frame is longer than its calculated room, and core.ErrFull if the disk has no space
// for it.
func (l *Log) append(kind frameKind) error {
	s, off := l.active(), l.end.at
	f := l.builder.frame(kind, l.end.sequence, s, off)
	room := l.room()
	if kind == frameSeal {
		room += frameHeader
	}
	if n := int64(len(l.builder.buf)); n > room {
		return fmt.Errorf("%w: %v of %d bytes at %d of %s, room for %d",
			errRoom, kind, n, off, s.path, room)
	}
	err := s.writeFrame(&l.builder, off)
	if vfs.IsFull(err) && s.lacks(l.builder.buf[:frameHeader+f.length], off) {
		l.refused.Store(true)
		return fmt.Errorf("write to the log: %w", fullError(s.named(err)))
	}
	if err != nil {
		s.revoke(off)
		return fmt.Errorf("write to the log: %w", s.named(err))
	}
	if err := l.syncer.sync(s.file); err != nil {
		s.revoke(off)
		return fmt.Errorf("sync the log: %w", s.named(err))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	body := l.builder.buf[frameHeader:][:f.length]
	if err := l.index.applyFrame(s, off, f, body, false); err != nil {
		return fmt.Errorf("apply the written batch: %w", err)
	}
	l.end = end{sequence: f.sequence + 1, chain: f.head, kind: kind,
		at: off + frameRoom(int64(f.length))}
	// An attempt to make a segment briefly occupies the free space, which a snapshot may need. So
	// after a failed attempt, the next one waits until a segment was removed, a Write needs it, or a
	// refused frame fits.
	mayFit := l.refused.Swap(false) || !l.short.Load()
	l.wanted = l.wanted || l.end.at > s.size/2 && mayFit && l.pool.peekNext() == nil
	l.meanFrame += (int64(len(l.builder.buf)) - l.meanFrame) / meanFrames
	return nil
}

// lacks reports whether the end of a frame at off is certainly not in the file.
//
// A file system that copies on write, such as btrfs, needs free space even to overwrite a segment.
// The part of a frame that has fitted is an unfinished write, which recovery drops and the next
// frame overwrites. No sync has failed, so the log can continue.
func (s *segment) lacks(frame []byte, off int64) bool {
	var found [frameHeader]byte
	last := len(frame) - len(found)
	err := readFull(s.file, found[:], off+int64(last))
	return err == nil && found != [frameHeader]byte(frame[last:])
}

// revoke tries to wipe the header of a frame that may not be durable: see recover.go.
func (s *segment) revoke(off int64) {
	s.file.WriteAt(make([]byte, frameHeader), off) // ignore errors: the log is poisoned already
}

// prove writes the summary and the proof of the last frame, unless there is one. On a full disk it
// logs a warning and leaves the proof to a later call.
func (l *Log) prove() error {
	s, sequence := l.active(), l.end.sequence
	if l.proved == sequence || l.end.kind == frameSeal { // a seal proves the batch before it
		return nil
	}
	summary := l.encodeSummary()
	l.builder.reset(l.end.chain)
	l.builder.frame(frameProof, sequence, s, s.proofAt())
	at := s.proofAt() - int64(len(summary))
	s.unusedEnd = min(s.unusedEnd, at)
	_, err := s.file.WriteAt(append(summary, l.builder.buf...), at)
	if vfs.IsFull(err) {
		if l.postponed != sequence {
			l.config.Logger.Warn("the disk is full, so the log cannot mark its last write as complete "+
				"yet; no data is lost", "cause", s.named(err))
		}
		l.postponed = sequence
		return nil
	}
	if err != nil {
		return fmt.Errorf("mark the log's last write as complete: %w", s.named(err))
	}
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("sync the log after marking its last write as complete: %w", s.named(err))
	}
	l.proved = sequence
	return nil
}

// rotate seals the active segment and activates the next one, which has room for a frame of this
// length.
func (l *Log) rotate(frame int64) error {
	size := firstFrame + frameRoom(l.checkpointBytes()) + frame + reserved
	if err := l.ensureNext(size); err != nil {
		return err
	}
	l.builder.reset(l.end.chain)
	if err := l.append(frameSeal); err != nil {
		return err
	}
	return l.activate(l.pool.peekNext())
}

func (l *Log) checkpointBytes() (length int64) {
	for _, g := range l.index.groups {
		length += groupBytes(&g.State)
	}
	return length
}

// activate appends an empty segment to the log and writes its checkpoint.
func (l *Log) activate(s *segment) error {
	l.mu.Lock()
	l.index.segments = append(l.index.segments, s)
	if s == l.pool.peekNext() { // in the same step, so that Check and maintain always find the segment
		l.pool.takeNext()
		l.wanted = false
	}
	l.end.at = firstFrame // Check reads it under mu
	l.mu.Unlock()
	return l.checkpoint()
}

// checkpoint writes the first frame of the active segment.
func (l *Log) checkpoint() error {
	l.builder.groups(&l.index, l.end.chain)
	return l.append(frameCheckpoint)
}

// groups begins a frame with the states of all groups.
func (b *builder) groups(x *index, previous uint32) {
	b.reset(previous)
	for _, id := range x.ids() {
		b.group(id, &x.groups[id].State)
	}
}
