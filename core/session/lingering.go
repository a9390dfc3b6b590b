package session

import (
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// Call is a call of the wrapped machine. The zero value is no call.
type Call struct {
	Entries []core.Entry // the commands of a call of Apply
	Query   []byte       // the request of a call of Query
}

// running holds the call that has not returned, for other goroutines.
type running struct {
	mu      sync.Mutex
	call    Call
	wasSeen bool // by Lingering
}

func (r *running) set(c Call) {
	r.mu.Lock()
	r.call, r.wasSeen = c, false
	r.mu.Unlock()
}

// Lingering returns the call that has been running since the previous call of Lingering, if any.
// It may be called from any goroutine.
func (m *Machine) Lingering() (c Call) {
	r := &m.running
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wasSeen {
		c = Call{slices.Clone(r.call.Entries), slices.Clone(r.call.Query)}
	}
	r.wasSeen = true
	return c
}
