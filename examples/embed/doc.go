// Command embed is a program that uses package core/raft alone. It brings its own event loop,
// storage and network, and replicates a map of strings over three nodes.
//
// A replica is driven by three kinds of calls: Tick when time passes, Step when a message arrives,
// and Propose for a command. After each of them, replica.process carries out what raft returns. Its
// order is what keeps the data safe; read it first.
//
// Each log has a random ID, which start passes as raft.Config.Disk. A node that loses its log gets
// a new ID, and votes again only after it has caught up and the leader has recorded that ID.
// Without Config.Disk, votes belong to nodes. A node then votes although it has forgotten what it
// acknowledged, so one lost disk can lose a committed entry. Set it from the first start on: this
// program also opens the logs of a group that began without it, but their votes stay with the
// nodes.
//
//	replica.go  start, the order of steps, snapshots
//	storage.go  the disk ID, hard state, log entries and snapshots in files
//	network.go  a network that loses and reorders messages
//	main.go     a crash, a failed transfer of a snapshot, a restart of all nodes, a lost disk
//
// Run it with: go run ./examples/embed
package main
