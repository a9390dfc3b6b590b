package views

import (
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Events answers @events.
func (v *View) Events(a *requests.Arguments) core.Result {
	var q watch.Listing
	if err := q.Read(a.Call()); err != nil {
		return script.Failed(script.BadArguments, names.Events+": "+err.Error())
	}
	return core.Result{Value: q.Events(v.visibleEvents, effects.First(v.effects))}
}

// visibleEvents yields the events from a position on that the sender of the query may see, each
// with its size. Queries read events only through it.
func (v *View) visibleEvents(index core.Index, number uint32) iter.Seq2[effects.Event, int] {
	return func(yield func(effects.Event, int) bool) {
		for event, size := range effects.Events(v.effects, index, number) {
			if !v.hides(event.Topic) && !yield(event, size) {
				return
			}
		}
	}
}

// hides reports whether the sender of the query is an end user who may not see a topic.
func (v *View) hides(topic string) bool {
	watching := core.Action{Kind: access.Topic, Name: topic}
	return v.request.Claims != "" && !access.IsForEndUsers(watching)
}

// Changes answers @changes.
func (v *View) Changes(a *requests.Arguments) core.Result {
	var q watch.Listing
	if err := q.Read(a.Call()); err != nil {
		return script.Failed(script.BadArguments, names.Changes+": "+err.Error())
	}
	return core.Result{Value: q.Changes(v.recent, v.last.Index)}
}

// Mark answers @mark.
func (v *View) Mark(a *requests.Arguments) core.Result {
	isKeys, name := a.Next(value.Bool).Bool, a.Next(value.String).Bytes
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	if !isKeys && len(name) == 0 && v.request.Claims != "" { // the mark would cover hidden topics
		return core.Result{Value: value.AppendNil(nil)}
	}
	return core.Result{Value: v.marker().Answer(isKeys, script.Text(name))}
}

// News answers @news.
func (v *View) News(a *requests.Arguments) core.Result {
	after, marks := a.Integer(), a.Next(value.String).Bytes
	if after < 0 || len(marks)%names.MarkBytes != 0 || len(marks) > names.MaxMarks*names.MarkBytes {
		a.Reject("the index is negative, or the marks are malformed or too many")
	}
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	q := watch.News{Marker: v.marker(), Marks: marks, After: core.Index(after)}
	q.Events(v.visibleEvents(q.After+1, 0), effects.First(v.effects))
	q.Changes(v.recent, v.last.Index)
	return core.Result{Value: q.Answer()}
}

func (v *View) marker() watch.Marker {
	return watch.Marker{Sign: v.installed.Sealer.Sign, Policy: v.request.Checked}
}
