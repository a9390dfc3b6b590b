// Package lock is the command that runs a program while it holds a lock of the default machine.
//
// The lock expires no earlier than its time to live after the last successful renewal was sent.
// All times count from then, on the clock of this host:
//
//	0        1/5          3/5         4/5        1  × the time to live
//	├─ sent ──┼─ renewing ──┼─ SIGTERM ─┼─ SIGKILL ─┤ the lock may be given to another
//
// The last fifth is for the clock of a new leader, which may be ahead of that of the old one.
//
// On Unix, the command stays in the process group that the shell has made, so the terminal and job
// control treat it as they would without a lock. The lock is held outside of that group:
//
//	front            the process that the shell waits for; passes on the signals sent to it alone
//	├─ witness       tells the front which signals the whole group has got
//	└─ keeper        in a session of its own: takes, renews and releases the lock
//	   └─ command    and its descendants
//
// Neither Ctrl-Z nor a signal to the group reaches the keeper. If the front or the keeper is
// killed, the other kills the command and its descendants.
//
// On Windows, one process holds the lock, and the command runs in a job object.
package lock
