package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// retryMS is how long a browser waits before it connects again.
const retryMS = 1000

// stream writes server-sent events. Its headers are written with the first event.
type stream struct {
	*exchange
	hasBegun bool
}

// event writes one event. Without a name it is a message; without an id the last one stays.
func (s *stream) event(name, id string, data []byte) error {
	var head []byte
	if name != "" {
		head = fmt.Appendf(head, "event: %s\n", name)
	}
	if id != "" {
		head = fmt.Appendf(head, "id: %s\n", id)
	}
	return s.write(append(head, "data: "...), data, []byte("\n\n"))
}

// message writes an event with the JSON that convert appends for a value. If the budget has no room
// for it, the stream ends; the client connects again, and continues with this event.
func (s *stream) message(id string, value []byte, convert func(dst []byte) ([]byte, error)) error {
	defer s.hold.Set(s.hold.Bytes())
	text, err := s.bufferFor(core.RequestQuery, value)
	if err == nil {
		text, err = convert(text)
	}
	if err != nil {
		return err
	}
	return s.event("", id, text)
}

// write sends texts.
func (s *stream) write(texts ...[]byte) error {
	if !s.hasBegun {
		s.begin()
		texts = slices.Insert(texts, 0, fmt.Appendf(nil, "retry: %d\n\n", retryMS))
	}
	return s.sendParts(texts...)
}

// sendParts sends texts of an answer that has begun, without delay.
func (x *exchange) sendParts(texts ...[]byte) error {
	for _, text := range texts {
		for part := range slices.Chunk(text, partBytes) {
			if err := x.control.SetWriteDeadline(time.Now().Add(x.patience(api.StallTime))); err != nil {
				return err
			}
			if _, err := x.w.Write(part); err != nil {
				return err
			}
		}
	}
	if err := x.control.Flush(); err != nil {
		return err
	}
	return x.control.SetWriteDeadline(time.Time{}) // in HTTP/2 it would also end an idle stream
}

func (s *stream) begin() {
	s.hasBegun = true
	s.beginParts(streamType)
}

// beginParts writes the headers of an answer whose parts proxies must pass on as they come.
func (x *exchange) beginParts(contentType string) {
	header := x.w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Cache-Control", "no-cache, no-transform")
	header.Set("X-Accel-Buffering", "no") // or nginx keeps events back
	x.w.WriteHeader(http.StatusOK)
}

// end returns the error to report to the client. It returns nil if the stream has begun, because
// the status is already sent, or if the client or the server has ended it.
func (s *stream) end(err error) error {
	if s.hasBegun && (core.IsDenied(err) || errors.Is(err, core.ErrNoMachine)) {
		_, body := explain(err)
		_ = s.event("refused", "", body[:len(body)-1]) // the stream ends in any case
	}
	if s.hasBegun && (errors.Is(err, api.ErrStalled) || errors.Is(err, core.ErrBusy)) {
		_, body := explain(err)
		_ = s.write(fmt.Appendf(nil, ": %s\n", body)) // a comment
	}
	if !s.hasBegun && errors.Is(err, context.Canceled) {
		_ = s.write() // or the status 200 would have no type
	}
	if s.hasBegun {
		return nil
	}
	return err
}

// from returns the id of the last event that the client has seen: a header of browsers, or the
// parameter @from.
func (x *exchange) from() string {
	if id := x.request.Header.Get("Last-Event-ID"); id != "" {
		return id
	}
	return x.params.Get(fromOption)
}

// watch streams the events of a topic, or of all.
func (x *exchange) watch() error {
	return x.watchTopic(api.Topic{Name: x.request.PathValue("topic")})
}

// watchKeys streams the changes of keys with a prefix.
func (x *exchange) watchKeys() error {
	return x.watchTopic(api.Topic{Name: x.request.PathValue("prefix"), Keys: true})
}

func (x *exchange) watchTopic(t api.Topic) (err error) {
	if err := x.only(); err != nil {
		return err
	}
	if t, err = x.checkTopic(t, x.from()); err != nil {
		return err
	}
	s := &stream{exchange: x}
	return s.end(x.machine.Streams.Watch(x.counted(x.request.Context()), t, func(e api.Event) error {
		id := e.Next.String()
		switch e.Kind {
		case api.Alive:
			return s.event("alive", id, []byte("{}"))
		case api.Lost:
			return s.event("lost", id, fmt.Appendf(nil, `{"from":%d,"to":%d}`, e.First, e.Last))
		}
		return s.message(id, e.Value, func(dst []byte) ([]byte, error) {
			return jsonvalue.Append(dst, e.Value)
		})
	}))
}

// checkTopic returns a topic that continues at an id, which may be empty, if the client may watch
// it.
func (x *exchange) checkTopic(t api.Topic, from string) (_ api.Topic, err error) {
	if from != "" {
		if t.From, err = api.ParsePlace(from); err != nil {
			return t, err
		}
	}
	return t, api.Denial(x.request.Context(), x.machine.Guard, t.Action())
}

// parseSeen returns the version of the answer with an id, which may be empty.
func parseSeen(id string) (api.Version, error) {
	if id == "" {
		return api.Version{}, nil
	}
	return api.ParseVersion(id)
}

// follow streams the answers to a query that differ from the one before.
func (x *exchange) follow(data []byte) error {
	seen, err := parseSeen(x.from())
	if err != nil {
		return err
	}
	s := &stream{exchange: x}
	request := x.options.Request(core.RequestQuery, data)
	return s.end(x.machine.Streams.Follow(x.counted(x.request.Context()), request, seen,
		func(a api.Answer) error {
			switch {
			case a.Failure != nil && !s.hasBegun && !x.outlasts(a.Failure):
				return a.Failure
			case a.Failure != nil:
				_, body := explain(a.Failure)
				return s.event("refused", a.Version.String(), body[:len(body)-1])
			case a.Value == nil:
				return s.event("alive", a.Version.String(), []byte("{}"))
			}
			return s.message(a.Version.String(), a.Value, func(dst []byte) ([]byte, error) {
				return appendValue(dst, a.Value, a.Version.Index)
			})
		}))
}
