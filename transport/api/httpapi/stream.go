package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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
	text     []byte
}

// event writes one event. Without a name it is a message; without an id the last one stays.
func (s *stream) event(name, id string, data []byte) error {
	if err := api.CheckBudget(s.server.node.Budget, len(data)); err != nil {
		return err // the client connects again, and continues with this event
	}
	s.hold(len(data))
	defer s.release(len(data))
	return s.write(func(dst []byte) []byte {
		if name != "" {
			dst = fmt.Appendf(dst, "event: %s\n", name)
		}
		if id != "" {
			dst = fmt.Appendf(dst, "id: %s\n", id)
		}
		return fmt.Appendf(dst, "data: %s\n\n", data)
	})
}

// write sends the lines that add appends.
func (s *stream) write(add func(dst []byte) []byte) error {
	s.text = s.text[:0]
	if !s.hasBegun {
		s.begin()
	}
	s.text = add(s.text)
	if err := s.control.SetWriteDeadline(time.Now().Add(api.StallTime)); err != nil {
		return err
	}
	if _, err := s.w.Write(s.text); err != nil {
		return err
	}
	if err := s.control.Flush(); err != nil {
		return err
	}
	return s.control.SetWriteDeadline(time.Time{}) // in HTTP/2 it would also end an idle stream
}

// release ends the hold of an event of n bytes, and frees a large buffer.
func (s *stream) release(n int) {
	if s.hold(-n); cap(s.text) > core.SmallBytes {
		s.text = nil
	}
}

func (s *stream) begin() {
	s.hasBegun = true
	header := s.w.Header()
	header.Set("Content-Type", "text/event-stream")
	header.Set("Cache-Control", "no-cache, no-transform")
	header.Set("X-Accel-Buffering", "no") // or nginx keeps events back
	s.w.WriteHeader(http.StatusOK)
	s.text = fmt.Appendf(s.text, "retry: %d\n\n", retryMS)
}

// end returns the error to report to the client. It returns nil if the stream has begun, because
// the status is already sent, or if the client or the server has ended it.
func (s *stream) end(err error) error {
	if s.hasBegun && core.IsDenied(err) {
		_, body := explain(err)
		_ = s.event("refused", "", body[:len(body)-1]) // the stream ends in any case
	}
	if errors.Is(err, api.ErrStalled) && (s.hasBegun || s.isForEventSource()) {
		_, body := explain(err)
		_ = s.write(func(dst []byte) []byte { return fmt.Appendf(dst, ": %s\n", body) }) // a comment
	}
	if s.hasBegun || errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// isForEventSource reports whether the client may be the EventSource of a browser, which connects
// again after a stream has ended, but never after a status other than 200.
func (x *exchange) isForEventSource() bool {
	return x.request.Header.Get("Accept") == "text/event-stream"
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
	if id := x.from(); id != "" {
		if t.From, err = api.ParsePlace(id); err != nil {
			return err
		}
	}
	if err := api.Denial(x.request.Context(), x.server.node.Guard, t.Action()); err != nil {
		return err
	}
	s := &stream{exchange: x}
	return s.end(x.server.streams.Watch(x.request.Context(), t, func(e api.Event) error {
		id := e.Next.String()
		switch e.Kind {
		case api.Alive:
			return s.event("alive", id, []byte("{}"))
		case api.Lost:
			return s.event("lost", id, fmt.Appendf(nil, `{"from":%d,"to":%d}`, e.First, e.Last))
		}
		text, err := jsonvalue.Append(nil, e.Value)
		if err != nil {
			return err
		}
		return s.event("", id, text)
	}))
}

// follow streams the answers to a query that differ from the one before.
func (x *exchange) follow(data []byte) (err error) {
	var seen api.Version
	if id := x.from(); id != "" {
		if seen, err = api.ParseVersion(id); err != nil {
			return err
		}
	}
	s := &stream{exchange: x}
	request := x.options.Request(core.RequestQuery, data)
	return s.end(x.server.streams.Follow(x.request.Context(), request, seen,
		func(a api.Answer) error {
			switch {
			case a.Failure != nil && !s.hasBegun:
				return a.Failure
			case a.Failure != nil:
				_, body := explain(a.Failure)
				return s.event("refused", a.Version.String(), body[:len(body)-1])
			case a.Value == nil:
				return s.event("alive", a.Version.String(), []byte("{}"))
			}
			text, err := appendValue(nil, a.Value, a.Version.Index)
			if err != nil {
				return err
			}
			return s.event("", a.Version.String(), text)
		}))
}
