// Package current owns State: the running script with its rows, events and timers, and the limits
// of their size and memory. The other parts of a scripting.Machine share one State, and write rows
// through its fields. This package runs no command; it judges whether one must be undone.
// Room is what the size limit, the disks and the memory leave for the state to grow.
//
// These files decide replicated results, so old logs must replay unchanged:
//
//	state.go      State; read this first
//	size.go       the size limit that an operator sets
//	bound.go      the bound that a leader puts on an entry when room is short
//	judge.go      whether a command or a transaction has kept the size limit and the bound
//	allowance.go  the memory that a call may allocate under a bound
//	migration.go  the bound for the functions migrate and rollback, and the record of migrations
//	unused.go     whether the machine has ever had rows
//
// These files only inform the node, and no result depends on them:
//
//	footprint.go  publishes the size and the memory of the state, and frees memory
//	growth.go     which functions tend to grow the state
//	waiting.go    whether a timer or an answer that waits for room may fit now
//	executing.go  the function that runs now
package current
