// Package raft implements the Raft consensus algorithm for one group, as a deterministic state
// machine without clock, disk, network or goroutines. The caller reports events to a Raft (Tick,
// Step, Propose, Read, Wrote, Applied, …) and carries out what Take returns: messages to send, a
// write to make durable, committed entries to apply. A Raft must not be used by several goroutines
// at once. Equal inputs give equal outputs.
//
// # Pipeline
//
// The algorithm never waits for the disk. Each Take may return one write, which has a sequence
// number; the caller passes that number to Wrote once the write is durable. Until then messages
// that depend on the write are held back (Output.AfterWrite), this replica's own vote and match
// index do not count, and its entries are not returned for applying. A leader sends its Appends in
// parallel with its own write (thesis §10.2.1).
//
// # Messages
//
// An Append without entries is the heartbeat. It passes the same consistency check as any other
// Append. An Append with a round number requests a reply that echoes the number. One with round
// zero only carries a commit index, and is answered only if its log position does not match. An
// accepted AppendReply with a zero Log echoes the round alone: it confirms the leader at once,
// while the acknowledgement of entries waits for the disk. The position zero in an Append stands
// before the first entry of every log, so it always matches.
//
// # Invariants
//
// Check verifies them. The transcripts and the randomized tests call it after every step.
//
//  1. start ≤ snapshot ≤ commit ≤ last, and start ≤ applied ≤ applying ≤ commit, as indexes.
//  2. durable ≤ last. Entries returned for applying are durable, or covered by a snapshot that is
//     being restored.
//  3. The entries in memory have consecutive indexes, end at last, and their terms never decrease.
//     Entries not yet returned for writing are among them.
//  4. No entry has a term above the current one. A vote does not change within its term.
//  5. A leader's log holds the first entry of its term, and it names no other leader.
//  6. The peers are the members of the newest membership, in ascending order. On a leader match <
//     next ≤ last+1, and only a peer in state Replicating has Appends in flight.
//  7. Memberships ascend by index; the first is the one in force at the snapshot.
//  8. Each counter of bytes in flight, uncommitted or being applied equals the sum of its batches.
//  9. A peer counts towards a quorum if it is a voter, outgoing ones included, and, in a placed
//     membership, the disk it answers with is the one that has its place.
//
// # Smaller departures from the paper
//
// A round of reads may begin while earlier ones are unanswered, and a reply confirms its round and
// all earlier ones. That is safe because each read keeps the number and the commit index of the
// first round that began after it. Only replies to that round or a later one count for the read,
// and all of them were sent after the read began. See the transcript OverlappingRounds.
//
// In a group without disk ids, a voter that starts with an empty log may have lost its disk. It
// votes only for candidates with empty logs, until it has all committed entries. That only
// withholds votes, but does not make a lost disk safe: emptylog.go lists the cases that remain. A
// group lacks disk ids only at feature level 1, or if Config.Disk is zero.
//
// A leader reports a disk that rejects an entry which it has acknowledged in this term
// (oldercopy.go). A follower whose committed entries are not in the leader's log takes no entries
// and confirms no reads, and its acknowledgements do not count (differs.go). Neither can happen
// while synced writes stay, so these rules do not affect a correct group. They detect a disk that
// was set back, though not always. Such a disk can lose committed entries.
//
// # Progress
//
// Each term without a leader doubles the election timeout. The first retry is not delayed, and a
// leader ends the back-off. Until its first commit, a leader also waits longer for a quorum. A
// voter that a leader has asked to take over waits longest for its votes.
//
// TestRandomClustersKeepThePromises and TestProgressWhileFaultsStay cut off a minority in one or
// both directions, keep voters from leading or applying, and slow down syncs to as much as three
// election timeouts, and round trips to two. These faults stay. If a quorum can reach each other
// and one of its voters may lead, a new entry must commit within 400 election timeouts, plus a
// round trip and two syncs for each entry that a voter may lack. The tests use priorities up to 2;
// each step of priority adds an election timeout to every attempt.
//
// # Reading the code
//
// Comments cite the Raft paper (Ongaro and Ousterhout, 2014) as "Raft §5.2" and Ongaro's thesis as
// "thesis §9.6". Start with raft.go for the entry points, then read election.go, replicate.go and
// follow.go for the protocol, and log.go for the log in memory. The scripts in testdata are
// readable transcripts of the protocol, and examples/embed is a complete program around this
// package. docs/contribute/protocol.md lists the departures from the paper, and why each is safe.
package raft
