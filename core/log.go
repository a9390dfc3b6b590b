package core

import (
	"encoding/json"
	"errors"
	"fmt"
)

// LogRequest is the data of a RequestLog. It requests entries from the node's store or, with
// Snapshot, a piece of the body of that snapshot.
type LogRequest struct {
	From Index `json:"from,omitempty"` // first entry; zero: only the state of the log
	To   Index `json:"to,omitempty"`   // last entry

	Snapshot *Position `json:"snapshot,omitempty"` // the newest one, or a retained one
	Offset   int64     `json:"offset,omitempty"`   // in the body; past its end the reply is empty

	// Check has the node check all its files instead. The reply is empty, and follows the check and
	// its repairs, or is a Failure after 5 s. NodeStatus.Files has the result.
	Check bool `json:"check,omitempty"`

	// Purge has the node remove from its files the entries up to this index, and the states before
	// it. The reply follows the removal. It is empty, or for a named machine the JSON array of the
	// nodes that may have a replica, even a former one. After WaitMS it is a Failure that says what is
	// left. Only admins may ask for it, and only the node that has the replica.
	Purge  Index `json:"purge,omitempty"`
	WaitMS int64 `json:"wait_ms,omitempty"`
}

// LogPage is the reply to a LogRequest for entries, in JSON. A piece of a snapshot is returned as
// raw bytes, at most MaxBackupPiece.
type LogPage struct {
	State   State   `json:"state"`   // Hard.Commit is the commit index known to the node
	Entries []Entry `json:"entries"` // as many as fit in MaxLogPage, but at least one

	// Group is the real group of the log, which a replay needs. Zero: DefaultGroup.
	Group GroupID `json:"group,omitempty"`

	// Retained has the snapshots before that of State from which the node can replay, ascending.
	// Their bodies and entries can be requested too. It is empty in a page with entries.
	Retained []LogRange `json:"retained,omitempty"`
}

// LogRange is a snapshot, and the committed entries that follow it without a gap.
type LogRange struct {
	Snapshot  SnapshotMeta `json:"snapshot"`
	FirstTime int64        `json:"first_time_ns"` // of Snapshot, or of the first entry with one
	Last      Index        `json:"last"`
	LastTime  int64        `json:"last_time_ns"`
}

// RetainedLog says how far back a replica can replay its machine without a gap.
type RetainedLog struct {
	Index Index `json:"index"`   // the earliest state is that after this entry
	Time  int64 `json:"time_ns"` // of that entry
	Bytes int64 `json:"bytes"`   // of the files that are kept only for this; they count as free

	// KeepMS is the node's --history, and LacksMS is by how much less the log reaches back. Nothing
	// lacks in a log that reaches back to the creation or the restore of its machine.
	KeepMS  int64 `json:"keep_ms,omitempty"`
	LacksMS int64 `json:"lacks_ms,omitempty"`
}

// MaxLogPage limits the entries of a LogPage after the first, by Entry.Size.
const MaxLogPage = 256 << 10

// ErrLogPage is returned by DecodeLogPage for invalid data.
var ErrLogPage = errors.New("core: invalid page of a log")

// DecodeLogRequest reads the JSON of a LogRequest. The error wraps ErrChange.
func DecodeLogRequest(src []byte) (r LogRequest, err error) {
	if err = decodeStrictly(src, &r); err == nil && (r.Offset < 0 || r.From > r.To) {
		err = fmt.Errorf("%w: offset %d, entries %d to %d", ErrChange, r.Offset, r.From, r.To)
	}
	return r, err
}

// DecodeLogPage decodes the JSON of a LogPage. The entries must be consecutive and begin with the
// requested index. The error wraps ErrLogPage.
func DecodeLogPage(src []byte, from Index) (p LogPage, err error) {
	if err = json.Unmarshal(src, &p); err != nil {
		return p, fmt.Errorf("%w: %w", ErrLogPage, err)
	}
	if err = p.State.Snapshot.Membership.Check(); err != nil {
		return p, fmt.Errorf("%w: %w", ErrLogPage, err)
	}
	if size := p.State.Snapshot.Size; size < 0 {
		return p, fmt.Errorf("%w: a snapshot of %d bytes", ErrLogPage, size)
	}
	for _, r := range p.Retained {
		if s := r.Snapshot; s.Size < 0 || r.Last < s.Index || s.Membership.Check() != nil {
			return p, fmt.Errorf("%w: a retained snapshot at %v", ErrLogPage, s.Position)
		}
	}
	for i := range p.Entries {
		e := &p.Entries[i]
		if want := from + Index(i); e.Index != want || !e.Kind.Valid() || e.Client != 0 {
			return p, fmt.Errorf("%w: %v at %v, want index %d", ErrLogPage, e.Kind, e.Position, want)
		}
	}
	return p, nil
}
