// Package core defines the types and interfaces that the parts of Tidelock share.
//
// An Entry is one record of the replicated log, and a Message goes from one node to another. Store,
// Transport and StateMachine are the interfaces of everything that can be swapped at startup. The
// package has little code of its own, and imports only the standard library. Imports between
// packages point one way:
//
//	cli ─> plugins/standard ─> transport/*, persist/*, scripting ─> plugins ─> core, persist/vfs
//	 └───> plugins/server ───> core/node ─> core/engine ─> core/raft ─> core/quorum ─> core
//
// The comments of Transport, Store and StateMachine say what an implementation must guarantee. The
// suites transport/transporttest, persist/persisttest and core/machinetest check it.
//
// Read next: core/raft for the algorithm, core/engine for many groups on one node, core/node for
// disks, networks and clocks; docs/contribute/architecture.md for an overview.
package core
