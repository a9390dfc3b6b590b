package views

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core/garbage"
)

// copyPause is the time between two checks of a copy that waits for others.
const copyPause = 20 * time.Millisecond

// stateCopies is for all machines, as there is one heap. A push by pattern checks many at once.
var stateCopies = copies{hasRoom: garbage.HasRoom}

// copies has the memory that is promised to copies of states. The runtime does not know of it
// before they are filled.
type copies struct {
	hasRoom func(bytes int) bool

	mu    sync.Mutex // held while room is sought
	bytes atomic.Int64
}

// reserve reports whether a copy may be made, after which the caller calls release. If other copies
// are in the way, it waits for them until mustEnd returns true.
func (c *copies) reserve(bytes int, mustEnd func() bool) bool {
	for {
		others, ok := c.try(bytes)
		if ok || others == 0 {
			return ok
		}
		for c.bytes.Load() >= others { // hasRoom may collect the garbage, so it is not polled
			if mustEnd() {
				return false
			}
			time.Sleep(copyPause)
		}
	}
}

// try is reserve without waiting. It also returns the bytes of the other copies.
func (c *copies) try(bytes int) (others int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	others = c.bytes.Load()
	if ok = c.hasRoom(int(others) + 2*bytes); ok { // commands need room meanwhile
		c.bytes.Add(int64(bytes))
	}
	return others, ok
}

func (c *copies) release(bytes int) { c.bytes.Add(-int64(bytes)) }
