package scripting

import (
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Event is an event that a command emitted: the Index of its entry, its Number within the entry,
// its Topic and its Value. All replicas have the same events in the same order.
type Event = effects.Event

// The queries of streams. Package reserved describes their arguments and answers.
const (
	eventsQuery  = names.Events
	changesQuery = names.Changes
	followQuery  = names.Follow
)

// history answers eventsQuery.
func (v *view) history(a *arguments) core.Result {
	var q watch.Listing
	if err := q.Read(a.Call()); err != nil {
		return script.Failed(BadArguments, eventsQuery+": "+err.Error())
	}
	return core.Result{Value: q.Events(v.events, effects.First(v.effects))}
}

// events yields the events from a position on that the sender of the query may see, each with its
// size. Queries read events only through it.
func (v *view) events(index core.Index, number uint32) iter.Seq2[Event, int] {
	return func(yield func(Event, int) bool) {
		for event, size := range effects.Events(v.effects, index, number) {
			if !v.hides(event.Topic) && !yield(event, size) {
				return
			}
		}
	}
}

// hides reports whether the sender of the query is an end user who may not see a topic.
func (v *view) hides(topic string) bool {
	watching := core.Action{Kind: access.Topic, Name: topic}
	return v.request.Claims != "" && !access.IsForEndUsers(watching)
}
