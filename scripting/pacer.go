package scripting

import "github.com/tidelock-raft/tidelock/core/garbage"

// paceBytes is what commands may allocate between two looks at the memory of the process.
const paceBytes = 8 << 20

// pacer collects the garbage of commands while the process is near its memory limit. The runtime
// collects concurrently, and commands that make long strings allocate faster than it frees them,
// also if they are refused and undone. No result depends on it.
type pacer struct{ allocated int64 }

// add counts what a command has allocated. It returns after the collection, if one is due.
func (p *pacer) add(bytes int64) {
	if p.allocated += bytes; p.allocated >= paceBytes {
		garbage.Prepare(int(p.allocated)) // a committed entry runs even without room
		p.allocated = 0
	}
}

// Pace counts what a command has allocated, and may collect the garbage; see pacer.
func (a *active) Pace(bytes int64) { a.pacer.add(bytes) }
