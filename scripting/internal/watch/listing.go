package watch

import (
	"fmt"
	"iter"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of a page of a listing.
const (
	MaxListed     = 1000      // items
	MaxListedSize = 512 << 10 // bytes
)

// Listing is one query for events or changes. Read fills it, and Events or Changes answers it.
type Listing struct {
	Topic string // a topic or a key prefix; empty: any
	Limit int    // the most items to list

	index  core.Index // with number, the position of the next item
	number uint32
	found  int
	size   int
	events []byte
}

// EventSource yields the events from a position on, each with its size.
type EventSource func(index core.Index, number uint32) iter.Seq2[effects.Event, int]

// Read reads the arguments of a call: topic, index, limit and number.
func (q *Listing) Read(c *script.Call) error {
	if c.Arguments > 4 {
		return fmt.Errorf("takes 4 arguments, got %d", c.Arguments)
	}
	numbers := [3]float64{0, MaxListed, 0}
	for i := range c.Arguments {
		t, err := c.R.Next()
		switch {
		case err != nil:
			return err
		case t.Kind == value.Nil:
		case i == 0 && t.Kind == value.String:
			q.Topic = string(t.Bytes)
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
	q.Limit = int(min(numbers[1], MaxListed))
	return nil
}

// Events returns the answer that lists events up to the limits. first is the index since which none
// was dropped.
func (q *Listing) Events(from EventSource, first core.Index) []byte {
	for event, size := range from(q.index, q.number) {
		if full := q.size+size > MaxListedSize && q.found > 0; full || q.found == q.Limit {
			break
		}
		q.index, q.number = event.Index, event.Number+1
		if q.Topic == "" || q.Topic == event.Topic {
			q.addEvent(event)
		}
	}
	return q.page(first, true)
}

// Changes returns the answer that lists recent changes up to the limits. now is the index of the
// last applied entry.
func (q *Listing) Changes(r *Recent, now core.Index) []byte {
	kept, first, ok := r.since(q.index, q.number, now)
	for i := range kept {
		c := &kept[i]
		if q.size > 0 && q.size+c.size() > MaxListedSize || q.found == q.Limit {
			break
		}
		q.index, q.number = c.index, c.number+1
		if q.Topic == "" || strings.HasPrefix(fmt.Sprint(c.Key), q.Topic) {
			q.addChange(c)
		}
	}
	return q.page(first, ok)
}

// page encodes the answer. It has no first if it is not known from which index on nothing was
// dropped.
func (q *Listing) page(first core.Index, known bool) []byte {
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

func (q *Listing) addEvent(e effects.Event) {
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

func (q *Listing) addChange(c *change) {
	q.found++
	q.size += c.size()
	fields, op := 5, "del"
	for _, has := range [...]bool{c.IsCleared, c.From != nil, c.Owner != nil, c.Value != nil} {
		if has {
			fields++
		}
	}
	if c.Value != nil {
		op = "put"
	}
	dst := value.AppendMap(q.events, fields)
	if c.IsCleared {
		dst = value.AppendBool(value.AppendString(dst, "cleared"), true)
	}
	dst = value.AppendString(value.AppendString(dst, "collection"), c.Collection)
	if c.From != nil {
		dst = script.AppendKey(value.AppendString(dst, "from"), c.From)
	}
	dst = value.AppendString(value.AppendNumber(value.AppendString(dst, "index"), float64(c.index)),
		"key")
	dst = script.AppendKey(dst, c.Key)
	dst = value.AppendNumber(value.AppendString(dst, "number"), float64(c.number))
	dst = value.AppendString(value.AppendString(dst, "op"), op)
	if c.Owner != nil {
		dst = script.AppendKey(value.AppendString(dst, "owner"), c.Owner)
	}
	if c.Value != nil {
		dst = append(value.AppendString(dst, "value"), c.Value...)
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
