// Package session (not meant for users) executes each client command exactly once. A client that
// gets no reply sends the command again; if it was already applied, the session returns the
// recorded result instead of applying it again (Raft §8, thesis §6.3).
//
// A client opens a session with a log entry, whose index is the session ID, and numbers its
// commands from 1. The session table is part of the replicated state. For each session it records
// the results that the client may still request. It is the same on every replica, it is included in
// snapshots, and sessions expire by the time of the log entries:
//
//	log      … open ─ s17/1 ─ s17/2 ─ s17/2 ─ s17/3, done 2 …
//	                    │       │       └ the recorded result of 2
//	machine             1       2               3       the result of 1 may be dropped
//
// Commands are applied in the order of the log, whatever their numbers, unless they have
// Header.After.
//
// A command can have a key instead, which the client chooses. It needs no session: for an hour,
// commands with the same key get the result of the first. A key with a KeyAge is refused once it
// may have been forgotten.
//
// Machine wraps a core.StateMachine. It passes entries of kind core.EntryCommand through. Entries
// of kind core.EntrySession have a Header before the command.
//
// Machine also keeps the state of core/access. While access control is on, an access.Stamp precedes
// the header or the command, and sessions and keys belong to its user; see access.Policy.MayOwn.
// The result of an end user also belongs to the claims of that stamp; see claims.go.
//
// Machine keeps the enabled commands of a core.CommandLister too; see commands.go.
//
// A Bound may precede all of these. It limits what the entry may add to the machine. A standing
// one also limits the later entries of its term; see standing.go.
//
// From core.LevelShares on, each user has a share of both tables. The accounts follow from their
// contents, so snapshots do not store them. A Keeper adds the limits that are not replicated,
// and closes the sessions that clients have left behind.
//
// Start with Machine.Apply, then read table.go, keys.go, users.go and shares.go.
package session
