package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/internal/pulse"
)

// rest is the time between two queries that fail, and the highest price of a round.
const rest = 20 * time.Millisecond

// A round is one query for a longer log. Each has a price in time, and the rounds pause when their
// prices run ahead of the clock by more than maxCredit. So single events pass at once, and a busy
// log costs a bounded share of the processor. A Streams outside of a server always pays rest,
// because each client has one.
const (
	roundPrice  = 500 * time.Microsecond
	clientPrice = 100 * time.Microsecond // for each client that the round has woken
	markPrice   = 100 * time.Nanosecond  // for each mark in its query
	maxCredit   = 5 * rest
)

// Streams follows what a service applies, for any number of clients. However many wait, the service
// has one waiting query. Streams keeps nothing for a client: each page is read when the one before
// has been taken.
type Streams struct {
	service core.Service
	guard   core.Guard      // of the default machine; nil: none
	least   time.Duration   // the price of a round that wakes nobody
	ctx     context.Context // ended by Close, or with a cause when the machine has ended
	cancel  context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	applied core.Index        // the highest index that was seen
	grown   chan struct{}     // closed when the log may have grown beyond oldest; nil: no waiters
	oldest  core.Index        // the lowest index that a waiter of grown has seen
	waiting int               // the waiters of grown
	isAwake bool              // watch is running
	waiter  *core.Credentials // the newest waiting client's, for the waiting query
	feeds   map[feedKey]*feed
	turns   map[string]*turn

	interests interests // guarded by mu
	paid      time.Time // until when the past rounds are paid; it belongs to watch

	isSweeping bool          // sweep is running; guarded by mu
	stirred    chan struct{} // holds an element if the feeds have changed since sweep looked
	pulse      pulse.Pulse
}

// NewStreams returns the streams of a service. They end with Close.
func NewStreams(s core.Service) *Streams { return newStreams(s, nil, rest) }

// NewGuardedStreams is NewStreams for a server. g, the guard of its default machine, counts the
// streams in quotas, and has the time by which their tokens expire.
func NewGuardedStreams(s core.Service, g core.Guard) *Streams {
	return newStreams(s, g, roundPrice)
}

func newStreams(s core.Service, g core.Guard, least time.Duration) *Streams {
	ctx, cancel := context.WithCancelCause(context.Background())
	return &Streams{
		service: s, ctx: ctx, cancel: cancel, feeds: map[feedKey]*feed{}, turns: map[string]*turn{},
		stirred: make(chan struct{}, 1), guard: g, least: least,
		interests: interests{byMark: map[string]*interest{}},
	}
}

// Close ends all streams. After it no goroutine of s runs.
func (s *Streams) Close() {
	s.mu.Lock()
	s.cancel(nil)
	s.mu.Unlock()
	s.running.Wait()
}

// join returns a context that ends with ctx and with s.
func (s *Streams) join(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// explain replaces the error of a stream that has ended with its machine by the reason for that.
func (s *Streams) explain(err error) error {
	isEnd := errors.Is(err, context.Canceled) || errors.Is(err, core.ErrClosed)
	if cause := context.Cause(s.ctx); isEnd && cause != nil && cause != context.Canceled {
		return cause
	}
	return err
}

// shared returns the credentials for a request that serves several clients. They name no
// connection, because the request may outlive that of the client, which its quota counts.
func shared(c *core.Credentials) *core.Credentials {
	if c == nil {
		return nil
	}
	return new(c.Key())
}

// newest returns the highest index that the service was seen to have applied. A gateway passes a
// query for at least this index to a node that is not behind.
func (s *Streams) newest() core.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied
}

// beyond returns a channel that is closed when the service may have applied more than known, which
// it has applied. The waiting query asks for the entry after the lowest such index, because a later
// caller may have read an entry that earlier ones still wait for.
func (s *Streams) beyond(ctx context.Context, known core.Index) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.grown == nil {
		s.grown, s.oldest = make(chan struct{}), known
	}
	grown := s.grown
	s.waiting++
	if s.applied > known {
		s.wake()
		return grown
	}
	s.applied = known
	s.startWatch(ctx)
	return grown
}

// startWatch makes sure that watch runs for the client of ctx. The caller holds mu.
func (s *Streams) startWatch(ctx context.Context) {
	s.waiter = core.CredentialsOf(ctx)
	if !s.isAwake && s.ctx.Err() == nil {
		s.isAwake = true
		s.running.Go(s.watch) // ends when no client waits, or with Close
	}
}

// wake closes grown. The caller holds mu.
func (s *Streams) wake() {
	if s.grown != nil {
		close(s.grown)
		s.interests.woken += s.waiting
		s.grown, s.waiting = nil, 0
	}
}

// watch repeatedly waits for the service to apply more entries, as long as a client waits.
func (s *Streams) watch() {
	for r, asked, ok := s.beginRound(); ok; r, asked, ok = s.beginRound() {
		reply, err := ask(s.ctx, s.service, r)
		price, now := s.endRound(asked, reply, err), time.Now()
		if s.paid.Before(now) {
			s.paid = now
		}
		s.paid = s.paid.Add(price)
		if err != nil {
			_ = sleep.For(s.ctx, rest)
		} else if pause := s.paid.Sub(now) - maxCredit; pause > 0 {
			_ = sleep.For(s.ctx, pause)
		}
	}
}

// beginRound returns the query that waits until the service has applied more, and the interests
// that it names. If ok is false, watch must end.
func (s *Streams) beginRound() (r core.Request, asked *listing, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked = s.interests.list()
	if s.isAwake = (s.grown != nil || asked.all != nil) && s.ctx.Err() == nil; !s.isAwake {
		return r, nil, false
	}
	r = Topic{}.request(Place{}, 0)
	r.AtLeast, r.Credentials = s.oldest+1, shared(s.waiter)
	if through := s.interests.through; asked.all != nil {
		r.Data = asked.query(through)
		if s.grown == nil || through < s.oldest {
			r.AtLeast = through + 1
		}
	}
	return r, asked, true
}

// endRound wakes the clients that the outcome of the query concerns, and returns the price of the
// round. The service may also have given up waiting.
func (s *Streams) endRound(asked *listing, reply core.Reply, err error) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.interests.fail(asked, err)
	} else {
		s.applied = max(s.applied, reply.Index)
		s.interests.read(asked, reply)
	}
	if err != nil || reply.Index > s.oldest {
		s.wake()
	}
	woken := time.Duration(s.interests.woken)
	s.interests.woken = 0
	return min(s.least+woken*clientPrice+time.Duration(len(asked.all))*markPrice, rest)
}
