package views

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxKeptBytes is the allocation of a query beyond which its interpreter is not used again. The
// stack of an idle one refers to the values of its last call.
const maxKeptBytes = 8 << 20

// Handler answers a reserved query.
type Handler func(v *View, a *requests.Arguments) core.Result

// Config says what a View shows.
type Config struct {
	Script  *installed.Script
	Last    core.Entry // the newest applied entry
	Rows    *state.View
	Effects *state.View // events and timers; nil: none
	HadRows bool        // the machine has had rows after some entry
	Level   core.FeatureLevel

	Recent      *watch.Recent // the newest changes of keys
	Subscribers *watch.Subscribers
	Wall        func() int64 // the time in Unix nanoseconds; nil: that of Last

	Find func(name string) Handler // returns nil unless the name is that of a reserved query
}

// View is a state and an interpreter, which answer queries on one goroutine at a time. It
// implements core.BatchView.
type View struct {
	find      func(name string) Handler
	installed *installed.Script
	last      core.Entry // the newest applied entry
	v         *state.View

	effects     *state.View // events and timers; nil: none
	recent      *watch.Recent
	subscribers *watch.Subscribers
	wall        func() int64 // may be nil
	batches     requests.BatchRun
	hadRows     bool
	level       core.FeatureLevel
	isFrozen    bool // it runs beside Apply; see script.Script.MayRefuse

	s       *script.Script // nil: none was needed yet
	sought  [state.MaxWarm]state.Sought
	keys    []byte
	request *core.Request // the current query
	steps   int64         // that the script has taken for it

	unsealed []byte // a buffer for holds
	checker  state.Checker
}

// NewFrozen returns a View of rows and effects that are frozen, for use beside Apply.
func NewFrozen(c Config) *View {
	return &View{
		find: c.Find, installed: c.Script, last: c.Last, v: c.Rows, effects: c.Effects,
		recent: c.Recent, subscribers: c.Subscribers, wall: c.Wall, hadRows: c.HadRows, isFrozen: true,
		level: c.Level,
	}
}

// NewLive returns a View of the current rows and effects, for one call of a Handler on the
// goroutine that applies. Do not call Release.
func NewLive(c Config, user, claims string) *View {
	v := NewFrozen(c)
	v.isFrozen, v.request = false, &core.Request{User: user, Claims: claims}
	return v
}

// Query answers from the frozen state.
func (v *View) Query(request []byte) (result core.Result) {
	v.QueryAll([]core.Request{{Data: request}}, func(_ int, r core.Result) { result = r })
	return result
}

// QueryAll implements core.BatchView. It looks up the keys of neighbouring queries together. A long
// query fails with Limit soon after its request is abandoned; see core.Request.IsAbandoned.
func (v *View) QueryAll(queries []core.Request, answered func(int, core.Result)) {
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
func (v *View) seek(queries []core.Request) {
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
func (v *View) acquire() (err error) {
	if v.s == nil {
		if v.s, err = v.installed.Acquire(); err == nil {
			v.s.MayRefuse = v.isFrozen
		}
	}
	return err
}

// discard gives up the interpreter, which is not used again.
func (v *View) discard() {
	v.s.FlushCounts()
	v.s = nil
}

// answer is interpret with bounds on the memory that the queries of all views hold together.
func (v *View) answer(request []byte) core.Result {
	if len(request) > core.SmallBytes && !IsLong(request) { // which has only a few strings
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
func (v *View) interpret(request []byte) core.Result {
	if name, a, ok := requests.OpenReserved(request); ok {
		if answer := v.find(name); answer != nil {
			return answer(v, a)
		}
	}
	return v.run(v.v, request)
}

// run runs a query of the script on a view of the state.
func (v *View) run(on *state.View, request []byte) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	v.s.Clock, v.s.Request = QueryClock(&v.last, v.wall, 0), v.request
	result := v.installed.Query(v.s, on, request, callerOf(v.request))
	v.steps = v.s.Used().Steps
	if v.s.Broken() {
		v.discard()
	}
	return result
}

// Release ends the view.
func (v *View) Release() {
	if v.s != nil {
		v.s.MayRefuse = false
		v.installed.Release(v.s)
	}
	v.v.Release()
	if v.effects != nil {
		v.effects.Release()
	}
}

// QueryClock returns the clock of a query after the entry last, which is call i of its request.
func QueryClock(last *core.Entry, wall func() int64, i int) script.Clock {
	return script.Clock{Time: last.Time, Seed: requests.SeedOf(last, uint64(i)), Wall: wall}
}

func callerOf(r *core.Request) script.Caller {
	return script.Caller{User: r.User, Claims: r.Claims}
}

// reportQuery reports the query that was just answered.
func (v *View) reportQuery() {
	steps := max(v.steps, v.batches.TakeSteps())
	v.steps = 0
	if steps < requests.MinReportedSteps {
		return
	}
	if f := v.installed.OnCost; f != nil && v.request.User != "" {
		f(access.AccountOf(v.request.User, v.request.Claims), steps, 0)
	}
}

// isUnused reports whether the machine takes any script, as of the view.
func (v *View) isUnused() bool {
	if v.hadRows || v.acquire() != nil {
		return false
	}
	return !stored.CountsAsUsed(v.s) && stored.IsEmpty(v.s, v.v, v.effects)
}

// maxReportArgument is the length in bytes of the argument of @stats, @logs and @attempts.
const maxReportArgument = 256 << 10

// LeaveToNode answers the queries whose result the node supplies. They pass the machine to be as
// fresh as other queries, and to be checked against revocations.
func (v *View) LeaveToNode(a *requests.Arguments) core.Result {
	a.Text(maxReportArgument)
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	return core.Result{Value: value.AppendNil(nil)}
}

// IsLong reports whether a query may run for many seconds.
func IsLong(query []byte) bool {
	if !requests.MayBeReserved(query) {
		return false
	}
	name := script.Text(calls.Name(query))
	return name == names.Eval || name == names.Filter || name == names.Invariant
}
