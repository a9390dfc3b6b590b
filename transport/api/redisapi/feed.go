package redisapi

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxFeeds limits the feeds of a connection. Only a user who may not watch all topics needs more
// than two.
const maxFeeds = 1024

// feedBytes is the memory for a feed, mostly its stack.
const feedBytes = 16 << 10

// stallPause is the time before a feed that has stalled is read again.
const stallPause = 100 * time.Millisecond

// drainPause is the time between two looks at a feed that is behind.
const drainPause = time.Millisecond

// hub passes the events of the machine and the changes of its keys to connections.
type hub struct {
	service  core.Service
	streams  *api.Streams
	running  sync.WaitGroup // the goroutines of feeds and desks
	patience time.Duration  // how long a feed may be stalled and keep its clients

	sharesCounts atomic.Bool // the machine is known to keep counts of subscribers

	mu          sync.Mutex // guards the rest, and the fields of feeds, waiters and trackers
	feeds       map[feedKey]*feed
	subscribers [kinds]map[string]map[*conn]subscription // by kind, and by name or pattern
	waiters     map[string][]*waiter                     // by topic, oldest first
	emitted     [4096]core.Index                         // index of the newest event, by topic hash
	desks       map[deskKey]*desk
}

// feedKey says what a feed reads. The service checks the credentials for each page.
type feedKey struct {
	credentials core.Credentials
	topic       string // empty: all
	isKeys      bool
}

// feed is a stream that connections share. It ends when the last of them has left.
type feed struct {
	feedKey
	from      core.Index    // the feed misses no event from this index on
	delivered atomic.Uint64 // the index of the newest event that was passed on
	next      api.Place     // the position of the first event that was not
	conns     map[*conn]bool
	trackers  map[*tracker]bool
	stop      context.CancelFunc

	counts           map[channel]int // the number of subscriptions that it serves
	holder, sequence int64           // identify its announcements
}

// withUser returns a context with the credentials of the feed.
func (k feedKey) withUser(ctx context.Context) context.Context {
	if k.credentials == (core.Credentials{}) {
		return ctx
	}
	return core.WithCredentials(ctx, &k.credentials)
}

func newHub(s core.Service, g core.Guard, timeout time.Duration) *hub {
	return &hub{
		service: s, streams: api.NewGuardedStreams(s, g), feeds: map[feedKey]*feed{},
		subscribers: [kinds]map[string]map[*conn]subscription{{}, {}, {}},
		waiters:     map[string][]*waiter{},
		patience:    timeout - defaultTimeout,
		desks:       map[deskKey]*desk{},
	}
}

// close is called after all connections have ended.
func (h *hub) close() {
	h.streams.Close()
	h.running.Wait()
}

// probe returns a query that needs the same rights as the feed, and lists nothing.
func (k feedKey) probe() []byte {
	name := reserved.Events
	if k.isKeys {
		name = reserved.Changes
	}
	data := value.AppendString(value.AppendString(value.AppendArray(nil, 3), name), k.topic)
	return value.AppendNumber(data, value.MaxInteger)
}

// topicFeed returns a feed that has a topic: that of all topics, if the user may watch them.
func (c *conn) topicFeed(topic string, after core.Index) (*feed, error) {
	own := feedKey{credentials: c.login.Load().Key(), topic: topic}
	if f := c.feeds[own]; f != nil {
		return f, nil
	}
	f, err := c.feed(feedKey{credentials: own.credentials}, after)
	if topic != "" && codeOf(err) == core.CodeForbidden {
		return c.feed(own, after)
	}
	return f, err
}

// feed joins a feed. A new one begins after the given index or, if that is zero, now.
func (c *conn) feed(key feedKey, after core.Index) (*feed, error) {
	if f := c.feeds[key]; f != nil {
		return f, nil
	}
	if len(c.feeds) == maxFeeds {
		return nil, errorf("ERR a connection of this user may use at most %d topics", maxFeeds)
	}
	reply, err := c.session.query(key.probe())
	if err == nil && key.topic != "" { // the others are few, and shared
		err = c.subscribed.take(feedBytes)
	}
	if err != nil {
		return nil, err
	}
	h := c.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	f := h.feeds[key]
	if f == nil {
		f = h.start(key, cmp.Or(after, reply.Index)+1)
	}
	f.conns[c], c.feeds[key] = true, f
	return f, nil
}

// leaveFeeds ends subscriptions and tracking.
func (c *conn) leaveFeeds() {
	c.stopTracking()
	changed := changedCounts{}
	for kind, names := range c.channels {
		for name := range names {
			c.uncountSubscription(channel{kind, name}, changed)
			c.removeSubscription(channel{kind, name})
		}
	}
	c.uncountIfIdle()
	_ = c.announce(changed, leaveTime)
	h := c.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range c.feeds {
		delete(f.conns, c)
		if len(f.conns) == 0 {
			h.end(f)
		}
	}
	clear(c.feeds)
	c.subscribed.release()
}

// start starts a feed. The caller holds mu.
func (h *hub) start(key feedKey, from core.Index) *feed {
	ctx, stop := context.WithCancel(key.withUser(context.Background()))
	f := &feed{
		feedKey: key, from: from, conns: map[*conn]bool{}, trackers: map[*tracker]bool{}, stop: stop,
		counts: map[channel]int{}, holder: rand.Int64N(value.MaxInteger), next: api.Place{Index: from},
	}
	h.feeds[key] = f
	h.running.Go(func() { // ends with stop, or when the user loses the right
		h.follow(ctx, f, api.Place{Index: from})
		h.mu.Lock()
		defer h.mu.Unlock()
		h.end(f)
	})
	if key.isKeys {
		h.running.Go(func() { h.watchLeader(ctx, f) }) // ends with stop
	} else {
		h.running.Go(func() { h.renew(ctx, f) }) // likewise
	}
	return f
}

// follow delivers the events from a position on. While the node cannot tell whether there are any,
// it disconnects subscribers and blocked clients, so that they move to another node. Where commands
// wait longer than by default, so do these, unless the node was removed: Celery closes all its
// connections when one breaks, even one with a popped job in it.
func (h *hub) follow(ctx context.Context, f *feed, from api.Place) {
	topic := api.Topic{Name: f.topic, Keys: f.isKeys, From: from}
	var stalled time.Time // since when; zero: it is not
	for {
		err := h.streams.Watch(ctx, topic, func(e api.Event) error {
			topic.From, stalled = e.Next, time.Time{}
			h.deliver(f, e)
			return nil
		})
		if !errors.Is(err, api.ErrStalled) {
			return
		}
		if stalled.IsZero() {
			stalled = time.Now()
		}
		h.mu.Lock()
		f.invalidateAll()
		isHopeless := errors.Is(err, api.ErrRemoved) || time.Since(stalled) >= h.patience
		if !f.isKeys && isHopeless {
			h.dropSubscribers(f)
			for c := range f.conns {
				c.unblock(errStranded)
			}
		}
		h.mu.Unlock()
		if sleep.For(ctx, stallPause) != nil {
			return
		}
	}
}

// drain waits until a feed has passed on the events that were committed before the call, or until
// it or ctx ends.
func (h *hub) drain(ctx context.Context, f *feed) {
	r := core.Request{Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Linearizable}
	var asked api.Place // the position of the last query, which has found an event there
	for isLeft := true; isLeft; isLeft = isLeft && sleep.For(ctx, drainPause) == nil {
		h.mu.Lock()
		at, hasEnded := f.next, h.feeds[f.feedKey] != f
		h.mu.Unlock()
		if hasEnded || r.AtLeast > 0 && at.Index > r.AtLeast {
			return
		}
		if at == asked {
			continue
		}
		r.Data, _ = value.FromAny(nil, []any{ // they are valid values
			reserved.Events, f.topic, int64(at.Index), 1, int64(at.Number),
		})
		reply, err := api.Do(f.withUser(ctx), h.service, r)
		page, _ := govalue.Decode[eventPage](reply.Result.Value) // after an error, it is empty
		asked, r.Level, r.AtLeast = at, core.Stale, cmp.Or(r.AtLeast, reply.Index)
		isLeft = err == nil && len(page.Events) > 0 && page.Events[0].Index <= int64(r.AtLeast)
	}
}

// end ends a feed, and the connections that still depend on it. The caller holds mu.
func (h *hub) end(f *feed) {
	f.stop()
	if h.feeds[f.feedKey] == f {
		delete(h.feeds, f.feedKey)
	}
	for c := range f.conns {
		c.out.close(api.StallTime)
	}
}

func (h *hub) deliver(f *feed, e api.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f.next = e.Next
	switch {
	case e.Kind == api.Alive:
	case e.Kind == api.Lost && f.isKeys:
		f.invalidateAll()
	case e.Kind == api.Lost:
		f.from = e.Last + 1
		h.dropSubscribers(f)
		for topic := range h.waiters {
			h.wake(topic, e.Last)
		}
	case !f.isKeys:
		topic := string(fieldText(e.Value, "topic"))
		f.delivered.Store(uint64(e.Next.Index))
		h.wake(topic, e.Next.Index)
		h.publish(f, topic, e)
	case string(fieldText(e.Value, "collection")) == keysCollection:
		name := string(fieldText(e.Value, "key"))
		for t := range f.trackers {
			t.invalidateRow(name)
		}
	}
}

// fieldText returns textOf a field of an event, or nil.
func fieldText(event []byte, name string) []byte {
	r := value.NewReader(event)
	head, _ := r.Next() // Watch has read it before
	for range head.Len {
		key, _ := r.Text()
		from := r.Pos()
		if r.Skip() == nil && string(key) == name {
			return textOf(event[from:r.Pos()])
		}
	}
	return nil
}
