package redisapi

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// keysCollection is the map of the machine redis that has a row for each key.
	keysCollection = "keys"
	// invalidations is the channel on which a client of RESP 2 receives those of another connection.
	invalidations = "__redis__:invalidate"
	// A connection that tracks more than maxTrackedBytes, or than the budget has room for, is told to
	// forget all keys.
	maxTrackedBytes = 8 << 20
	trackedOverhead = 32 // bytes for each key
	maxPrefixes     = 256
	// leaderCheck is how often a node with trackers checks that a leader answers, and how long that
	// may take.
	leaderCheck = time.Second
)

// tracker tells a client which of the keys that it has read have changed.
type tracker struct {
	feed                           *feed
	to                             *conn // receives the invalidations
	isBroadcast, isOptIn, isOptOut bool
	prefixes                       []string

	isException bool // CLIENT CACHING applies; used only by the connection's goroutine

	keys  map[string]bool
	bytes int
	held  *lasting // counts keys and prefixes
}

func (c *conn) clientTracking(args []string) error {
	if strings.EqualFold(args[0], "off") {
		c.stopTracking()
		return c.ok()
	}
	t, err := c.parseTracking(args)
	if err != nil {
		return err
	}
	m, err := c.machineThat(func(m *machine) bool { return m.isRedis && !c.isReplaced(m) })
	if err != nil {
		return err
	}
	if !m.isRedis {
		return errorf("ERR tracking needs the machine redis: other machines do not report which keys " +
			"they read")
	}
	if t.feed, err = c.feed(feedKey{credentials: c.login.Load().Key(), isKeys: true}, 0); err != nil {
		return err
	}
	return c.startTracking(t)
}

func (c *conn) parseTracking(args []string) (*tracker, error) {
	t := &tracker{to: c, held: &c.tracked, keys: map[string]bool{}}
	flags := map[string]*bool{
		"bcast": &t.isBroadcast, "optin": &t.isOptIn, "optout": &t.isOptOut, "noloop": new(bool),
	}
	for i := 1; i < len(args); i++ {
		switch word := strings.ToLower(args[i]); {
		case flags[word] != nil:
			*flags[word] = true
		case word == "prefix" && i+1 < len(args):
			i++
			prefix := args[i][:min(len(args[i]), value.MaxKey+1)]
			t.prefixes = append(t.prefixes, strings.Clone(prefix))
		case word == "redirect" && i+1 < len(args):
			i++
			t.to = c.server.connection(args[i])
		default:
			return nil, errSyntax
		}
	}
	switch {
	case !strings.EqualFold(args[0], "on"):
		return nil, errSyntax
	case t.to == nil || t.to.login.Load().Key() != c.login.Load().Key():
		return nil, errorf("ERR The client ID you want redirect to does not exist")
	case t.prefixes != nil && !t.isBroadcast:
		return nil, errorf("ERR PREFIX option requires BCAST mode to be enabled")
	case t.isOptIn && t.isOptOut || t.isBroadcast && (t.isOptIn || t.isOptOut):
		return nil, errorf("ERR OPTIN, OPTOUT and BCAST are not compatible")
	case t.isBroadcast && t.prefixes == nil:
		t.prefixes = []string{""}
	}
	return t, nil
}

// startTracking replaces the tracker by one that also has its keys and prefixes.
func (c *conn) startTracking(t *tracker) error {
	c.server.hub.mu.Lock()
	defer c.server.hub.mu.Unlock()
	old := cmp.Or(c.tracker, t)
	t.prefixes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.prefixes, t.prefixes))))
	if len(t.prefixes) > maxPrefixes {
		return errorf("ERR a connection tracks at most %d prefixes", maxPrefixes)
	}
	t.keys, t.bytes = old.keys, old.bytes
	if err := t.held.take(t.memory() - t.held.all.Bytes()); err != nil {
		return err
	}
	delete(old.feed.trackers, old)
	c.tracker, t.feed.trackers[t] = t, true
	return c.ok()
}

func (c *conn) stopTracking() {
	if t := c.tracker; t != nil {
		c.server.hub.mu.Lock()
		defer c.server.hub.mu.Unlock()
		delete(t.feed.trackers, t)
		c.tracker = nil
		t.held.release()
	}
}

func (c *conn) clientCaching(args []string) error {
	t, word := c.tracker, strings.ToLower(args[0])
	if t == nil || !(t.isOptIn && word == "yes" || t.isOptOut && word == "no") {
		return errorf("ERR CLIENT CACHING takes YES in tracking mode OPTIN, and NO in mode OPTOUT")
	}
	t.isException = true
	return c.ok()
}

// memory returns what the tracker counts in the budget.
func (t *tracker) memory() int {
	n := t.bytes + len(t.keys)*trackedOverhead // a map has spare room
	for _, p := range t.prefixes {
		n += trackedOverhead + len(p)
	}
	return n
}

// cost returns an upper bound of the memory for keysOf; t may be nil.
func (t *tracker) cost(args [][]byte) int {
	if t == nil {
		return 0
	}
	return sizeOf(args) + len(args)*argumentBytes
}

// keysOf returns the keys to track for a call; t may be nil. Unless the first parameter is called
// key, any argument may be one.
func (t *tracker) keysOf(f *function, args [][]byte) (keys []string) {
	if t == nil || t.isBroadcast || t.isOptIn != t.isException {
		return nil
	}
	switch {
	case strings.HasPrefix(f.Name, "eval"):
		args = args[min(2, len(args)):]
	case !f.IsQuery:
		return nil
	case f.isKey(0):
		args = args[:1]
	}
	for _, arg := range args {
		keys = append(keys, string(arg))
	}
	return keys
}

// track is called before a call is submitted, so that no later change of its keys is missed.
func (c *conn) track(keys []string) {
	t := c.tracker
	if t == nil {
		return
	}
	c.out.hold()
	c.server.hub.mu.Lock()
	defer c.server.hub.mu.Unlock()
	for _, key := range keys {
		if t.keys[key] {
			continue
		}
		size := trackedOverhead + len(key)
		if t.bytes+size > maxTrackedBytes || t.held.take(size+trackedOverhead) != nil {
			t.invalidateAll() // it follows the reply, and so covers all of these keys
			return
		}
		t.keys[key], t.bytes = true, t.bytes+size
	}
}

// invalidate reports the change of a key. As for the next three, the caller holds hub.mu.
func (t *tracker) invalidate(key string) {
	isPrefix := func(p string) bool { return strings.HasPrefix(key, p) }
	if t.keys[key] {
		delete(t.keys, key)
		t.bytes -= trackedOverhead + len(key)
		t.held.free(2*trackedOverhead + len(key))
		t.send(key)
	} else if slices.ContainsFunc(t.prefixes, isPrefix) {
		t.send(key)
	}
}

func (f *feed) invalidateAll() {
	for t := range f.trackers {
		t.invalidateAll()
	}
}

func (t *tracker) invalidateAll() {
	t.keys, t.bytes = map[string]bool{}, 0
	t.held.free(t.held.all.Bytes() - t.memory())
	t.send()
}

// send pushes an invalidation. Without keys, it is for all.
func (t *tracker) send(keys ...string) {
	w := writer{isRESP3: t.to.isRESP3.Load()}
	switch {
	case w.isRESP3:
		w.push(2)
		w.text("invalidate")
	case t.to.channels[byName][invalidations]:
		w.push(3)
		w.text("message", invalidations)
	default:
		return
	}
	if len(keys) == 0 {
		w.null()
	} else {
		w.array(len(keys))
		w.text(keys...)
	}
	t.to.out.push(w.buf)
}

// watchLeader invalidates all keys while no leader answers, because the node misses changes then.
func (h *hub) watchLeader(ctx context.Context, f *feed) {
	for tick := time.Tick(leaderCheck); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		limited, cancel := context.WithTimeout(ctx, leaderCheck)
		_, err := api.Do(limited, h.service, core.Request{
			Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Linearizable, Data: f.probe(),
		})
		cancel()
		if err != nil {
			h.mu.Lock()
			f.invalidateAll()
			h.mu.Unlock()
		}
	}
}
