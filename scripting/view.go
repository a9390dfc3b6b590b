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
	m.observers.Heed(m.last.Index)
	return &view{
		installed: m.installed.Load(), last: m.last, v: m.space.View(), effects: m.effects.View(),
		recent: m.observers.Recent(), subscribers: &m.subscribers, wall: m.wall,
		isFrozen: true, hadRows: m.hadRows,
	}, nil
}

// liveView returns the current state, for the goroutine that applies.
func (m *Machine) liveView() *view {
	m.observers.Heed(m.last.Index)
	return &view{
		installed: m.installed.Load(), last: m.last, v: m.live, effects: m.effects.Live(),
		recent: m.observers.Recent(), subscribers: &m.subscribers, wall: m.wall,
		request: &core.Request{User: m.user, Claims: m.claims}, hadRows: m.hadRows,
	}
}

type view struct {
	installed *installed.Script
	last      core.Entry // the newest applied entry
	v         *state.View

	effects     *state.View // events and timers; nil: none
	recent      *watch.Recent
	subscribers *watch.Subscribers
	wall        func() int64 // may be nil
	batches     batchRun
	hadRows     bool // see active
	isFrozen    bool // it is not the view of an entry, so no replicated result depends on it

	s       *script.Script // nil: none was needed yet
	sought  [state.MaxWarm]state.Sought
	keys    []byte
	request *core.Request // the current query
	steps   int64         // that the script has taken for it

	unsealed []byte // a buffer for holds
	checker  state.Checker
}

// Query answers from the frozen state.
func (v *view) Query(request []byte) (result core.Result) {
	v.QueryAll([]core.Request{{Data: request}}, func(_ int, r core.Result) { result = r })
	return result
}

// QueryAll implements core.BatchView. It looks up the keys of neighbouring queries together. A long
// query fails with Limit soon after its request is abandoned; see core.Request.IsAbandoned.
func (v *view) QueryAll(requests []core.Request, answered func(int, core.Result)) {
	for lo := 0; lo < len(requests); lo += state.MaxWarm {
		hi := min(lo+state.MaxWarm, len(requests))
		v.seek(requests[lo:hi])
		for i := lo; i < hi; i++ {
			if v.sought[i-lo].Key != nil && v.acquire() == nil &&
				(v.sought[i-lo].Val != "" || !v.s.HasIntegerKey(v.v, requests[i].Data)) {
				if r, ok := v.s.Found(v.sought[i-lo].Val); ok {
					v.s.CountLookup(requests[i].Data)
					answered(i, r)
					continue
				}
			}
			if v.s != nil {
				v.s.Fetcher.Select(i - lo)
			}
			v.request = &requests[i]
			answered(i, v.answer(requests[i].Data))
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
func (v *view) seek(requests []core.Request) {
	clear(v.sought[:len(requests)])
	if v.acquire() != nil {
		return
	}
	v.keys = v.keys[:0]
	for i := range requests {
		if number, key, ok := v.s.Lookup(requests[i].Data); ok {
			from := len(v.keys)
			v.keys = state.StringKey(v.keys, key)
			v.sought[i] = state.Sought{Number: number, Key: v.keys[from:]}
			v.s.Guess(nil)
		} else {
			v.s.Guess(requests[i].Data)
		}
	}
	v.s.Fetcher.Fetch(v.v)
	v.v.GetAll(v.sought[:len(requests)])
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
		if q := reservedCalls[name].query; q != nil {
			return q.answer(v, a)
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
