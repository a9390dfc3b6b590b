// Package space keeps a reserve on the disk of a node, so that no machine takes the disk from the
// others, and a full disk can be freed by commands.
//
// A machine needs free space for its next snapshot, which is written beside the old one before the
// log shrinks. Its size is the estimate of that snapshot; see newGroup. With the reserve
// R, and the unit u = min(R/16, 4 MiB), what goes on depends on the free space:
//
//	at least                     what needs it
//	2·size + 2R                  compacting at the usual pace
//	size + min(R, 3u + 4·size)   growth of a machine
//	R/2                          its commands that neither grow nor shrink the state
//	2u                           deletions, sessions, timers, snapshots
//	u                            commands of named machines that a follower stores
//	u/4, or 64 KiB               deletions and sessions of up to 2 KiB; a follower needs half of it
//	nothing                      elections, reads, changes of directory, users and members
//
// So the largest machine is refused first. The ballast, a file of 4u that is removed when the disk
// is full, counts as free. Commands that would take the room of a snapshot wait for it (hold.go).
//
// The memory is guarded in the same rounds, and by the same reports. With the limit L of a node and
// the size of a machine in memory, what goes on depends on the memory in use:
//
//	at most          what needs it
//	2L/5             snapshots with pauses; beyond it, machines observe their functions
//	2L/3 − size/8    growth of a machine
//	7L/10            its commands that neither grow nor shrink the state
//	up to 17L/20     short commands of a machine that does not tell its deletions
//	any              deletions, and all that is no command
//
// These are the figures of one node. majority.go combines those of the members of a machine.
//
// Read next: disk.go and gauge.go measure, keeper.go reports, relief.go compacts, admit.go and
// memory_admit.go refuse, and bound.go leaves doubtful commands to the replicas. gate.go stalls a
// replica without room and lets it catch up, by what contact.go and peaks.go tell, and stalls.go
// passes its requests on.
package space
