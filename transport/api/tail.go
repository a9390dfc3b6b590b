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

// rest is the time between two queries for a longer log, while it grows.
const rest = 20 * time.Millisecond

// Streams follows what a service applies, for any number of clients. However many wait, the service
// has one waiting query. Streams keeps nothing for a client: each page is read when the one before
// has been taken.
type Streams struct {
	service core.Service
	guard   core.Guard      // of the default machine; nil: none
	ctx     context.Context // ended by Close, or with a cause when the machine has ended
	cancel  context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	applied core.Index        // the highest index that was seen
	grown   chan struct{}     // closed when the log may have grown beyond oldest; nil: no waiters
	oldest  core.Index        // the lowest index that a waiter of grown has seen
	isAwake bool              // watch is running
	waiter  *core.Credentials // the newest waiting client's, for the waiting query
	feeds   map[feedKey]*feed
	turns   map[string]*turn

	isSweeping bool          // sweep is running; guarded by mu
	stirred    chan struct{} // holds an element if the feeds have changed since sweep looked
	pulse      pulse.Pulse
}

// NewStreams returns the streams of a service. They end with Close.
func NewStreams(s core.Service) *Streams { return NewGuardedStreams(s, nil) }

// NewGuardedStreams is NewStreams for a server. g, the guard of its default machine, counts the
// streams in quotas, and has the time by which their tokens expire.
func NewGuardedStreams(s core.Service, g core.Guard) *Streams {
	ctx, cancel := context.WithCancelCause(context.Background())
	return &Streams{
		service: s, ctx: ctx, cancel: cancel, feeds: map[feedKey]*feed{}, turns: map[string]*turn{},
		stirred: make(chan struct{}, 1), guard: g,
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
	if s.applied > known {
		s.wake()
		return grown
	}
	s.applied, s.waiter = known, core.CredentialsOf(ctx)
	if !s.isAwake && s.ctx.Err() == nil {
		s.isAwake = true
		s.running.Go(s.watch) // ends when no client waits, or with Close
	}
	return grown
}

// wake closes grown. The caller holds mu.
func (s *Streams) wake() {
	if s.grown != nil {
		close(s.grown)
		s.grown = nil
	}
}

// watch repeatedly waits for the service to apply more entries, as long as a client waits.
func (s *Streams) watch() {
	for s.isAwaited() {
		s.askForMore()
		_ = sleep.For(s.ctx, rest)
	}
}

// isAwaited reports whether watch must continue.
func (s *Streams) isAwaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isAwake = s.grown != nil && s.ctx.Err() == nil
	return s.isAwake
}

// askForMore waits until the service has applied more, or has given up waiting for that, and then
// wakes all who wait.
func (s *Streams) askForMore() {
	s.mu.Lock()
	r := Topic{}.request(Place{}, 0)
	r.AtLeast, r.Credentials = s.oldest+1, shared(s.waiter)
	s.mu.Unlock()
	reply, err := ask(s.ctx, s.service, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.applied = max(s.applied, reply.Index)
	}
	s.wake()
}
