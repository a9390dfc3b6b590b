// Package watch tells those outside a script what its commands do: tools that follow a log, and
// clients that watch keys or subscribe to topics. Nothing in it is replicated, and it only reads
// the state that it is given.
//
// Observers reports the writes of commands and keeps the newest ones, Subscribers counts the
// subscriptions of all servers, and Listing encodes a page of changes or events.
package watch

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Write is the change of one key by a command.
type Write struct {
	Collection string
	Key        any    // a string or an int64; "" for a state.value
	Value      []byte // in the canonical encoding of package value; nil: the key was deleted
	Owner      any    // the key of the row that owns this one, or nil

	// For a row that owns others, if the command replaced the rows that it owned:
	IsCleared bool // it owns only the rows that the command wrote
	From      any  // the key of the row whose owned rows it took over, or nil
}

// Observers reports the writes of commands to a function, and keeps them for queries. The zero
// value is ready. Only the goroutine that applies uses it.
type Observers struct {
	observer func(*core.Entry, []Write) // nil: none
	recent   Recent
	restored bool // the state is from a snapshot, so an index of zero is unknown
	owners   ownerIndex
	changes  ownerChanges // empty between commands
}

// Notify makes Observe call f for each command that wrote to a collection. A nil f ends that.
func (o *Observers) Notify(f func(*core.Entry, []Write)) { o.observer = f }

// Recent returns the newest changes, which any goroutine may list.
func (o *Observers) Recent() *Recent { return &o.recent }

// Heed begins to keep changes if a query has asked for them and the index of the last entry is
// known.
func (o *Observers) Heed(last core.Index) {
	r := &o.recent
	if r.on || !r.wanted.Load() || o.restored && last == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on, r.asked, r.first = true, last, last+1
}

// Forget drops the changes of a state that a snapshot has replaced.
func (o *Observers) Forget() {
	o.restored = true
	o.recent.stop()
}

// IsActive reports whether Observe has anybody to tell.
func (o *Observers) IsActive() bool { return o.observer != nil || o.recent.on }

// Observe reports the writes to space that the script s has made for an entry. The caller commits
// them afterwards. Unless IsActive, it returns at once.
func (o *Observers) Observe(e *core.Entry, s *script.Script, space *state.Space) {
	if !o.IsActive() {
		return
	}
	if o.observer == nil && space.Cuts.CutRows(0) > MaxRecent {
		o.recent.lose(e.Index)
		return
	}
	var writes []Write
	owners := &o.changes
	owners.collect(s, space)
	o.owners.expire(e.Time)
	written(space, func(collection, key, val string) {
		if o.observer == nil && len(writes) > MaxRecent { // recent drops them as a whole
			return
		}
		w := Write{Collection: strings.Clone(collection), Key: script.ItemKey(key)}
		if val != "" {
			w.Value = []byte(val)
		}
		if _, isKnown := owners.now[script.RowPrefix(key)]; state.IsWithin(key) && !isKnown {
			owners.now[script.RowPrefix(key)] = o.owners.find(space, script.RowPrefix(key), e.Time)
		}
		if owners.describe(&w, key) {
			writes = append(writes, w)
		}
	})
	owners.reset()
	if len(writes) == 0 {
		return
	}
	if o.recent.on && len(writes) > MaxRecent {
		o.recent.lose(e.Index)
	} else if o.recent.on {
		o.recent.add(e.Index, writes)
	}
	if o.observer != nil {
		o.observer(e, writes)
	}
}

// written calls f for the rows that were written. In a map with the option changes, a row also
// counts as written if its expiry or a row within it was.
func written(space *state.Space, f func(collection, key, val string)) {
	type row struct{ collection, key string }
	var touched []row
	space.Written(func(collection, key, val string) {
		if owner, ok := strings.CutSuffix(collection, script.LastChanges); ok && val != "" {
			touched = append(touched, row{owner, key})
		} else if !script.IsCompanion(collection) {
			f(collection, key, val)
		}
	})
	if touched == nil {
		return
	}
	reported := map[row]bool{}
	space.Written(func(collection, key, _ string) { reported[row{collection, key}] = true })
	for _, r := range touched {
		if !reported[r] {
			val, _ := space.Live().Get(slices.Index(space.Names(), r.collection), script.Raw(r.key))
			f(r.collection, r.key, val)
		}
	}
}
