package rules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Subject is what a stream is about. Each has one message for a write.
type Subject string

// The subjects.
const (
	Events  Subject = "events"
	Keys    Subject = "keys"
	Answers Subject = "answers" // to a followed query; it may skip writes
)

// Kind is the kind of a message.
type Kind string

// The kinds of messages.
const (
	News  Kind = "news"
	Alive Kind = "alive"
	Lost  Kind = "lost"
	Begun Kind = "begun" // confirms the subscription, and says nothing else
)

// Stream is a client that connects again whenever its connection ends, and continues at the id of
// its last message if its protocol can. By Native, it is raft-client watch, which is given the
// nodes of the time at which it starts.
type Stream struct {
	Via         Entrance
	Subject     Subject
	AtGateway   bool // false: at any node
	Connections []*Connection
}

// Connection is a part of a stream.
type Connection struct {
	Span
	At        Node
	Messages  []Message
	Err       error
	IsRefused bool // Err is final
	HasLeft   bool // the client has ended it
}

// Message is a message of a stream.
type Message struct {
	At     time.Time
	Kind   Kind
	ID     string
	Record Record // for News
}

// String names the stream.
func (s *Stream) String() string { return fmt.Sprintf("the stream of %s by %s", s.Subject, s.Via) }

// subscription is what a connection asks for.
type subscription struct {
	at      Node
	subject Subject
	from    string // an id; empty: only new events
}

// streamer yields the messages of one connection until it or ctx ends, and returns why.
type streamer func(*Workload, context.Context, subscription, func(Message)) error

var streamers = map[Entrance]streamer{
	Native: (*Workload).streamWatch, HTTP: (*Workload).streamHTTP, GRPC: (*Workload).streamGRPC,
	Redis: (*Workload).streamRedis, Batch: (*Workload).streamMany,
}

// errRefused marks the end of a stream by a final refusal.
var errRefused = errors.New("refused")

func refusedIf(isFinal bool, err error) error {
	if isFinal {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return err
}

// drawStreams returns streams of all protocols and subjects.
func drawStreams(r *rand.Rand) []*Stream {
	subjects, positioned := []Subject{Events, Keys}, []Entrance{HTTP, GRPC}
	return []*Stream{
		{Via: Native, Subject: pick(r, subjects)},
		{Via: HTTP, Subject: pick(r, subjects)},
		{Via: GRPC, Subject: pick(r, subjects)},
		{Via: pick(r, positioned), Subject: pick(r, subjects), AtGateway: true},
		{Via: HTTP, Subject: Answers, AtGateway: r.IntN(3) == 0},
		{Via: Batch, Subject: pick(r, append(subjects, Answers)), AtGateway: r.IntN(3) == 0},
		{Via: Redis, Subject: Events, AtGateway: r.IntN(3) == 0},
	}
}

const (
	// endTime is how long a stream may stay open without a leader.
	endTime = api.AliveTime + api.DefaultTimeout
	// quietTime is how long a client waits for a message.
	quietTime = endTime + 2*time.Second
	// stayTime bounds the time after which a client that is to leave does so.
	stayTime = 10 * time.Second
	// reconnectPause is the mean time between two connections.
	reconnectPause = 400 * time.Millisecond
)

// read is the client of a stream.
func (s *Stream) read(w *Workload, ctx context.Context, r *rand.Rand) {
	sub := subscription{subject: s.Subject}
	for ok := true; ok; ok = pause(ctx, r, reconnectPause) {
		p := w.period()
		sub.at = pick(r, p.Nodes)
		if s.AtGateway {
			sub.at = p.Gateway
		}
		var stay time.Duration
		if s.Via != Native && r.IntN(2) == 0 {
			stay = 1 + time.Duration(r.Int64N(int64(stayTime)))>>r.IntN(8)
		}
		s.connect(w, ctx, &sub, stay)
	}
}

// connect reads one connection, for the time stay at most unless that is zero.
func (s *Stream) connect(w *Workload, ctx context.Context, sub *subscription, stay time.Duration) {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	if stay > 0 {
		defer time.AfterFunc(stay, leave).Stop()
	}
	quiet := time.AfterFunc(quietTime+w.config.Slack, leave)
	defer quiet.Stop()
	if s.Via == Native {
		quiet.Stop()
	}
	c := &Connection{Span: Span{Begin: time.Now()}, At: sub.at}
	w.note(func(*History) { s.Connections = append(s.Connections, c) })
	err := streamers[s.Via](w, ctx, *sub, func(m Message) {
		m.At, sub.from = time.Now(), m.ID
		if s.Via != Native {
			quiet.Reset(quietTime + w.config.Slack)
		}
		w.note(func(*History) { c.Messages = append(c.Messages, m) })
	})
	w.note(func(*History) {
		c.End, c.Err, c.HasLeft = time.Now(), err, ctx.Err() != nil
		c.IsRefused = errors.Is(err, errRefused)
	})
}

// streamWatch is a streamer that runs raft-client watch.
func (w *Workload) streamWatch(ctx context.Context, s subscription, yield func(Message)) error {
	words := []string{"watch", "written", "--from", "1"}
	if s.subject == Keys {
		words = []string{"watch", "--keys", "w", "--from", "1"}
	}
	var failure string
	err := w.run(ctx, lineWriter(func(text []byte) error {
		var line struct {
			Value, Error string
			Lost         *struct{ To core.Index }
		}
		err := json.Unmarshal(text, &line)
		switch {
		case err != nil || line.Error != "":
			failure = string(text)
		case line.Lost != nil:
			yield(Message{Kind: Lost, ID: fmt.Sprint(line.Lost.To + 1)})
		default:
			yield(Message{Kind: News, Record: parseRecord(line.Value)})
		}
		return err
	}), words)
	if err != nil {
		return fmt.Errorf("%w %s", err, failure)
	}
	return ctx.Err()
}

// lineWriter is a writer for a command that writes whole lines, one at a time.
type lineWriter func(line []byte) error

// Write implements io.Writer.
func (f lineWriter) Write(p []byte) (int, error) { return len(p), f(p) }

// awaitStreams waits until all streams have reached the last write, for patience at most.
func (w *Workload) awaitStreams() {
	_ = insist(func() (err error) { // the checker reports those that have not
		w.note(func(h *History) {
			if slices.ContainsFunc(h.Streams, func(s *Stream) bool { return !s.hasReached(h.Last) }) {
				err = errors.New("a stream is behind")
			}
		})
		return err
	})
}

// hasReached reports whether a stream has a write, or has continued past it.
func (s *Stream) hasReached(write Call) bool {
	for _, c := range slices.Backward(s.Connections) {
		for _, m := range slices.Backward(c.Messages) {
			if m.At.Before(write.Begin) {
				return false
			}
			position, _ := api.ParsePlace(m.ID) // the zero Place is before all
			if m.Record == write.Record || s.Via == Redis && m.Kind == Begun ||
				s.Subject != Answers && m.Kind != Begun && position.Index > write.Record.Index {
				return true
			}
		}
	}
	return false
}
