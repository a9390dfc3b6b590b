package httpapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	streamsPattern = "POST /v1/streams"
	// substreamBytes is the memory for one of the streams of a request, mostly its stack.
	substreamBytes = 8 << 10
)

// streams serves the followed queries and watches on the lines of the body in one answer, until all
// have ended. Each is a stream of api.Streams on a goroutine of its own, as if it had its own
// request. The set is fixed, so no later request has to find this node: a client changes it by a
// new request that continues each stream.
//
// The rule of the route applies to the request or, if any line has a token or a machine, to each
// line.
func (x *exchange) streams() error {
	headBytes := x.hold.Bytes()
	lines, err := x.readLines(streamLines)
	switch {
	case err != nil && !errors.Is(err, api.ErrMalformed):
		return err
	case len(lines) > maxLines:
		return errManyLines
	case slices.ContainsFunc(lines, func(l line) bool { return l.client != nil || l.machine != "" }):
		x.merge(lines, (*substream).startAlone, headBytes)
		return nil
	}
	return x.asStreams(func() error {
		if err == nil {
			err = x.fitLines(lines)
		}
		if err == nil {
			err = x.hold.Take(len(lines)*substreamBytes, len(lines)*substreamBytes)
		}
		if err == nil {
			x.merge(lines, (*substream).start, x.hold.Bytes())
		}
		return err
	})
}

// asStreams calls handle by the rule of the route, on the machine that the line or the URL names.
func (x *exchange) asStreams(handle func() error) error {
	return route{streamsPattern, func(*exchange) error { return handle() }}.onMachine(x)
}

// merge starts the stream of each line, and waits for their ends. Once all have started, the
// request itself holds keptBytes.
func (x *exchange) merge(lines []line, start func(*substream, line), keptBytes int) {
	ctx, cancel := context.WithCancel(x.request.Context())
	defer cancel()
	out := &merger{stream: stream{exchange: x}, fail: cancel}
	if out.write(nil) != nil {
		return // the client has left
	}
	for i, l := range lines {
		start(&substream{x.branch(ctx, l.options), out, i}, l)
	}
	out.mu.Lock() // a write reads the hold
	x.hold.Set(keptBytes)
	out.mu.Unlock()
	out.running.Wait()
}

// merger writes the events of many streams. A stream waits until its event is written, so a
// followed query skips the results that the client is too slow for.
type merger struct {
	mu      sync.Mutex
	stream  stream
	queued  []byte       // small events that the last of the waiting streams will write
	waiting atomic.Int32 // streams that wait for mu
	fail    context.CancelFunc
	running sync.WaitGroup // the streams; they end after fail, and when the server drains
}

// write writes an event, or only the headers. If that fails, all streams end.
func (m *merger) write(event []byte) error {
	m.waiting.Add(1)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.waiting.Add(-1) > 0 && len(m.queued)+len(event) <= partBytes {
		m.queued = append(m.queued, event...)
		return nil
	}
	err := m.stream.write(m.queued, event)
	m.queued = nil
	if err != nil {
		m.fail()
	}
	return err
}

// substream is one of the streams of a request.
type substream struct {
	*exchange
	out    *merger
	number int
}

// start starts the stream of a line whose request has passed the rule, and holds its memory.
func (s *substream) start(l line) { s.out.running.Go(func() { s.end(s.serve(&l)) }) }

// startAlone starts the stream of a line that passes the rule by itself, and whose memory counts in
// the shares of its own user and machine.
func (s *substream) startAlone(l line) {
	err := l.err
	if err == nil {
		err = s.selectMachine(l.machine)
	}
	if err == nil {
		err = s.actFor(l.client)
	}
	if err == nil {
		err = s.hold.Take(substreamBytes+lineBytes+(1+callCopies)*l.size, l.size)
	}
	if err != nil {
		s.end(err)
		return
	}
	l.args = l.args.clone() // or the line would keep the whole body in memory
	s.out.running.Go(func() {
		s.end(s.asStreams(func() error {
			if err := s.fit(&l.args, l.options.Level); err != nil {
				return err
			}
			(&dateReader{exchange: s.exchange}).read(&l)
			return s.serve(&l)
		}))
	})
}

// selectMachine makes the stream one of the machine that its line names, if it names one. A path
// with a name serves no other machine, because a proxy may admit clients by the path.
func (s *substream) selectMachine(name string) error {
	if ofPath := s.named(); name != "" && ofPath != "" && name != ofPath {
		return api.Malformed("the line names the machine %.80q, but the path %.80q; use /v1/streams",
			name, ofPath)
	}
	s.lineMachine = name
	return nil
}

// serve runs the stream of a line.
func (s *substream) serve(l *line) error {
	return s.machine.Guarded(s.request.Context(), "GET /v1/watch", func() error {
		switch l.kind {
		case followLine:
			return s.follow(l)
		case watchLine, keysLine:
			return s.watch(api.Topic{Name: l.name, Keys: l.kind == keysLine}, l.from)
		}
		return l.err
	})
}

// end writes why the stream has ended, and releases its memory.
func (s *substream) end(err error) {
	defer s.hold.Release()
	if s.request.Context().Err() != nil {
		return
	}
	if errors.Is(err, context.Canceled) {
		err = core.ErrClosed // the server drains
	}
	_ = s.send(appendError(s.begin(nil, "", "end"), err)) // the stream ends in any case
}

func (s *substream) follow(l *line) error {
	seen, err := parseSeen(l.from)
	if err != nil {
		return err
	}
	data, err := s.encodeQuery(l.name, l.args)
	if err != nil {
		return err
	}
	request := s.options.Request(core.RequestQuery, data)
	return s.machine.Streams.Follow(s.counted(s.request.Context()), request, seen,
		func(a api.Answer) error {
			switch id := a.Version.String(); {
			case a.Failure != nil:
				return s.send(appendError(s.begin(nil, id, "refused"), a.Failure))
			case a.Value == nil:
				return s.send(s.begin(nil, id, "alive"))
			default:
				return s.sendValue(id, a.Value, a.Version.Index)
			}
		})
}

func (s *substream) watch(t api.Topic, from string) error {
	t, err := s.checkTopic(t, from)
	if err != nil {
		return err
	}
	return s.machine.Streams.Watch(s.counted(s.request.Context()), t, func(e api.Event) error {
		switch id := e.Next.String(); e.Kind {
		case api.Alive:
			return s.send(s.begin(nil, id, "alive"))
		case api.Lost:
			return s.send(fmt.Appendf(s.begin(nil, id, "lost"), `,"from":%d,"to":%d`, e.First, e.Last))
		default:
			return s.sendValue(id, e.Value, 0)
		}
	})
}

// begin appends the first members of an event. id and name may be empty.
func (s *substream) begin(dst []byte, id, name string) []byte {
	dst = strconv.AppendInt(append(dst, `data: {"stream":`...), int64(s.number), 10)
	if id != "" {
		dst = appendText(dst, "id", id)
	}
	if name != "" {
		dst = appendText(dst, "event", name)
	}
	return dst
}

// sendValue writes an event with a value, and an index unless that is zero.
func (s *substream) sendValue(id string, value []byte, index core.Index) error {
	const headBytes = len(`data: {"stream":1024,"id":"9007199254740992.4294967296.0123456789abcdef",`)
	defer s.hold.Set(s.hold.Bytes())
	text, err := s.bufferWith(headBytes, core.RequestQuery, value)
	if err == nil {
		text, err = jsonvalue.Append(appendName(s.begin(text, id, ""), "value"), value)
	}
	if err != nil {
		return err
	}
	if index != 0 {
		text = appendNumber(text, "index", uint64(index))
	}
	return s.send(text)
}

// send completes an event and writes it.
func (s *substream) send(event []byte) error { return s.out.write(append(event, "}\n\n"...)) }
