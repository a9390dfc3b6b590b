package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
)

// storage keeps what must survive a crash. The file "log" holds each record as one line of
// JSON: the disk ID, and then hard state, entries, snapshots and compactions in the order in which
// raft requested them. The body of each snapshot has its own file. A real program would also
// protect both with checksums, sync the directory after it has saved a body, and remove what is
// compacted.
//
// It implements raft.Log.
type storage struct {
	dir     string
	log     *os.File
	disk    core.DiskID
	state   core.State   // the result of all updates
	entries []core.Entry // from state.Start.Index+1 on
}

// record is a line of the log: an update, or the disk ID. The ID is in the log, and not in a file
// of its own, so that it cannot outlive the votes and entries that it stands for.
type record struct {
	*core.Update
	Disk core.DiskID `json:",omitzero"`
}

// openStorage reads the log again. A crash may have cut off the last line: raft was not told that
// it is durable, so no other node relies on it.
func openStorage(dir string, members core.Membership) (*storage, error) {
	s := &storage{dir: dir}
	s.state.Snapshot.Membership = members
	name := filepath.Join(dir, "log")
	data, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	data = data[:bytes.LastIndexByte(data, '\n')+1]
	for line := range bytes.Lines(data) {
		var r record
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("read log: %w", err)
		}
		s.load(r)
	}
	if s.log, err = os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
		return nil, err
	}
	if err := s.log.Truncate(int64(len(data))); err != nil {
		return nil, err
	}
	if _, err := s.log.Seek(0, io.SeekEnd); err != nil {
		return nil, err
	}
	if s.disk == 0 { // the log is new, or was written without an ID
		if err := s.nameDisk(); err != nil {
			return nil, fmt.Errorf("store disk ID: %w", err)
		}
	}
	return s, nil
}

// nameDisk draws the disk ID, and makes it durable together with the names of the log and its
// directory. The ID is random, so that no later log of this node has it again.
func (s *storage) nameDisk() error {
	if err := errors.Join(syncDir(s.dir), syncDir(filepath.Dir(s.dir))); err != nil {
		return err
	}
	return s.write(record{Disk: core.DiskID(1 + rand.Int64N(math.MaxInt64))})
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// write appends a record to the log and waits until it is durable.
func (s *storage) write(r record) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if _, err := s.log.Write(append(line, '\n')); err != nil {
		return err
	}
	if err := s.log.Sync(); err != nil {
		return err
	}
	s.load(r)
	return nil
}

// load applies a record to what storage keeps in memory.
func (s *storage) load(r record) {
	if r.Disk != 0 {
		s.disk = r.Disk
	}
	if r.Update != nil {
		s.update(*r.Update)
	}
}

// update applies the parts of an update in the order that core.Update prescribes.
func (s *storage) update(u core.Update) {
	if u.Install != nil { // a snapshot from the leader replaces the log
		s.state.Start, s.state.Snapshot, s.entries = u.Install.Position, *u.Install, nil
	}
	if u.Hard.Term > 0 {
		s.state.Hard = u.Hard
	}
	if len(u.Entries) > 0 { // they also replace entries that conflict with the leader's
		keep := u.Entries[0].Index - s.state.Start.Index - 1
		s.entries = append(s.entries[:keep:keep], u.Entries...)
	}
	if u.Snapshot != nil {
		s.state.Snapshot = *u.Snapshot
	}
	if n := u.Compact; n > s.state.Start.Index {
		n -= s.state.Start.Index
		s.state.Start, s.entries = s.entries[n-1].Position, s.entries[n:]
	}
	s.state.Last = s.state.Start
	if n := len(s.entries); n > 0 {
		s.state.Last = s.entries[n-1].Position
	}
}

// Entries implements raft.Log.
func (s *storage) Entries(
	dst []core.Entry, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	first := s.state.Start.Index + 1
	if lo < first {
		return dst, core.ErrCompacted
	}
	for _, e := range s.entries[lo-first : hi-first] {
		if maxBytes -= e.Size(); maxBytes < 0 && e.Index > lo {
			break // but at least one
		}
		dst = append(dst, e)
	}
	return dst, nil
}

// Term implements raft.Log.
func (s *storage) Term(i core.Index) (core.Term, error) {
	switch start := s.state.Start; {
	case i < start.Index:
		return 0, core.ErrCompacted
	case i == start.Index:
		return start.Term, nil
	default:
		return s.entries[i-start.Index-1].Term, nil
	}
}

func (s *storage) bodyName(at core.Position) string {
	return filepath.Join(s.dir, fmt.Sprintf("snapshot-%d-%d", at.Term, at.Index))
}

// saveBody makes the body of a snapshot durable.
func (s *storage) saveBody(at core.Position, body []byte) error {
	f, err := os.Create(s.bodyName(at))
	if err != nil {
		return err
	}
	_, err = f.Write(body)
	return errors.Join(err, f.Sync(), f.Close())
}

func (s *storage) body(at core.Position) ([]byte, error) { return os.ReadFile(s.bodyName(at)) }
