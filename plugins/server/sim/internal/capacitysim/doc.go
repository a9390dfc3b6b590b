// Package capacitysim runs clusters whose hosts have little memory and small disks, in virtual
// time. It holds the guard of memory and disk to the promises of docs/operate/capacity.md.
//
// The nodes run production code with default timing: node.Handler, the write-ahead log, snapshot
// files, the codec, core/session, Lua machines and space.Keeper. Sizes are scaled down to a few
// MiB. There are no changes of members, idempotency keys, timers or retained log.
//
// A world has one goroutine, and draws everything from its seed. Clients fill and empty the
// machines while faults strike and a neighbour takes room. Then all is healed, and all rows are
// deleted. The checkers see only what the hosts really hold, and what clients and the status are
// told. They use no figure of the guard.
//
// Read next: run.go, then the rules in check_*.go, and room.go for what they mean by room.
package capacitysim
