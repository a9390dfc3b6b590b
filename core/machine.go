package core

import "io"

// StateMachine is what a group replicates: a deterministic machine that executes commands.
//
// The state is rebuilt at every start: the node opens a new machine, restores the newest snapshot
// if there is one, and applies the later entries again. So a new machine must be in its initial
// state, and keep none in files or in a database, where those entries would take effect twice.
//
// Apply, Query, Snapshot and Restore are called from one goroutine at a time. WriteTo of a Snapshot
// may run in parallel with them. None may call the node, which would wait for it for ever.
type StateMachine interface {
	// Apply executes entries of kind EntryCommand in index order, and appends one Result for each
	// to dst. There are gaps between the indexes, because other kinds are left out. A command that
	// the machine refuses has a Result with a Failure, and must not change the state. After an
	// error this replica stops. Entry.Data is read-only and may be kept.
	Apply(dst []Result, entries []Entry) ([]Result, error)

	// Query answers a read-only request from the current state. If it panics, the node answers with
	// a Failure and continues.
	Query(request []byte) Result

	// Snapshot returns the current state without waiting; later commands do not change it. Equal
	// states give equal bytes, whatever commands led to them.
	Snapshot() (Snapshot, error)

	// Restore replaces the whole state by that of a Snapshot. Errors: ErrCorrupt for invalid data;
	// the machine must not be used then until a Restore succeeds.
	Restore(r io.Reader) error

	// Close releases all resources.
	Close() error
}

// Snapshot is a frozen state.
type Snapshot interface {
	// WriteTo writes the state. It may run in parallel with all methods of the machine.
	io.WriterTo
	// Release frees the state. It is called exactly once, after WriteTo or instead of it.
	Release()
}

// Reader is a StateMachine whose queries can run in parallel with Apply.
type Reader interface {
	StateMachine
	// View returns the current state without waiting, to be queried from another goroutine.
	View() (View, error)
}

// View is a frozen state that answers queries. One goroutine uses it at a time.
type View interface {
	Query(request []byte) Result
	Release() // called exactly once
}

// BatchView is a View that answers many queries at once, at a lower cost.
type BatchView interface {
	View
	// QueryAll calls answered for each request, in order, with its index and the result that Query
	// would return for its Data.
	QueryAll(requests []Request, answered func(i int, r Result))
}

// Digester is a StateMachine with a digest of its state. Equal states have equal digests, whatever
// commands led to them. Digests of replicas are compared to find one whose state has diverged; zero
// is not compared.
type Digester interface {
	StateMachine
	Digest() uint64
}

// Itemizer is a Digester with digests of the parts of its state, to find the part that differs.
type Itemizer interface {
	Digester
	// Digests appends the digest of each part of the state to dst, in the same order on every
	// replica. It is called often, and must be cheap.
	Digests(dst []NamedDigest) []NamedDigest
}

// Placed is a StateMachine that needs the position of the newest entry in its state after a
// Restore.
type Placed interface {
	StateMachine
	Place(at Position)
}

// Timed is a StateMachine that needs the Entry.Time of the newest entry in its state after a
// Restore.
type Timed interface {
	StateMachine
	Resume(time int64)
}

// NamedDigest is the digest of one part of a state, such as a collection.
type NamedDigest struct {
	Name   string
	Digest uint64
}

// Result is the result of a command or a query. The results of commands in a session are stored:
// there a Value above 64 MiB is replaced by a Failure, and the Code and Message of a Failure are
// cut to 64 KiB each.
type Result struct {
	Failure *Failure // nil: it succeeded
	Value   []byte   // the machine's reply, in the machine's own encoding; read-only
}

// Failure is a refusal by the machine. It is part of the replicated result: every replica returns
// the same Failure for a command.
type Failure struct {
	Code    string // for programs, such as "conflict"
	Message string // for people
}

// Error returns "code: message".
func (f *Failure) Error() string { return f.Code + ": " + f.Message }

// Is reports whether target is a *Failure with the same code, whatever its message.
func (f *Failure) Is(target error) bool {
	other, ok := target.(*Failure)
	return ok && f != nil && other != nil && other.Code == f.Code
}
