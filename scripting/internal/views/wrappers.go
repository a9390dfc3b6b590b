package views

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Named answers the query @named.
func (v *View) Named(a *requests.Arguments) core.Result { return v.run(v.v, a.Request()) }

// Route answers the query @route.
func (v *View) Route(a *requests.Arguments) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	v.s.Clock, v.s.Request = QueryClock(&v.last, v.wall, 0), v.request
	result := requests.QueryRoute(v.s, v.v, a.Call())
	v.steps = v.s.Used().Steps
	return result
}

// Batch answers the query @batch.
func (v *View) Batch(a *requests.Arguments) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	if f := v.batches.Open(v.s, v.installed.Language, script.Query, a); f != nil {
		return core.Result{Failure: f}
	}
	v.s.Request = v.request
	var unwatched int64 // steps since the last look at the request; a short call takes none itself
	var isAbandoned bool
	result := v.batches.Run(v.s, v.v, func(i int, item batch.Item) (r core.Result) {
		if isAbandoned {
			return r
		}
		r = v.batchedQuery(a, i, item)
		if unwatched += v.s.Used().Steps; unwatched >= lua.WatchSteps {
			isAbandoned, unwatched = v.s.IsAbandoned(), 0
		}
		return r
	})
	if isAbandoned {
		return script.Failed(script.Limit, "the batch was abandoned")
	}
	return result
}

// batchedQuery runs item i of a batch.
func (v *View) batchedQuery(a *requests.Arguments, i int, item batch.Item) core.Result {
	if item.Kind.IsCommand() {
		return script.Failed(script.BadArguments, "a batch with commands must be a command")
	}
	if f := v.installed.CheckTypes(script.Query, item.Data); f != nil {
		return core.Result{Failure: f}
	}
	var err error
	*a.Call(), err = script.OpenCallOf(item.Data, batch.MaxArguments)
	v.s.Clock = QueryClock(&v.last, v.wall, i)
	return v.s.QueryCall(v.v, a.Call(), err, callerOf(v.request))
}

// Poll answers @poll.
func (v *View) Poll(a *requests.Arguments) core.Result {
	call, mayWait := a.Next(value.String).Bytes, a.Next(value.Bool).Bool
	since, marks := a.Next(value.Number).Number, a.Text(requests.MaxMarks*len("01234567,"))
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	if !v.s.Rules.Additions {
		return v.run(v.v, value.AppendString(value.AppendArray(nil, 1), names.Poll)) // unknown
	}
	seen := core.Index(min(max(since, 0), 1<<53))
	if seen > 0 && v.installed.Index <= seen && !v.mayHaveEmitted(seen, marks) {
		return core.Result{Value: v.s.Nothing}
	}
	needsEntry := core.Result{Value: value.AppendBool(nil, true)}
	call, f := v.installed.Bind(v.s, script.Command, call)
	if f != nil || v.installed.CheckTypes(script.Command, call) != nil {
		return needsEntry // the leader refuses it
	}
	v.s.Clock, v.s.Request = QueryClock(&v.last, v.wall, 0), v.request
	result, wait, ok := v.s.RunPoll(v.v, call, callerOf(v.request), mayWait)
	v.steps = v.s.Used().Steps
	waitsWithOtherCall := wait != nil && wait.Call != nil
	switch {
	case !ok || waitsWithOtherCall:
		return needsEntry
	case wait != nil:
		return core.Result{Value: value.AppendString(nil, requests.ConditionOf(wait))}
	case result.Failure == nil:
		result.Value = append(value.AppendArray(nil, 1), result.Value...)
	}
	return result
}

// mayHaveEmitted reports whether an entry after an index has emitted an event with one of the
// marks, or with any if there are none, or whether events of such an entry were dropped.
func (v *View) mayHaveEmitted(since core.Index, marks string) bool {
	if effects.First(v.effects) > since+1 {
		return true
	}
	all := strings.Split(marks, ",")
	for event := range v.visibleEvents(since+1, 0) {
		if marks == "" || slices.Contains(all, requests.MarkOf(event.Topic)) {
			return true
		}
	}
	return false
}
