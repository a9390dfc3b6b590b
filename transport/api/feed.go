package api

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// followRest is the time between two runs of a followed query.
const followRest = 50 * time.Millisecond

// feedKey is equal for clients that get the same answers.
type feedKey struct {
	group  core.GroupID
	node   core.NodeID
	call   string
	client core.Credentials
}

// feed runs one query for all clients that follow it. It has a goroutine only while the query runs;
// Streams.sweep decides when.
type feed struct {
	newest  atomic.Pointer[update]
	request core.Request
	ctx     context.Context // has the credentials and held; ends with the last client
	cancel  context.CancelFunc
	held    *core.Hold // counts the newest answer; belongs to run while isRunning is set

	// These are guarded by Streams.mu.
	clients   int
	known     core.Index // the newest answer is that of the state at this index
	wanted    core.Index // the next run must see this index
	isDue     bool       // it has to run
	isRunning bool
}

// isIdle reports whether the feed may run now. The caller holds Streams.mu.
func (f *feed) isIdle() bool { return !f.isRunning && f.newest.Load().err == nil }

// tagged is an answer with its tag; see reserved.Follow.
type tagged struct {
	Answer
	tag string // empty: none
}

// update is the result of one run of a feed.
type update struct {
	tagged
	err      error         // the error that ended the feed
	replaced chan struct{} // closed when there is a newer update
}

// subscribe returns the feed of a query, and a function that leaves it. A new feed begins with the
// answer first, which has no tag. So it is due at once; otherwise any write would make it run.
func (s *Streams) subscribe(ctx context.Context, r core.Request, first tagged) (*feed, func()) {
	key := feedKey{r.Group, r.Node, string(r.Data), core.CredentialsOf(ctx).Key()}
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.feeds[key]
	if f == nil || f.newest.Load().err != nil {
		f = &feed{request: r, known: first.Version.Index, isDue: first.Failure == nil}
		f.ctx, f.held = withOwnHold(core.WithCredentials(s.ctx, shared(core.CredentialsOf(ctx))), ctx)
		f.ctx, f.cancel = context.WithCancel(f.ctx)
		f.held.Set(len(first.Value))
		f.newest.Store(&update{tagged: first, replaced: make(chan struct{})})
		s.feeds[key] = f
		if !s.isSweeping && s.ctx.Err() == nil {
			s.isSweeping = true
			s.running.Go(s.sweep) // ends with the last feed, and with Close
		}
		s.stir()
	}
	f.clients++
	return f, func() { s.leave(key, f) }
}

// leave removes a client from a feed, and ends the feed if that was the last one.
func (s *Streams) leave(key feedKey, f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.clients--; f.clients > 0 {
		return
	}
	f.cancel()
	if s.feeds[key] == f {
		delete(s.feeds, key)
	}
	s.stir()
	if !f.isRunning {
		f.held.Release()
	}
}

// demand makes a feed publish an update from at least an index. A client needs that if it has
// another and newer answer than the feed: the state may return to that of the feed's tag.
func (s *Streams) demand(f *feed, index core.Index) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.isDue, f.wanted = true, max(f.wanted, index)
	s.stir()
}

// run runs the query, and publishes the update. If the service does not answer, the feed stays due:
// whether that ends a stream is for the linearizable query of each client to decide.
func (f *feed) run(s *Streams) {
	last, r := f.newest.Load(), f.request
	s.mu.Lock()
	r.Level, r.MaxStale, r.AtLeast = core.Stale, 0, max(f.known, f.wanted, s.applied)
	s.mu.Unlock()
	next := &update{replaced: make(chan struct{})}
	next.tagged, next.err = s.refresh(f.ctx, r, last.tagged, AliveTime)
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(next.err, ErrStalled) {
		f.isDue = true
	} else {
		f.newest.Store(next)
		f.held.Set(len(next.Value))
		f.known = next.Version.Index
		close(last.replaced)
	}
	f.isRunning = false
	if f.clients == 0 {
		f.held.Release()
	}
	s.stir()
}

// refresh returns the answer to a query, within limit. The machine runs the query only if the tag
// of the last answer does not hold.
func (s *Streams) refresh(
	ctx context.Context, plain core.Request, last tagged, limit time.Duration,
) (next tagged, err error) {
	unlessSame := plain
	unlessSame.Data = value.AppendArray(nil, 3)
	for _, text := range [...]string{reserved.Follow, string(plain.Data), last.tag} {
		unlessSame.Data = value.AppendString(unlessSame.Data, text)
	}
	reply, err := patiently(ctx, s.service, unlessSame, limit)
	if errors.Is(err, ErrStalled) || isOverBudget(ctx, err) {
		return next, err
	}
	if err != nil { // the query fails, or the machine has no reserved.Follow
		next.Answer, err = answerOf(patiently(ctx, s.service, plain, limit))
		return next, err
	}
	r := value.NewReader(reply.Result.Value)
	head, err := r.Next()
	if err == nil && head.Kind == value.Nil {
		last.Version.Index = reply.Index
		return last, nil
	}
	tag, tagErr := r.Next()
	if err := errors.Join(err, tagErr); err != nil {
		return next, fmt.Errorf("answer to %s: %w", reserved.Follow, err)
	}
	next.tag, reply.Result.Value = string(tag.Bytes), reply.Result.Value[r.Pos():]
	next.Answer, err = answerOf(reply, nil)
	return next, err
}
