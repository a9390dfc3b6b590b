package lock

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// endedList records the processes that lock has ended. They are printed afterwards, because a write
// to standard error may block, and must not delay SIGKILL or the release of the lock.
type endedList struct {
	mu    sync.Mutex
	byPID map[int]endedProcess
}

type endedProcess struct{ name, means string }

// add records a process, or the further means that it has needed.
func (l *endedList) add(pid int, name, means string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byPID == nil {
		l.byPID = map[int]endedProcess{}
	}
	l.byPID[pid] = endedProcess{cmp.Or(l.byPID[pid].name, name), means}
}

// print prints a line for each process.
func (l *endedList) print(w io.Writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, pid := range slices.Sorted(maps.Keys(l.byPID)) {
		p := l.byPID[pid]
		quote.Fprintf(w, "warning: lock has ended process %d (%s) by %s\n", pid,
			cmp.Or(p.name, "name unknown"), p.means)
	}
}
