package tidelock

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Event is what a command has emitted.
type Event[T any] struct {
	Topic string
	Value T
	Index core.Index // the log index of the command
	Next  string     // the position after this event, for WatchFrom; valid on every node
}

// Watch yields the events of a topic, or of all topics if it is empty, in order and each once, also
// while nodes fail. It finds its position before it returns, so the sequence has the events of all
// commands that are sent afterwards. Nothing runs until a loop ranges over it.
//
// During an outage Watch blocks until the deadline of ctx, or for about 5 s if there is none. The
// only element is then ErrUnavailable.
//
// After ErrLost, ErrStalled and ErrResult the sequence continues, if the loop does; with ErrLost
// and ErrResult, Event.Next is set. Any other error is the last element, such as that of ctx.
func Watch[T any](ctx context.Context, c Conn, topic string) iter.Seq2[Event[T], error] {
	if c, ok := c.(streamer); ok {
		ctx = c.keepIdentity(ctx) // the loop continues what is begun here
	}
	t := api.Topic{Name: topic}
	_, hasDeadline := ctx.Deadline()
	var stall error
	err := api.Resume(ctx, func() error {
		return stream(ctx, c, func(ctx context.Context, s *api.Streams) error {
			return s.Watch(ctx, t, func(e api.Event) error {
				t.From = e.Next
				return errBreak
			})
		})
	}, func(err error) error {
		stall = err
		if hasDeadline || ctx.Err() != nil {
			return ctx.Err()
		}
		return err
	})
	if !errors.Is(err, errBreak) {
		return failed[Event[T]](cannotBegin(err, stall))
	}
	return watch[T](ctx, c, t)
}

// WatchFrom is Watch from a position on: the Next of an event, or an index of the log such as "1".
// With an empty position it is Watch.
//
// For a position of another machine, or one that a restore has undone, it yields ErrLost and then
// only new events, because the caller may have seen some kept ones. Position "1" reads those.
func WatchFrom[T any](
	ctx context.Context, c Conn, topic, position string,
) iter.Seq2[Event[T], error] {
	if position == "" {
		return Watch[T](ctx, c, topic)
	}
	from, err := api.ParsePlace(position)
	if err != nil {
		return failed[Event[T]](fmt.Errorf("%w: %w", ErrArgument, err))
	}
	return watch[T](ctx, c, api.Topic{Name: topic, From: from})
}

// cannotBegin returns the error of a watch that has not started, given its last stall, if any. It
// never matches ErrStalled, after which a sequence would continue.
func cannotBegin(err, stall error) error {
	const text = "tidelock: the watch cannot start: "
	switch {
	case errors.Is(err, ErrStalled):
		return matching{text + err.Error(), []error{ErrUnavailable}}
	case stall != nil && errors.Is(err, context.DeadlineExceeded):
		return matching{text + stall.Error(), []error{ErrUnavailable, err}}
	}
	return err
}

// matching is an error that matches only some errors, whatever causes its text names.
type matching struct {
	text string
	errs []error
}

func (m matching) Error() string   { return m.text }
func (m matching) Unwrap() []error { return m.errs }

func watch[T any](ctx context.Context, c Conn, start api.Topic) iter.Seq2[Event[T], error] {
	return func(yield func(Event[T], error) bool) {
		l, t := loop[Event[T]]{body: yield}, start
		l.run(ctx, c, func(ctx context.Context, s *api.Streams) error {
			return s.Watch(ctx, t, func(e api.Event) error {
				t.From, l.isStalled = e.Next, false
				if e.Kind == api.Alive {
					return nil
				}
				return l.yield(eventOf[T](e))
			})
		})
	}
}

// eventOf decodes a table {index, number, topic, value}.
func eventOf[T any](e api.Event) (event Event[T], err error) {
	event.Next = e.Next.String()
	if e.IsForeign {
		return event, fmt.Errorf("%w: the position is of another machine or history, so entries %d to "+
			"%d are skipped; watch from position \"%[2]d\" to read those that are kept",
			ErrLost, e.First, e.Last)
	}
	if e.Kind == api.Lost {
		return event, fmt.Errorf("%w (entries %d to %d)", ErrLost, e.First, e.Last)
	}
	event.Index = e.Next.Index
	if event.Topic, err = govalue.Decode[string](field(e.Value, "topic")); err == nil {
		event.Value, err = govalue.Decode[T](field(e.Value, "value"))
	}
	if err != nil {
		return event, fmt.Errorf("%w: event %s of entry %d: %w", ErrResult, event.Topic, event.Index, err)
	}
	return event, nil
}

// field returns an encoded field of a table that the watcher has checked.
func field(table []byte, name string) []byte {
	r := value.NewReader(table)
	head, _ := r.Next()
	for range head.Len {
		key, _ := r.Next()
		start := r.Pos()
		if r.Skip() == nil && string(key.Bytes) == name {
			return table[start:r.Pos()]
		}
	}
	return value.AppendNil(nil)
}

// Follow yields the result of a query, and then each result that differs from the one before, at
// most 20 times a second. A slow loop skips results, but always gets the newest.
//
// After a *Failure of the query, ErrResult and ErrStalled the sequence continues, if the loop does;
// after ErrStalled, with the result at that time. Any other error is the last element, such as that
// of ctx, and a refusal by access control.
func Follow[T any](ctx context.Context, c Conn, query string, args ...any) iter.Seq2[T, error] {
	r, err := request(core.RequestQuery, query, args)
	if err != nil {
		return failed[T](err)
	}
	return func(yield func(T, error) bool) {
		l := loop[T]{body: yield}
		l.run(ctx, c, func(ctx context.Context, s *api.Streams) error {
			return s.Follow(ctx, r, api.Version{}, func(a api.Answer) error {
				l.isStalled = false
				if a.Failure == nil && a.Value == nil {
					return nil
				}
				return l.yield(resultOf[T](a, query))
			})
		})
	}
}

func resultOf[T any](a api.Answer, query string) (result T, err error) {
	if a.Failure != nil {
		return result, a.Failure
	}
	if result, err = govalue.Decode[T](a.Value); err != nil {
		return result, fmt.Errorf("%w: query %s: %w", ErrResult, query, err)
	}
	return result, nil
}

// failed returns a sequence of one error.
func failed[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) { yield(*new(T), err) }
}

// errBreak ends a stream that the caller has stopped reading.
var errBreak = errors.New("tidelock: the loop has ended")

// loop is a range over a stream.
type loop[T any] struct {
	body      func(T, error) bool
	hasEnded  bool // body must not be called again
	isStalled bool // the stall was reported to body
}

func (l *loop[T]) yield(v T, err error) error {
	if l.hasEnded = l.hasEnded || !l.body(v, err); l.hasEnded {
		return errBreak
	}
	return nil
}

// run reads a stream, again after each stall, and yields the error that has ended it.
func (l *loop[T]) run(ctx context.Context, c Conn, read reader) {
	err := stream(ctx, c, func(ctx context.Context, s *api.Streams) error {
		return api.Resume(ctx, func() error { return read(ctx, s) }, func(err error) error {
			if l.isStalled || isEnding(ctx) {
				return nil
			}
			l.isStalled = true
			// The cause may be an internal timeout, which the caller must not take for that of ctx.
			return l.yield(*new(T), matching{err.Error(), []error{ErrStalled}})
		})
	})
	_ = l.yield(*new(T), err) // the last element
}

// lastMoments is how long before its deadline a stream may give up a query for lack of time.
const lastMoments = 500 * time.Millisecond

// isEnding reports whether ctx has ended or is about to. It may then be the cause of a stall, so
// the stream ends with the error of ctx instead.
func isEnding(ctx context.Context) bool {
	end, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && time.Until(end) < lastMoments
}

// reader reads from streams until there is an error.
type reader = func(context.Context, *api.Streams) error

// streamer is a *Client, or a type that embeds one.
type streamer interface {
	stream(ctx context.Context, read reader) error
	wait(ctx context.Context, command api.Waiting) (core.Reply, error)
	keepIdentity(ctx context.Context) context.Context
}

// wait carries out a command with the streams of a connection.
func wait(ctx context.Context, c Conn, command api.Waiting) (reply core.Reply, err error) {
	if c, ok := c.(streamer); ok {
		return c.wait(ctx, command)
	}
	err = stream(ctx, c, func(ctx context.Context, s *api.Streams) error {
		reply, err = s.Wait(ctx, command)
		return err
	})
	return reply, err
}

// stream calls read with the streams of a connection.
func stream(ctx context.Context, c Conn, read reader) error {
	switch c := c.(type) {
	case streamer:
		return c.stream(ctx, read)
	case core.Service:
		s := api.NewStreams(c)
		defer s.Close()
		return read(ctx, s)
	}
	return fmt.Errorf("tidelock: a %T has no streams; embed a *Client or a *server.Node", c)
}
