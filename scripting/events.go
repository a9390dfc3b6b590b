package scripting

import (
	"fmt"
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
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

// The limits of an answer to eventsQuery.
const (
	maxListed     = 1000
	maxListedSize = 512 << 10
)

// history answers eventsQuery.
func (v *view) history(a *arguments) core.Result {
	var q listing
	if err := q.read(&a.c); err != nil {
		return script.Failed(BadArguments, eventsQuery+": "+err.Error())
	}
	return core.Result{Value: q.answer(v)}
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

// listing has the arguments of eventsQuery or changesQuery.
type listing struct {
	topic  string // a topic or a key prefix; empty: any
	index  core.Index
	number uint32
	limit  int

	found  int
	size   int
	events []byte
}

func (q *listing) read(c *script.Call) error {
	if c.Arguments > 4 {
		return fmt.Errorf("takes 4 arguments, got %d", c.Arguments)
	}
	numbers := [3]float64{0, maxListed, 0}
	for i := range c.Arguments {
		t, err := c.R.Next()
		switch {
		case err != nil:
			return err
		case t.Kind == value.Nil:
		case i == 0 && t.Kind == value.String:
			q.topic = string(t.Bytes)
		case i == 0:
			return fmt.Errorf("argument 1 is a %s, want a string or nil", t.Kind)
		default:
			n, ok := value.Integer(t.Number)
			if t.Kind != value.Number || !ok || n < 0 || i == 3 && n >= 1<<32 {
				return fmt.Errorf("argument %d must be an integer from 0 on", i+1)
			}
			numbers[i-1] = t.Number
		}
	}
	if c.R.More() {
		return fmt.Errorf("bytes behind the call")
	}
	q.index, q.number = core.Index(numbers[0]), uint32(numbers[2])
	q.limit = int(min(numbers[1], maxListed))
	return nil
}

// answer lists events of a view up to the limits.
func (q *listing) answer(v *view) []byte {
	for event, size := range v.events(q.index, q.number) {
		if full := q.size+size > maxListedSize && q.found > 0; full || q.found == q.limit {
			break
		}
		q.index, q.number = event.Index, event.Number+1
		if q.topic == "" || q.topic == event.Topic {
			q.add(event)
		}
	}
	return q.page(effects.First(v.effects), true)
}

// page encodes the answer. It has no first if it is not known from which index on nothing was
// dropped.
func (q *listing) page(first core.Index, known bool) []byte {
	fields := 2
	if known {
		fields = 3
	}
	dst := value.AppendMap(nil, fields)
	dst = value.AppendArray(value.AppendString(dst, "events"), q.found)
	dst = append(dst, q.events...)
	if known {
		dst = value.AppendNumber(value.AppendString(dst, "first"), float64(first))
	}
	dst = value.AppendArray(value.AppendString(dst, "next"), 2)
	dst = value.AppendNumber(dst, float64(q.index))
	return value.AppendNumber(dst, float64(q.number))
}

func (q *listing) add(e Event) {
	q.found++
	q.size += len(e.Topic) + len(e.Value)
	dst := value.AppendMap(q.events, 4-absent(e.Value))
	dst = value.AppendNumber(value.AppendString(dst, "index"), float64(e.Index))
	dst = value.AppendNumber(value.AppendString(dst, "number"), float64(e.Number))
	dst = value.AppendString(value.AppendString(dst, "topic"), e.Topic)
	if absent(e.Value) == 0 {
		dst = append(value.AppendString(dst, "value"), e.Value...)
	}
	q.events = dst
}

// absent returns 1 for nil, which a canonical map cannot have as a value.
func absent(val []byte) int {
	if r := value.NewReader(val); r.More() {
		if t, err := r.Next(); err == nil && t.Kind == value.Nil {
			return 1
		}
	}
	return 0
}
