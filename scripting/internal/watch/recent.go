package watch

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// The limits of the newest changes of keys that a node keeps. They are not replicated.
const (
	MaxRecent      = 65536    // changes
	MaxRecentSize  = 16 << 20 // bytes of their keys and values
	recentPatience = 1 << 20  // entries after the last query, when the node stops keeping changes
)

// change is a write and its index in the log.
type change struct {
	Write
	index  core.Index
	number uint32 // within the entry
}

func (c *change) size() int {
	text, _ := c.Key.(string)
	owner, _ := c.Owner.(string)
	from, _ := c.From.(string)
	return len(c.Collection) + len(text) + len(owner) + len(from) + len(c.Value)
}

// Recent keeps the newest changes while clients query them.
//
// Invariant: while on, kept has all changes with an index of at least first, in order, and may have
// earlier ones.
type Recent struct {
	on     bool        // changes are kept; used only by the applying goroutine
	wanted atomic.Bool // a query has asked for changes

	mu    sync.Mutex // write-locked by the applying goroutine, read-locked by queries
	asked core.Index // the index at the last query
	first core.Index
	kept  []change // elements are never overwritten
	size  int
}

// stop drops all changes. The next query starts it again.
func (r *Recent) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on, r.asked, r.first, r.kept, r.size = false, 0, 0, nil, 0
	r.wanted.Store(false)
}

// lose drops all changes up to an entry that has more than can be kept.
func (r *Recent) lose(index core.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first, r.kept, r.size = index+1, nil, 0
}

// add keeps the writes of a command.
func (r *Recent) add(index core.Index, writes []Write) {
	if !r.keep(index, writes) {
		r.stop()
	}
}

func (r *Recent) keep(index core.Index, writes []Write) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if index > r.asked+recentPatience {
		return false
	}
	number := uint32(0) // an entry may execute several commands
	if n := len(r.kept); n > 0 && r.kept[n-1].index == index {
		number = r.kept[n-1].number + 1
	}
	for i, w := range writes {
		c := change{w, index, number + uint32(i)}
		r.kept, r.size = append(r.kept, c), r.size+c.size()
		for r.size > MaxRecentSize || len(r.kept) > MaxRecent {
			oldest := &r.kept[0]
			r.first = max(r.first, oldest.index+1)
			r.kept, r.size = r.kept[1:], r.size-oldest.size()
		}
	}
	return true
}

// since returns the changes from a position on, and the first index since which none was dropped.
// It returns false if no changes are kept.
func (r *Recent) since(
	index core.Index, number uint32, now core.Index,
) (kept []change, first core.Index, ok bool) {
	r.wanted.Store(true)
	return r.peek(index, number, now)
}

// peek is since for a client that may lack the right to make the node keep changes.
func (r *Recent) peek(
	index core.Index, number uint32, now core.Index,
) (kept []change, first core.Index, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = max(r.asked, now)
	at, _ := slices.BinarySearchFunc(r.kept, index, func(c change, index core.Index) int {
		if c.index < index || c.index == index && c.number < number {
			return -1
		}
		return 1
	})
	return r.kept[at:], r.first, r.on
}
