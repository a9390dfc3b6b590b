// Package capacity decides what a node does as its memory and its disk fill up: which commands a
// leader admits, which replicas stall, and when they take snapshots. Deletions still pass on a full
// node, and one small node does not stop the others.
//
// The package is pure: it has no clock, lock or goroutine. Package space measures for it and
// carries out its plans, on a node and in the simulator. All thresholds are in thresholds.go.
//
// # Rounds
//
// In each round of 200 ms a node measures itself. Unless it has 2 GiB more than it needs, it sends
// a report to the nodes that share a machine with it. A report counts from the receiver's next
// round on, for 10 rounds. A node without a report is taken to have room.
//
// # Room on one node
//
// A command is expected to grow, keep or shrink the state of its machine. The memory in use is that
// of all machines and of the rest of the program. With the limit L, a node has room for a command
// up to this use:
//
//	2/3 L − 1/8 of the machine   a command that grows; for a minute after a refusal 1/32 L less,
//	                             until the machine shrinks
//	7/10 L                       a command that keeps the size
//	any                          a command that shrinks
//
// A disk needs space for the next snapshot of a machine, which is written beside the old one. Its
// estimate S is the old snapshot plus the log, but at most the state. The reserve R is 1/8 of the
// disk, up to 512 MiB, and the unit u is R/16, 64 KiB to 4 MiB. A node has room for a command
// down to this free space:
//
//	S + R      a command that grows; 5 S + 3 u if that is less; for a minute after a
//	           refusal S/16 more
//	R/2        a command that keeps the size, unless growth needs less
//	2 u        a command that shrinks
//	about u/4  one of up to 2 KiB that shrinks
//
// A node is over its limit above 3/4 L, and when less than S + min(R/2, 2 u + S/4) is free. A
// machine below R/8 never takes a disk over its limit.
//
// # The verdict
//
// The leader admits a command if a majority of the voters has room for it, on disk and in memory. A
// voter that is stalled, or has not answered for 10 rounds, has no room. Learners do not count.
// Without that majority the answer is memory-full or disk-full, by what a member lacks. It is busy
// instead if the lack may pass by itself: if the lack comes from commands that the reports do not
// show yet, from old versions of rows, or, for 10 rounds, from a log that a snapshot can free.
//
// The expected effect may be wrong, so the command of a Lua machine also gets a bound, which every
// replica enforces. The machines of a node share the room that the bounds leave: on the disk, and
// in memory up to 7/10 L, or up to 17/20 L on a member that has less than the majority. Bounds and
// exclusions add to a report what the leader has stored since.
//
// Without room for growth, the bound allows none. Some hundred calls that would be refused are then
// admitted under that bound, as trials, and fail when they run unless they add nothing. Further
// ones are refused at once. Timers and answers of services get no trials, and wait for room.
//
// # Stalls
//
// While a member is over its limit and a majority has room for growth, the leader excludes it, and
// the bounds no longer protect it. Without that majority nobody is excluded, and growth is refused.
// So nodes with equal memory fill up together, and none stalls. Equal disks differ, because
// replicas take their snapshots at different times, so the fullest may stall.
//
// In each round the leader sends an excluded member an order, which says what the state takes now,
// and the most that it has taken since a snapshot. The member does not lead, passes requests on,
// and sets its gate by the order:
//
//   - If the present state would take it above 7/10 L, or leave its disk no room for growth, it
//     stalls, and takes no commands. It stays excluded while the others can commit without it. If
//     they cannot, and it lacks only memory, it takes all entries.
//   - If only a past state would take it above 3/4 L, it stalls too, and asks for a new snapshot.
//   - Otherwise it catches up, and counts again unless it is still over its limit.
//
// A replica that is new, or has been away from its leader, takes no commands until an order has
// come. A leader that is over its limit excludes itself, and gives up the lead.
//
// # The brake
//
// A replica may have stored commands that have no bound for its node, or the node may lose memory.
// So above 9/10 L a replica applies no command that another leader has admitted. It still stores
// entries, unless it is excluded, and passes requests on. It resumes when memory returns, and asks
// for a snapshot when the leader's state is smaller than its own. The default machine goes on
// up to L/32, or beside other machines until it has grown by L/64. Package engine has the rules for
// a braked replica that is elected.
//
// # Read next
//
// The transcripts testdata/Story*.txt show these rules at work. guard.go has the round, judge.go
// the verdict, members.go the majority, gate.go the stalls, brake.go the brake, and
// relief.go the early snapshots.
package capacity
