package core

import (
	"fmt"
	"strings"
)

type (
	// GroupID identifies one replicated log among those of a node. Zero means no group.
	GroupID uint64

	// NodeID identifies a replica. The ID of a removed node is never used again. Zero means no
	// node.
	NodeID uint64

	// ClusterID identifies a cluster, so that nodes of different clusters do not exchange messages.
	// Zero means no cluster.
	ClusterID uint64

	// Term is a Raft term: it never decreases, and has at most one leader (Raft §5.1).
	Term uint64

	// Index is the number of an entry in the log. The first entry has index 1.
	Index uint64

	// Addr is the address of a node in the notation of its transport. It may begin with the name of
	// the transport, as in grpc://host:9101.
	Addr string

	// Instant is a time of a node's monotonic clock, in nanoseconds. Instants of different nodes,
	// or of one node before and after a restart, cannot be compared.
	Instant int64
)

// DefaultGroup is the group that a node has by default.
const DefaultGroup GroupID = 1

// Split returns the name of the transport at the beginning of an address, or an empty string, and
// the rest.
func (a Addr) Split() (transport string, address Addr) {
	if name, rest, named := strings.Cut(string(a), "://"); named && name != "" {
		return name, Addr(rest)
	}
	return "", a
}

// termsPerEra is the number of terms in an era. A group that is restored or recovered goes on in
// the next era, so a state machine can tell from two terms that entries may be lost between them.
// Elections alone also reach the next era, after a million of them.
const termsPerEra Term = 1_000_000

// Era returns the number of the era of t, from zero.
func (t Term) Era() uint64 { return uint64(t / termsPerEra) }

// NextEra returns the first term of the era after the era of t.
func (t Term) NextEra() Term { return Term(t.Era()+1) * termsPerEra }

// Position is the term and the index of an entry. Two logs with an entry at the same position are
// equal up to it (Raft §5.3, the Log Matching Property).
type Position struct {
	Term  Term
	Index Index
}

// Before reports whether a log that ends at p is less up-to-date than one that ends at q (Raft
// §5.4.1): the later term wins, and in the same term the longer log.
func (p Position) Before(q Position) bool {
	if p.Term != q.Term {
		return p.Term < q.Term
	}
	return p.Index < q.Index
}

// String returns the position as t3/i17.
func (p Position) String() string { return fmt.Sprintf("t%d/i%d", p.Term, p.Index) }

// EntryKind is the kind of an entry. The numbers are part of the disk and wire formats.
type EntryKind uint8

// The kinds of entry.
const (
	EntryNoop       EntryKind = 1 // a new leader's first entry; it changes nothing
	EntryCommand    EntryKind = 2 // Data is a command for the state machine
	EntryMembership EntryKind = 3 // Data is an encoded Membership
	EntrySession    EntryKind = 4 // Data is a command in a client's session: see core/session
)

// String returns the name of the kind.
func (k EntryKind) String() string {
	switch k {
	case EntryNoop:
		return "noop"
	case EntryCommand:
		return "command"
	case EntryMembership:
		return "membership"
	case EntrySession:
		return "session"
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Valid reports whether this version knows the kind.
func (k EntryKind) Valid() bool { return k >= EntryNoop && k <= EntrySession }

// Entry is an entry of a replicated log. Data must not be modified, because slices of it are passed
// without copying through log, disk and network.
type Entry struct {
	Position
	Kind EntryKind
	Time int64 // leader's clock, Unix ns; never less than in the entry before
	Data []byte

	// Client is the session of a command, for the machine that applies it; zero: none. It is
	// neither stored nor sent, because Data contains it.
	Client uint64
}

// EntryOverhead is the size of an entry without its Data, as counted by Size.
const EntryOverhead = 64

// Size returns the size of the entry in bytes, as used for all limits of entries.
func (e *Entry) Size() int { return len(e.Data) + EntryOverhead }

// HardState is the persistent state of a replica apart from its log (Raft figure 2).
type HardState struct {
	Term   Term   // latest term seen
	Vote   NodeID // the candidate that this replica voted for in Term; zero: none
	Commit Index  // known to be committed; may be lower than the index in memory
}
