package current

import (
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Executing publishes to other goroutines what Apply is doing. It reads no clock, which would cost
// each command more than the lock: a caller that wants to know how long an entry takes must poll.
type Executing struct {
	mu       sync.Mutex
	index    core.Index // zero: Apply is not running, or only stores
	function string     // may share the memory of the entry
	user     string
}

// Set publishes the function that runs next.
func (x *Executing) Set(index core.Index, function, user string) {
	x.mu.Lock()
	x.index, x.function, x.user = index, function, user
	x.mu.Unlock()
}

// Clear ends the call of Apply.
func (x *Executing) Clear() {
	if x.index != 0 { // no other goroutine writes it
		x.Set(0, "", "")
	}
}

// Function returns the function that was set last. It is for the goroutine that applies.
func (x *Executing) Function() string { return x.function }

// Load returns a copy of what was set last. It may be called from any goroutine.
func (x *Executing) Load() (index core.Index, function, user string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.index, strings.Clone(script.Clip(x.function, state.MaxName)), x.user
}
