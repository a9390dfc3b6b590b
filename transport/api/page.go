package api

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pageSize is the largest number of events in a page. The machine bounds its bytes as well.
const pageSize = 1000

// maxTries bounds the queries to a node that has kept no changes of keys yet.
const maxTries = 50

// page is a part of the events, or of the changes of keys, as one node has them.
type page struct {
	events []event
	first  core.Index // no change was dropped from here on; zero: none are kept yet
	next   Place
	reply  core.Reply // the reply that carried the page
}

// hasAllFrom reports whether the page by itself proves that its node has all events from a position
// on. The oldest events are dropped first.
func (p *page) hasAllFrom(at Place) bool {
	return at.Index >= p.first || at.Number > 0 && p.beginsAt(at)
}

// beginsAt reports whether the first event of the page is the one at a position.
func (p *page) beginsAt(at Place) bool { return len(p.events) > 0 && p.events[0].at == at }

// eventBytes is the size of an event without its value.
const eventBytes = 48

type event struct {
	at    Place
	value []byte
}

// request returns a stale query for at most limit events of the topic, from a position on.
func (t Topic) request(at Place, limit int) core.Request {
	name := reserved.Events
	if t.Keys {
		name = reserved.Changes
	}
	data := value.AppendString(value.AppendArray(nil, 5), name)
	if t.Name == "" {
		data = value.AppendNil(data)
	} else {
		data = value.AppendString(data, t.Name)
	}
	for _, n := range [...]float64{float64(at.Index), float64(limit), float64(at.Number)} {
		data = value.AppendNumber(data, n)
	}
	return core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale, Data: data,
	}
}

// changesQuery has the arguments of reserved.Changes.
type changesQuery struct {
	prefix string
	at     Place
	limit  int
}

// changesQueryOf decodes a request for changes of keys. It returns false for other requests. The
// machine refuses wrong arguments.
func changesQueryOf(request *core.Request) (q changesQuery, ok bool) {
	if request.Kind != core.RequestQuery {
		return q, false
	}
	r := value.NewReader(request.Data)
	call, _ := r.Next()
	if name, _ := r.Text(); call.Kind != value.Array || string(name) != reserved.Changes {
		return q, false
	}
	numbers := [...]float64{0, pageSize, 0}
	for i := range min(call.Len-1, 1+len(numbers)) {
		switch t, _ := r.Next(); {
		case i == 0:
			q.prefix = string(t.Bytes)
		case t.Kind == value.Number:
			numbers[i-1] = t.Number
		}
	}
	q.at, q.limit = Place{Index: core.Index(numbers[0]), Number: uint32(numbers[2])}, int(numbers[1])
	return q, true
}

// readPage repeats a query for a page until the node keeps changes of keys. As a rule, it does from
// the second query on. After an error, the page has only its reply.
func readPage(ctx context.Context, query func() (core.Reply, error)) (page, error) {
	for tries := range maxTries {
		reply, err := query()
		if err != nil {
			return page{reply: reply}, err
		}
		if p, err := decodePage(reply); err != nil || p.first > 0 {
			return p, err
		}
		if tries > 0 {
			_ = sleep.For(ctx, rest)
		}
	}
	return page{}, fmt.Errorf("%w: %w: the node is not recording changes of keys yet; try again",
		ErrStalled, core.ErrBusy)
}

// decodePage reads the answer: a table with events, first and next.
func decodePage(reply core.Reply) (page, error) {
	p, data := page{reply: reply}, reply.Result.Value
	r := value.NewReader(data)
	head, err := r.Next()
	for i := 0; err == nil && head.Kind == value.Map && i < head.Len; i++ {
		var key, first value.Token
		if key, err = r.Next(); err != nil {
			break
		}
		switch string(key.Bytes) {
		case "events":
			p.events, err = readEvents(data, &r)
		case "first":
			first, err = r.Next()
			p.first = core.Index(first.Number)
		case "next":
			p.next, err = readNext(&r)
		default:
			err = r.Skip()
		}
	}
	if err != nil || head.Kind != value.Map {
		return page{}, fmt.Errorf("page of events: %w", cmp.Or(err, value.ErrInvalid))
	}
	return p, nil
}

// readEvents reads a list of tables that have an index and a number each.
func readEvents(data []byte, r *value.Reader) (all []event, err error) {
	list, err := r.Next()
	for i := 0; err == nil && i < list.Len; i++ {
		var index, number value.Token
		start, first, second := r.Pos(), *r, *r
		if index, err = field(&first, "index"); err != nil {
			break
		}
		if number, err = field(&second, "number"); err != nil {
			break
		}
		err = r.Skip()
		at := Place{Index: core.Index(index.Number), Number: uint32(number.Number)}
		all = append(all, event{at, data[start:r.Pos()]})
	}
	return all, err
}

// readNext reads a position as [index, number].
func readNext(r *value.Reader) (p Place, err error) {
	list, err := r.Next()
	if err != nil || list.Len != 2 {
		return p, cmp.Or(err, value.ErrInvalid)
	}
	index, err := r.Next()
	if err != nil {
		return p, err
	}
	number, err := r.Next()
	return Place{Index: core.Index(index.Number), Number: uint32(number.Number)}, err
}

// field reads a field of the table that is next.
func field(r *value.Reader, name string) (value.Token, error) {
	head, err := r.Next()
	if err != nil || head.Kind != value.Map {
		return value.Token{}, cmp.Or(err, value.ErrInvalid)
	}
	return r.Field(head.Len, name)
}
