package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// maxKeptBytes is the allocation of a query beyond which its interpreter is not used again. The
// stack of an idle one refers to the values of its last call.
const maxKeptBytes = 8 << 20

// View freezes the state in constant time for queries beside Apply; see core.Reader.
func (m *Machine) View() (core.View, error) {
	return newFrozen(m.viewOf(m.space.View(), m.effects.View())), nil
}

// liveView returns the current state, for the goroutine that applies.
func (m *Machine) liveView() *view {
	return newLive(m.viewOf(m.live, m.effects.Live()), m.user, m.claims)
}

// viewOf describes a view of rows, and of events and timers, after the last entry.
func (m *Machine) viewOf(rows, timers *state.View) viewConfig {
	m.observers.Heed(m.last.Index)
	return viewConfig{
		Script: m.installed.Load(), Last: m.last, Rows: rows, Effects: timers, HadRows: m.HadRows(),
		Recent: m.observers.Recent(), Subscribers: &m.subscribers, Wall: m.wall, Find: handlerOf,
	}
}

// handler answers a reserved query.
type handler func(v *view, a *arguments) core.Result

// viewConfig says what a View shows.
type viewConfig struct {
	Script  *installed.Script
	Last    core.Entry // the newest applied entry
	Rows    *state.View
	Effects *state.View // events and timers; nil: none
	HadRows bool        // the machine has had rows after some entry

	Recent      *watch.Recent // the newest changes of keys
	Subscribers *watch.Subscribers
	Wall        func() int64 // the time in Unix nanoseconds; nil: that of Last

	Find func(name string) handler // returns nil unless the name is that of a reserved query
}

// view is a state and an interpreter, which answer queries on one goroutine at a time. It
// implements core.BatchView.
type view struct {
	find      func(name string) handler
	installed *installed.Script
	last      core.Entry // the newest applied entry
	v         *state.View

	effects     *state.View // events and timers; nil: none
	recent      *watch.Recent
	subscribers *watch.Subscribers
	wall        func() int64 // may be nil
	batches     batchRun
	hadRows     bool
	isFrozen    bool // it is not the view of an entry, so no replicated result depends on it

	s       *script.Script // nil: none was needed yet
	sought  [state.MaxWarm]state.Sought
	keys    []byte
	request *core.Request // the current query
	steps   int64         // that the script has taken for it

	unsealed []byte // a buffer for holds
	checker  state.Checker
}

// newFrozen returns a View of rows and effects that are frozen, for use beside Apply.
func newFrozen(c viewConfig) *view {
	return &view{
		find: c.Find, installed: c.Script, last: c.Last, v: c.Rows, effects: c.Effects,
		recent: c.Recent, subscribers: c.Subscribers, wall: c.Wall, hadRows: c.HadRows, isFrozen: true,
	}
}

// newLive returns a View of the current rows and effects, for one call of a Handler on the
// goroutine that applies. It needs no Release.
func newLive(c viewConfig, user, claims string) *view {
	v := newFrozen(c)
	v.isFrozen, v.request = false, &core.Request{User: user, Claims: claims}
	return v
}

// Query answers from the frozen state.
func (v *view) Query(request []byte) (result core.Result) {
	v.QueryAll([]core.Request{{Data: request}}, func(_ int, r core.Result) { result = r })
	return result
}

// QueryAll implements core.BatchView. It looks up the keys of neighbouring queries together. A long
// query fails with Limit soon after its request is abandoned; see core.Request.IsAbandoned.
func (v *view) QueryAll(queries []core.Request, answered func(int, core.Result)) {
	for lo := 0; lo < len(queries); lo += state.MaxWarm {
		hi := min(lo+state.MaxWarm, len(queries))
		v.seek(queries[lo:hi])
		for i := lo; i < hi; i++ {
			isLookup := v.sought[i-lo].Key != nil && v.acquire() == nil
			isFound := v.sought[i-lo].Val != ""
			if isLookup && (isFound || !v.s.HasIntegerKey(v.v, queries[i].Data)) {
				if r, ok := v.s.Found(v.sought[i-lo].Val); ok {
					v.s.CountLookup(queries[i].Data)
					answered(i, r)
					continue
				}
			}
			if v.s != nil {
				v.s.Fetcher.Select(i - lo)
			}
			v.request = &queries[i]
			answered(i, v.answer(queries[i].Data))
		}
		if v.s != nil {
			v.s.Fetcher.Clear()
		}
	}
	if v.s != nil {
		v.s.FlushCounts()
	}
}

// seek looks up the keys of those queries that are lookups, and the probable keys of the others.
func (v *view) seek(queries []core.Request) {
	clear(v.sought[:len(queries)])
	if v.acquire() != nil {
		return
	}
	v.keys = v.keys[:0]
	for i := range queries {
		if number, key, ok := v.s.Lookup(queries[i].Data); ok {
			from := len(v.keys)
			v.keys = state.StringKey(v.keys, key)
			v.sought[i] = state.Sought{Number: number, Key: v.keys[from:]}
			v.s.Guess(nil)
		} else {
			v.s.Guess(queries[i].Data)
		}
	}
	v.s.Fetcher.Fetch(v.v)
	v.v.GetAll(v.sought[:len(queries)])
}

// acquire gives the view an interpreter for its exclusive use.
func (v *view) acquire() (err error) {
	if v.s == nil {
		if v.s, err = v.installed.Acquire(); err == nil {
			v.s.MayRefuse = v.isFrozen
		}
	}
	return err
}

// discard gives up the interpreter, which is not used again.
func (v *view) discard() {
	v.s.FlushCounts()
	v.s = nil
}

// answer is interpret with bounds on the memory that the queries of all views hold together.
func (v *view) answer(request []byte) core.Result {
	if len(request) > core.SmallBytes && !isLong(request) { // which has only a few strings
		v.installed.Large.Lock()
		defer v.installed.Large.Unlock()
	}
	result := v.interpret(request)
	v.reportQuery()
	if v.s != nil && v.s.Used().Bytes > maxKeptBytes {
		v.discard()
	}
	return result
}

// interpret answers a reserved query, or runs the script.
func (v *view) interpret(request []byte) core.Result {
	if name, a, ok := reserved(request); ok {
		if answer := v.find(name); answer != nil {
			return answer(v, a)
		}
	}
	return v.run(v.v, request)
}

// run runs a query of the script on a view of the state.
func (v *view) run(on *state.View, request []byte) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	v.s.Clock, v.s.Request = queryClock(&v.last, v.wall, 0), v.request
	result := v.installed.Query(v.s, on, request, callerOf(v.request))
	v.steps = v.s.Used().Steps
	if v.s.Broken() {
		v.discard()
	}
	return result
}

// Release ends the view.
func (v *view) Release() {
	if v.s != nil {
		v.s.MayRefuse = false
		v.installed.Release(v.s)
	}
	v.v.Release()
	if v.effects != nil {
		v.effects.Release()
	}
}
