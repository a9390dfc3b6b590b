// Package sim (not meant for users) runs Raft clusters in virtual time. The code of the nodes is
// that of production: node.Handler with the engine, the write-ahead log, the codecs and the Lua
// machine. The simulator replaces their environment, which is the clock, the workers, the disks and
// the network, and adds clients and faults.
//
// A World has one goroutine and a queue of events, ordered by virtual time. All random choices come
// from the seed, so a seed reproduces a run exactly. Workload, network, disks and schedule each
// have a random stream of their own, so a change to one of them leaves the others as they are.
//
//	Options ──Draw(seed)──> World ──> hosts: node.Handler ── Faulty(Memory) disks
//	                          │         ^  clock, workers     │
//	                          │         └── network: codec frames, delayed, lost, cut
//	                          ├──> clients: operations and their History
//	                          └──> Observers: checkers, coverage, the hash of the trace
//
// A crash drops the handler of a host. A restart builds a new one from what the disk has kept. A
// checker is an Observer that reports a Violation of one rule.
//
// Read next: World.Run, then host.go, and the checkers in check_*.go.
package sim
