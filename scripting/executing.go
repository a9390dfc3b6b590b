package scripting

import (
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// expiryName stands for the deletion of expired rows before an entry.
const expiryName = names.Expiry

// executing publishes to other goroutines what Apply is doing. It reads no clock, which would cost
// each command more than the lock: a caller that wants to know how long an entry takes must poll.
type executing struct {
	mu       sync.Mutex
	index    core.Index // zero: Apply is not running, or only stores
	function string     // may share the memory of the entry
	user     string
}

// set publishes the function that runs next.
func (x *executing) set(index core.Index, function, user string) {
	x.mu.Lock()
	x.index, x.function, x.user = index, function, user
	x.mu.Unlock()
}

// clear ends the call of Apply.
func (x *executing) clear() {
	if x.index != 0 { // no other goroutine writes it
		x.set(0, "", "")
	}
}

// Executing returns the index of the entry that Apply executes, or zero, and the function that runs
// with its user, who may be empty. The function is a command or query of the script, a reserved
// command, or @expiry while expired rows are deleted. It may be called from any goroutine.
func (m *Machine) Executing() (index core.Index, function, user string) {
	return m.executing.Load()
}

// Function returns the function that was set last. It is for the goroutine that applies.
func (x *executing) Function() string { return x.function }

// Load returns a copy of what was set last. It may be called from any goroutine.
func (x *executing) Load() (index core.Index, function, user string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.index, strings.Clone(script.Clip(x.function, state.MaxName)), x.user
}
