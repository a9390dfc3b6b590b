package discovery

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// callerTime is how long the address of a caller is asked after its last request.
const callerTime = 2 * calmPeriod

// callers are the addresses of the nodes that have asked for a description, and have this history,
// an ancestor, or another descendant of an ancestor. The zero value has none. Its methods may be
// called from several goroutines.
type callers struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// add records a request, and reports whether its address is new.
func (c *callers) add(address string) (isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, isKnown := c.last[address]
	if !isKnown && (len(c.last) >= core.MaxMembers || core.Addr(address).Check() != nil) {
		return false
	}
	if c.last == nil {
		c.last = map[string]time.Time{}
	}
	c.last[address] = time.Now()
	return !isKnown
}

// recent returns the addresses of the callers within callerTime.
func (c *callers) recent() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.last, func(_ string, at time.Time) bool { return time.Since(at) > callerTime })
	return slices.Sorted(maps.Keys(c.last))
}
