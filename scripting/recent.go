package scripting

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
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

// recent keeps the newest changes while clients query them.
//
// Invariant: while on, kept has all changes with an index of at least first, in order, and may have
// earlier ones.
type recent struct {
	on     bool        // changes are kept; used only by the applying goroutine
	wanted atomic.Bool // a query has asked for changes

	mu    sync.Mutex // write-locked by the applying goroutine, read-locked by queries
	asked core.Index // the index at the last query
	first core.Index
	kept  []change // elements are never overwritten
	size  int
}

// Place implements core.Placed.
func (m *Machine) Place(at core.Position) {
	m.last.Position = at
	if r := m.installed.Load().Recorder; r != nil {
		r.Restore(at.Index)
	}
}

// heed begins to keep changes if a query has asked for them and the index of the last entry is
// known.
func (o *observers) heed(last core.Index) {
	r := &o.recent
	if r.on || !r.wanted.Load() || o.restored && last == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on, r.asked, r.first = true, last, last+1
}

// forget drops the changes of a state that a snapshot has replaced.
func (o *observers) forget() {
	o.restored = true
	o.recent.stop()
}

// stop drops all changes. The next query starts it again.
func (r *recent) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on, r.asked, r.first, r.kept, r.size = false, 0, 0, nil, 0
	r.wanted.Store(false)
}

// lose drops all changes up to an entry that has more than can be kept.
func (r *recent) lose(index core.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first, r.kept, r.size = index+1, nil, 0
}

// add keeps the writes of a command.
func (r *recent) add(index core.Index, writes []Write) {
	if !r.keep(index, writes) {
		r.stop()
	}
}

func (r *recent) keep(index core.Index, writes []Write) bool {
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
func (r *recent) since(
	index core.Index, number uint32, now core.Index,
) (kept []change, first core.Index, ok bool) {
	r.wanted.Store(true)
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

// changes answers changesQuery.
func (v *view) changes(a *arguments) core.Result {
	var q listing
	if err := q.read(&a.c); err != nil {
		return script.Failed(BadArguments, changesQuery+": "+err.Error())
	}
	kept, first, ok := v.recent.since(q.index, q.number, v.last.Index)
	for i := range kept {
		c := &kept[i]
		if q.size > 0 && q.size+c.size() > maxListedSize || q.found == q.limit {
			break
		}
		q.index, q.number = c.index, c.number+1
		if q.topic == "" || strings.HasPrefix(fmt.Sprint(c.Key), q.topic) {
			q.addChange(c)
		}
	}
	return core.Result{Value: q.page(first, ok)}
}

func (q *listing) addChange(c *change) {
	q.found++
	q.size += c.size()
	fields, op := 5, "del"
	for _, has := range [...]bool{c.IsCleared, c.From != nil, c.Owner != nil, c.Value != nil} {
		if has {
			fields++
		}
	}
	if c.Value != nil {
		op = "put"
	}
	dst := value.AppendMap(q.events, fields)
	if c.IsCleared {
		dst = value.AppendBool(value.AppendString(dst, "cleared"), true)
	}
	dst = value.AppendString(value.AppendString(dst, "collection"), c.Collection)
	if c.From != nil {
		dst = appendKey(value.AppendString(dst, "from"), c.From)
	}
	dst = value.AppendString(value.AppendNumber(value.AppendString(dst, "index"), float64(c.index)),
		"key")
	dst = value.AppendNumber(value.AppendString(appendKey(dst, c.Key), "number"), float64(c.number))
	dst = value.AppendString(value.AppendString(dst, "op"), op)
	if c.Owner != nil {
		dst = appendKey(value.AppendString(dst, "owner"), c.Owner)
	}
	if c.Value != nil {
		dst = append(value.AppendString(dst, "value"), c.Value...)
	}
	q.events = dst
}
