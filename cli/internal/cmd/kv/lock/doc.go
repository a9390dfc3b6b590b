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
//
// Two commands can still overlap, which is why each gets a fencing token. That happens if:
//
//   - the clocks of two leaders differ by a fifth of the time to live;
//   - the host, the container, or both the front and the keeper are frozen;
//   - a process belongs to another user, as under sudo, or was started by a service such as docker,
//     systemd-run or sshd;
//   - the front and the keeper get SIGKILL together; Linux then kills only the command;
//   - Linux has no /proc, or that of another PID namespace, so that only the command is found;
//   - a process has lost its parent on the BSDs, or on macOS if it also lacks RAFT_LOCK_JOB_… in
//     its environment;
//   - the one process on Windows is suspended.
package lock
