package core

import "io"

// State is the state of a group in a Store, without the entries.
//
// The log has the entries Start.Index+1 … Last.Index. Invariants:
//  1. Start.Index ≤ Snapshot.Index, and Start.Index ≤ Last.Index.
//  2. Snapshot.Index ≤ Last.Index, or the log is empty and Start equals the position of Snapshot.
//  3. Snapshot.Membership passes Membership.Check.
type State struct {
	Hard     HardState
	Start    Position     // the position before the first entry of the log
	Last     Position     // the last entry; equals Start for an empty log
	Snapshot SnapshotMeta // the newest snapshot recorded
}

// Update is a change to one group in a Store. Its parts take effect in the order of the fields, and
// zero fields change nothing. A Store need not check the rules of Raft. But it must refuse a batch
// with ErrInvalidUpdate, and write nothing of it, if an update would make the log unreadable: a gap
// before Entries[0], indexes that are not consecutive, entries at or below Start, an unknown group
// without Install, or a Compact beyond the newest snapshot.
type Update struct {
	Group    GroupID
	Remove   bool          // delete the group; no other field is set
	Install  *SnapshotMeta // empty the log, which starts after this position; also creates the group
	Hard     HardState     // the new hard state; zero Term: unchanged
	Entries  []Entry       // replace everything from Entries[0].Index on; must not be modified
	Snapshot *SnapshotMeta // a snapshot of the local machine, whose body is durable
	Compact  Index         // delete the entries up to and including this one
}

// Store keeps the hard state, the log and the snapshot metadata of many groups.
//
// Write is called by one goroutine at a time. The other methods may run in parallel with it and
// with each other. They see either all of an Update or nothing of it, and all of it once Write has
// returned.
//
// While a store is open, no other can be opened on its files. A store that is opened after Close
// has all that was written. One Update may add tens of megabytes, and delete a whole log.
//
// A store that wraps another keeps its optional interfaces by a method Unwrap; see As.
type Store interface {
	// Groups lists the groups in the store, ascending.
	Groups() ([]GroupID, error)

	// State returns the state of a group. Errors: ErrNoGroup, ErrCorrupt, ErrClosed.
	State(g GroupID) (State, error)

	// Entries appends the entries lo … hi-1 to dst and returns it. It returns fewer entries, but at
	// least one, if the sum of Entry.Size would exceed maxBytes. The Data of the entries must not
	// be modified, and stays valid. Errors: ErrCompacted if lo is not above Start, ErrUnavailable
	// if hi-1 is beyond Last, ErrNoGroup, ErrCorrupt, ErrClosed. With an error, dst is returned
	// unchanged.
	Entries(dst []Entry, g GroupID, lo, hi Index, maxBytes int) ([]Entry, error)

	// Term returns the term of the entry at i, where Start.Index ≤ i ≤ Last.Index. Errors as for
	// Entries.
	Term(g GroupID, i Index) (Term, error)

	// Write makes the batch durable. After a crash each Update is either complete or absent, and
	// none is present without those before it. When Write returns nil, everything is synced. After
	// any error except ErrInvalidUpdate and ErrFull the store is unusable: it is unknown how much
	// of the batch was written, and every further Write returns ErrPoisoned until the store is
	// opened again. The caller may reuse the batch after Write has returned, except for the Data of
	// the entries, which must not be modified.
	Write(batch []Update) error

	// Close releases all resources. A second Close returns ErrClosed.
	Close() error
}

// RoomStore is a Store that reports in advance that the disk is filling up.
type RoomStore interface {
	Store
	// Short reports whether the disk lacks space for the next writes. Compacting the log may free
	// enough. It may be called in parallel with all other methods.
	Short() bool
}

// ErasingStore is a Store that can clear its files of the entries that it no longer has.
type ErasingStore interface {
	Store
	// Erase returns nil once no file has the Data of an entry that was removed before the call, not
	// even in space that is kept for reuse. It may run in parallel with all methods but Close and
	// itself. It calls pace between its steps, without a lock, with the bytes that it has read or
	// written, and returns its error. After ErrSync or ErrPoisoned the node stops; after any other
	// error, the call may be repeated. A crash during or after Erase loses nothing that Write has
	// made durable.
	Erase(pace func(bytes int) error) error
}

// Snapshots keeps the bodies of snapshots. A body is identified by group and position. It exists
// only after its writer was committed, complete and durable.
//
// Methods may be called from several goroutines, but for one body from one at a time. After ErrSync
// the node stops; after any other error, the call may be repeated.
type Snapshots interface {
	// Create starts a body. It discards the remains of an earlier Create that was not committed.
	Create(g GroupID, at Position) (SnapshotWriter, error)

	// Open returns the body. Errors: ErrNoSnapshot, ErrCorrupt (the checksum does not match).
	Open(g GroupID, at Position) (SnapshotReader, error)

	// List returns the committed bodies of a group, ascending by position.
	List(g GroupID) ([]Position, error)

	// Retain removes the bodies of the group that are not at one of the positions.
	Retain(g GroupID, keep ...Position) error
}

// SnapshotWriter writes the body of a snapshot. The caller ends it by exactly one call of Commit or
// Abort.
type SnapshotWriter interface {
	io.Writer
	// Commit makes the body durable (content, then name, then directory) and returns its size in
	// bytes and its checksum (CRC-64/ECMA of the body).
	Commit() (size int64, checksum uint64, err error)
	// Abort removes what was written.
	Abort()
}

// SnapshotReader reads a body from any offset. It checks the data for damage as they are read.
type SnapshotReader interface {
	io.ReaderAt
	io.Closer
	Size() int64
	Checksum() uint64
}

// SnapshotStore is a Store that also keeps the bodies of snapshots. For other stores they are kept
// in files.
type SnapshotStore interface {
	Store
	Snapshots
}
