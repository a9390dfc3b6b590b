package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
)

// The limits of the newest changes of keys that a node keeps. They are not replicated.
const (
	MaxRecent     = watch.MaxRecent     // changes
	MaxRecentSize = watch.MaxRecentSize // bytes of their keys and values
)

// Write is the change of one key by a command. Its fields are:
//
//	Collection string
//	Key        any     a string or an int64; "" for a state.value
//	Value      []byte  in the canonical encoding of package value; nil: the key was deleted
//	Owner      any     the key of the row that owns this one, or nil
//
// and, for a row that owns others, if the command replaced the rows that it owned:
//
//	IsCleared  bool    it owns only the rows that the command wrote
//	From       any     the key of the row whose owned rows it took over, or nil
type Write = watch.Write

// Observe has f called for each command that wrote to a collection, with one Write for each key,
// and before the next command is applied. A nil f ends that. It is for tools that follow a log.
func (m *Machine) Observe(f func(e *core.Entry, writes []Write)) { m.observers.Notify(f) }

// Place implements core.Placed.
func (m *Machine) Place(at core.Position) {
	m.last.Position = at
	if r := m.installed.Load().Recorder; r != nil {
		r.Restore(at.Index)
	}
}

// changes answers changesQuery.
func (v *view) changes(a *arguments) core.Result {
	var q watch.Listing
	if err := q.Read(a.Call()); err != nil {
		return script.Failed(BadArguments, changesQuery+": "+err.Error())
	}
	return core.Result{Value: q.Changes(v.recent, v.last.Index)}
}
