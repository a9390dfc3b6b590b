package peers

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// claimTime is how long a claim counts. A refused peer dials again sooner.
	claimTime = time.Minute
	// maxClaims bounds the nodes whose claims are kept.
	maxClaims = 16
)

// Claims has the nodes of another history that count a node as their member, while it is a cluster
// of its own. That happens if it is started on an empty directory without its peers. The zero value
// has none.
type Claims struct {
	mu   sync.Mutex
	last map[core.NodeID]time.Time
}

// Add records a claim, and logs it if it is new.
func (c *Claims) Add(by core.NodeID, log *slog.Logger) {
	known := c.Recent()
	if !slices.Contains(known, by) {
		if len(known) >= maxClaims {
			return
		}
		log.Error("another cluster counts this node as its member, but this node is a cluster of its "+
			"own, and that cluster lacks the writes that it acknowledges. Stop it, move its data "+
			"directory away, and start it with --discover, --peers or --join", "peer", uint64(by))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		c.last = map[core.NodeID]time.Time{}
	}
	c.last[by] = time.Now()
}

// Recent returns the nodes whose claims count, in ascending order.
func (c *Claims) Recent() []core.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.last, func(_ core.NodeID, t time.Time) bool { return time.Since(t) > claimTime })
	return slices.Sorted(maps.Keys(c.last))
}
