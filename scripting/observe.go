package scripting

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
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

// Observe has f called for each command that wrote to a collection, with one Write for each key,
// and before the next command is applied. A nil f ends that. It is for tools that follow a log.
func (m *Machine) Observe(f func(e *core.Entry, writes []Write)) { m.observers.observer = f }

// observers tells those outside the script what the commands do: the function of Observe, and the
// clients that watch keys or subscribe to topics. Nothing in it is replicated.
type observers struct {
	*active
	observer    func(*core.Entry, []Write) // nil: none
	recent      recent
	restored    bool // the state is from a snapshot, so an index of zero is unknown
	owners      ownerIndex
	changes     ownerChanges // empty between commands
	subscribers subscribers
}

// observed reports whether there is an observer.
func (o *observers) observed() bool { return o.observer != nil || o.recent.on }

// observe reports the writes that are about to be committed. Without an observer, it returns at
// once.
func (o *observers) observe(e *core.Entry) {
	if !o.observed() {
		return
	}
	if o.observer == nil && o.space.Cuts.CutRows(0) > MaxRecent {
		o.recent.lose(e.Index)
		return
	}
	var writes []Write
	owners := o.writtenOwners()
	o.owners.expire(e.Time)
	o.written(func(collection, key, val string) {
		if o.observer == nil && len(writes) > MaxRecent { // recent drops them as a whole
			return
		}
		w := Write{Collection: strings.Clone(collection), Key: itemKey(key)}
		if val != "" {
			w.Value = []byte(val)
		}
		if _, isKnown := owners.now[rowPrefix(key)]; state.IsWithin(key) && !isKnown {
			owners.now[rowPrefix(key)] = o.owners.find(o.space, rowPrefix(key), e.Time)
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
func (o *observers) written(f func(collection, key, val string)) {
	type row struct{ collection, key string }
	var touched []row
	o.space.Written(func(collection, key, val string) {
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
	o.space.Written(func(collection, key, _ string) { reported[row{collection, key}] = true })
	for _, r := range touched {
		if !reported[r] {
			val, _ := o.live.Get(slices.Index(o.space.Names(), r.collection), script.Raw(r.key))
			f(r.collection, r.key, val)
		}
	}
}

func itemKey(key string) any {
	text, n, isString := state.SplitKey(key)
	if isString {
		return strings.Clone(text)
	}
	return n
}

// Collection has the size of a collection.
type Collection struct {
	Name  string `json:"name"`
	Items int    `json:"items"`
	Bytes int64  `json:"bytes"` // encoded size of keys and values
}

// inventoryPage is the number of items that are read at a time.
const inventoryPage = 256

// Collections returns the sizes of the collections of the script, and of events and timers if there
// are any. It reads the whole state.
func (m *Machine) Collections() []Collection {
	all := inventory(m.space)
	for _, c := range inventory(m.effects.Space()) {
		if c.Items > 0 {
			all = append(all, c)
		}
	}
	return all
}

func inventory(space *state.Space) (all []Collection) {
	view := space.Live()
	for i, name := range space.Names() {
		c := Collection{Name: name, Items: view.Len(i)}
		walk(view, i, func(p state.Pair) { c.Bytes += int64(len(p.Key) + len(p.Val)) })
		all = append(all, c)
	}
	return all
}

// Each calls f with every key of every collection of the script.
func (m *Machine) Each(f func(collection string, key any)) {
	for i, name := range m.space.Names() {
		if script.IsCompanion(name) {
			continue
		}
		walk(m.live, i, func(p state.Pair) { f(name, itemKey(p.Key)) })
	}
}

func walk(view *state.View, number int, f func(state.Pair)) {
	var page []state.Pair
	for lo := ""; ; lo = page[len(page)-1].Key + "\x00" {
		if page = view.Page(page[:0], number, lo, "", inventoryPage); len(page) == 0 {
			return
		}
		for _, p := range page {
			f(p)
		}
	}
}
