package redisapi

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The kinds of subscriptions.
const (
	byName = iota
	byPattern
	byShard // by the topic of a sharded channel
	kinds
)

// kindPrefixes begin the names of commands and messages of each kind.
var kindPrefixes = [...]string{byName: "", byPattern: "p", byShard: "s"}

const (
	maxSubscriptions = 16 << 10 // of a connection
	maxChannelBytes  = 256      // as of a topic
	// subscriptionBytes is the memory for a subscription beside its name: four entries in maps, and
	// a map for the subscribers.
	subscriptionBytes = 512
	// readyPrefix begins the topics by which the machine redis wakes blocked commands. Patterns do
	// not match them.
	readyPrefix = "__ready__:"
)

// subscription gets the events of a feed after an index.
type subscription struct {
	feed  *feed
	after core.Index
}

func (c *conn) subscriptions() int { return c.confirmed(byName) + c.confirmed(byShard) }

// confirmed returns the number in the confirmations of a kind. Sharded channels have their own.
func (c *conn) confirmed(kind int) int {
	if kind == byShard {
		return len(c.channels[byShard])
	}
	return len(c.channels[byName]) + len(c.channels[byPattern])
}

// isSubscribed reports whether the client expects nothing but messages.
func (c *conn) isSubscribed() bool { return !c.w.isRESP3 && c.subscriptions() > 0 }

func (c *conn) subscribe(names []string) error    { return c.subscribeTo(byName, names) }
func (c *conn) psubscribe(names []string) error   { return c.subscribeTo(byPattern, names) }
func (c *conn) unsubscribe(names []string) error  { return c.unsubscribeFrom(byName, names) }
func (c *conn) punsubscribe(names []string) error { return c.unsubscribeFrom(byPattern, names) }

func (c *conn) subscribeTo(kind int, names []string) (err error) {
	if c.subscriptions()+len(names) > maxSubscriptions {
		return errorf("ERR a connection has at most %d subscriptions", maxSubscriptions)
	}
	size := 0
	for _, name := range names {
		size += subscriptionBytes + len(name)
	}
	if err := c.subscribed.take(size); err != nil {
		return err
	}
	defer c.subscribed.free(size) // addSubscription counts those that are new
	feeds := make([]*feed, len(names))
	for i, topic := range names {
		if n := len(nameOf(kind, topic)); len(topic) > maxChannelBytes {
			return errorf("ERR a channel has %d bytes, at most %d", n, maxChannelBytes-len(topic)+n)
		}
		if kind == byPattern {
			topic = ""
		}
		if strings.HasPrefix(topic, "@") { // an end user's feed of all topics lacks it
			if _, err := c.session.query(feedKey{topic: topic}.probe()); err != nil {
				return err
			}
		}
		if feeds[i], err = c.topicFeed(topic, 0); err != nil {
			return err
		}
	}
	now, err := c.session.query(feeds[0].probe()) // a feed may still be at earlier events
	if err == nil && c.uncount == nil {
		c.uncount, err = c.countWaiting(0)
	}
	if err != nil {
		return err
	}
	c.out.hold()
	changed, start := changedCounts{}, len(c.w.buf)
	for i, name := range names {
		if !c.channels[kind][name] {
			c.addSubscription(channel{kind, name}, subscription{feeds[i], now.Index}, changed)
		}
		c.confirm(kindPrefixes[kind]+"subscribe", new(nameOf(kind, name)), c.confirmed(kind))
	}
	if err = c.announce(changed, c.server.config.Timeout); err != nil {
		c.w.buf, c.w.start = c.w.buf[:start], start
		c.isDone = true // messages may be on their way already
	}
	return err
}

func (c *conn) unsubscribeFrom(kind int, names []string) error {
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(c.channels[kind]))
	}
	if len(names) == 0 {
		c.confirm(kindPrefixes[kind]+"unsubscribe", nil, c.confirmed(kind))
	}
	c.stopCounting(kind, names)
	left := make([]int, len(names))
	for i, name := range names {
		c.removeSubscription(channel{kind, name})
		left[i] = c.confirmed(kind)
	}
	c.uncountIfIdle()
	c.flush() // no message may follow the confirmation
	for i, name := range names {
		c.confirm(kindPrefixes[kind]+"unsubscribe", new(nameOf(kind, name)), left[i])
	}
	return nil
}

// stopCounting takes subscriptions out of the counts, and waits for the messages that have counted
// them.
func (c *conn) stopCounting(kind int, names []string) {
	changed := changedCounts{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		c.uncountSubscription(channel{kind, name}, changed)
	}
	if c.announce(changed, leaveTime) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.server.draining, c.server.config.Timeout)
	defer cancel()
	for f := range changed {
		c.server.hub.drain(ctx, f)
	}
}

// uncountIfIdle takes a connection without subscriptions out of the quota of its user.
func (c *conn) uncountIfIdle() {
	if c.uncount != nil && c.subscriptions() == 0 {
		c.uncount()
		c.uncount = nil
	}
}

// confirm writes a confirmation. It is not refused: the subscription has been counted.
func (c *conn) confirm(what string, name *string, subscriptions int) {
	c.w.begin(true)
	if name != nil {
		c.w.buf = slices.Grow(c.w.buf, freeBytes+len(*name))
		c.w.hold.Set(cap(c.w.buf))
	}
	c.w.push(3)
	c.w.text(what)
	if name == nil {
		c.w.null()
	} else {
		c.w.text(*name)
	}
	c.w.integer(int64(subscriptions))
}

func (c *conn) addSubscription(ch channel, s subscription, changed changedCounts) {
	h, kind, name := c.server.hub, ch.kind, ch.name
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.subscribers[kind][name] == nil {
		h.subscribers[kind][name] = map[*conn]subscription{}
	}
	h.subscribers[kind][name][c], c.channels[kind][name] = s, true
	c.subscribed.add(subscriptionBytes + len(name))
	s.feed.count(ch, 1, changed)
}

func (c *conn) uncountSubscription(ch channel, changed changedCounts) {
	h := c.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.channels[ch.kind][ch.name] {
		h.subscribers[ch.kind][ch.name][c].feed.count(ch, -1, changed)
	}
}

// removeSubscription follows uncountSubscription.
func (c *conn) removeSubscription(ch channel) {
	h, kind, name := c.server.hub, ch.kind, ch.name
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.channels[kind][name] {
		c.subscribed.free(subscriptionBytes + len(name))
	}
	delete(c.channels[kind], name)
	if len(c.channels[kind]) == 0 {
		c.channels[kind] = map[string]bool{} // a map does not shrink
	}
	delete(h.subscribers[kind][name], c)
	if len(h.subscribers[kind][name]) == 0 {
		delete(h.subscribers[kind], name)
	}
}

// eachReceiver calls do for the subscriptions that match a channel, with the strings that precede
// the payload in their message. The caller holds mu.
func (h *hub) eachReceiver(channel string, do func(*conn, subscription, ...string)) {
	for c, s := range h.subscribers[byName][channel] {
		do(c, s, "message", channel)
	}
	for c, s := range h.subscribers[byShard][channel] {
		do(c, s, "smessage", nameOf(byShard, channel))
	}
	if strings.HasPrefix(channel, readyPrefix) || isShard(channel) {
		return
	}
	for pattern, conns := range h.subscribers[byPattern] {
		if reserved.Matches(pattern, channel) {
			for c, s := range conns {
				do(c, s, "pmessage", pattern, channel)
			}
		}
	}
}

// publish sends an event to the subscribers that read this feed. The caller holds mu.
func (h *hub) publish(f *feed, channel string, e api.Event) {
	var w writer
	h.eachReceiver(channel, func(c *conn, s subscription, head ...string) {
		if s.feed == f && e.Next.Index > s.after {
			w = writer{buf: w.buf[:0], isRESP3: c.isRESP3.Load()}
			w.push(len(head) + 1)
			w.text(head...)
			w.bulk(fieldText(e.Value, "value"))
			c.out.push(w.buf)
		}
	})
}

// dropSubscribers disconnects the subscribers of a feed that has lost events or is stalled: the
// protocol has no other way to tell them. The caller holds mu, under which connections change their
// channels.
func (h *hub) dropSubscribers(f *feed) {
	for c := range f.conns {
		if c.subscriptions() > 0 {
			c.out.close(api.StallTime)
		}
	}
}
