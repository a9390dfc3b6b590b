// Package engine (not meant for users) runs the raft groups of a node together: events in, effects
// out.
//
// A node gathers messages, requests and finished writes in Events and calls Engine.Step. The engine
// passes each event to its group and collects the results of all groups in one Effects: one batch
// for the store, one list of messages for each peer, work for the machines, and answers for
// callers. So all events of a step, in all groups, share one sync of the disk, and one system call
// for each peer.
//
// The engine is deterministic, like core/raft: it has no I/O, clock, goroutine, lock or randomness.
// It is not safe for concurrent use. Package core/node carries out the effects.
//
// Start with Engine.Step, then read Effects for the rules that engine and node follow.
//
// # Departures from the Raft paper
//
// An idle group gets no ticks until its next heartbeat or election timeout is due, or an event
// arrives. It then first gets all ticks that it has missed (ticks.go). So the replica sees the same
// sequence of ticks and events as if each tick had come in time. No tick comes early, and none is
// counted against a later promise of a lease.
//
// Below core.ServedLevel, a leader takes no commands, and raises the level without its silent
// members (served.go). A member that lacks the level then gets no entries. At level 1, a voter that
// is silent or behind gets no disk until it has caught up. The raise changes no voter, and only
// takes votes away, so each new quorum is also an old one. A node that has met a member without the
// level does not lead. To find one, a follower asks all members for a pre-vote in term 1, which
// changes neither term nor vote.
//
// A replica that is braked for lack of memory campaigns whenever it knows no leader, and applies
// its entries after all if no voter takes over (brake.go). A leader that runs short of disk space
// keeps leading until its successor has the log. A replica whose replay after a restart differs
// from its earlier run neither leads nor votes (replay.go).
package engine
