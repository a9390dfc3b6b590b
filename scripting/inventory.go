package scripting

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// Collection has the size of a collection.
type Collection struct {
	Name  string `json:"name"`
	Items int    `json:"items"`
	Bytes int64  `json:"bytes"` // encoded size of keys and values
}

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
		script.Walk(view, i, func(p state.Pair) { c.Bytes += int64(len(p.Key) + len(p.Val)) })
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
		script.Walk(m.live, i, func(p state.Pair) { f(name, script.ItemKey(p.Key)) })
	}
}
