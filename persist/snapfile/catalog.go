package snapfile

import (
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// catalog holds the committed bodies of a directory. A file is added or removed here after it was
// in the directory, and the directory is read under mu. So no reading undoes a change.
type catalog struct {
	mu     sync.Mutex
	groups map[core.GroupID][]core.Position // in any order
}

// byGroup returns catalog.groups for the names of all files.
func byGroup(names []string) map[core.GroupID][]core.Position {
	groups := make(map[core.GroupID][]core.Position, len(names))
	for _, s := range names {
		if n, ok := parseName(s); ok {
			groups[n.group] = append(groups[n.group], n.at)
		}
	}
	return groups
}

func (c *catalog) add(n name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.groups[n.group], n.at) {
		c.groups[n.group] = append(c.groups[n.group], n.at)
	}
}

func (c *catalog) remove(n name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	left := slices.DeleteFunc(c.groups[n.group], func(at core.Position) bool { return at == n.at })
	c.groups[n.group] = left
	if len(left) == 0 {
		delete(c.groups, n.group)
	}
}
