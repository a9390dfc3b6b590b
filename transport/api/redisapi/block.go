package redisapi

import (
	"cmp"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxBlockMS keeps the time of a wait within a time.Duration: about 100 years.
const maxBlockMS = 3e12

const errUnblocked = replyError("UNBLOCKED client unblocked via CLIENT UNBLOCK")

// errStranded ends a blocked command and its connection, without a reply: after an error, a client
// would try the same server again. An attempt in progress is completed first.
var errStranded = errors.New("redisapi: the server cannot follow the cluster")

// waiter is a command that waits for an event. If it has a ticket, its desk then looks whether it
// is served; see ticket.go. The other waiters of a topic are called again one after the other,
// the oldest first.
type waiter struct {
	call    waitingCall
	ticket  *ticket       // nil: none
	turn    chan struct{} // signals that the command should be retried
	unblock chan error    // see conn.unblock
	served  chan bool     // with a ticket: whether the wait has ended with a reply

	topics    []string
	tried     core.Index // the command is known to block at this index
	emitted   core.Index // the index of the newest event on its topics
	isRunning bool
}

// waitingCall is equal for waiters that would get the same result.
type waitingCall struct {
	credentials core.Credentials
	data        string
	db          uint8
}

// countWaiting is api.CountWaiting for the user of the connection.
func (c *conn) countWaiting(bytes int) (end func(), err error) {
	return api.CountWaiting(core.WithCredentials(c.server.ctx, c.login.Load()), c.server.host, bytes)
}

// block answers a command that has asked to wait. Its reply has this index.
func (c *conn) block(one *call, wait *batch.Wait, index core.Index) {
	await := func(w *waiter) error { return c.await(w, one, wait.MS) }
	_ = c.whileBlocked(one, wait, index, nil, await) // the client has got the error
}

// whileBlocked lists a command as a waiter while await runs. It returns an error after it has
// answered the command with it; errDropped is no answer.
func (c *conn) whileBlocked(
	one *call, wait *batch.Wait, index core.Index, t *ticket, await func(*waiter) error,
) error {
	if wait.Call != nil {
		one.data = slices.Clone(wait.Call)
	}
	c.flush()
	held := c.server.newLasting() // also for what the connection keeps meanwhile
	held.chargeTo(c.login.Load())
	size := len(one.data) + len(wait.Topics)*subscriptionBytes + c.work.Bytes() + c.in.hold.Bytes()
	if err := held.take(size); err != nil { // the command has taken nothing
		c.w.error(errorText(err))
		return err
	}
	defer held.release()
	end, err := c.countWaiting(len(one.data))
	if err != nil {
		c.w.error(errorText(err))
		return err
	}
	defer end()
	w := &waiter{
		call: waitingCall{c.login.Load().Key(), string(one.data), one.db}, ticket: t,
		turn: make(chan struct{}, 1), unblock: make(chan error, 1), served: make(chan bool, 1),
	}
	defer c.server.hub.remove(w)
	err = c.enlist(w, wait.Topics, index)
	if err == nil {
		c.waiter.Store(w)
		c.isBlocked = true
		c.server.blocked.Add(1)
		err = await(w)
		c.endBlocked()
	}
	if err == errStranded {
		c.isDone = true
	} else if err != nil && err != errDropped {
		c.w.error(errorText(err))
	}
	return err
}

// endBlocked ends what other clients see of a blocked command, if there is one.
func (c *conn) endBlocked() {
	if c.isBlocked {
		c.isBlocked = false
		c.server.blocked.Add(-1)
		c.waiter.Store(nil)
	}
}

// waitTime converts the limit of a batch.Wait.
func waitTime(ms int64) time.Duration {
	return time.Duration(min(cmp.Or(ms, maxBlockMS), maxBlockMS)) * time.Millisecond
}

// unblock ends a blocked command with an error, and returns its waiter, or nil if there was none. A
// nil reason acts as a timeout. It may be called from any goroutine.
func (c *conn) unblock(reason error) *waiter {
	w := c.waiter.Swap(nil)
	if w != nil {
		w.unblock <- reason // it has room, and only one caller gets w
	}
	return w
}

// hasLeftQueue waits until the machine can no longer serve a waiter that was unblocked. It reports
// false if the machine has served it first.
func (w *waiter) hasLeftQueue() bool { return w.ticket == nil || !<-w.served }

// await calls the command again in its turns, and a last time when the time is up.
func (c *conn) await(w *waiter, one *call, ms int64) (err error) {
	gone, stop := c.in.watch()
	defer stop()
	timeout := time.After(waitTime(ms))
	for held := c.work.Bytes(); err == nil; c.work.Set(held) {
		kind := batch.Command
		select {
		case <-w.turn:
			kind = batch.Blocking
		case <-timeout:
		case err = <-w.unblock:
		case <-gone:
			c.isDone = true
		case <-c.server.draining.Done():
			c.isDone = true
		}
		if c.isDone || err != nil {
			break
		}
		c.stopAt(gone)
		outcomes, index, failed := c.submit(batch.Batch{Items: []batch.Item{one.item(kind)}}, 1)
		c.stopAt(nil)
		if failed != nil {
			c.giveUp(one, failed)
			return failed
		}
		if outcomes[0].Wait == nil {
			c.hasLeft = isClosed(gone) && c.isHangUp()
			c.deliver(one, outcomes[0].Result)
			break
		}
		err = c.enlist(w, outcomes[0].Wait.Topics, index)
	}
	return err
}

// enlist queues a waiter whose command was answered at an index, for the events after c.ranAfter.
// It keeps its rank in each queue if it has waited for the same topics before.
func (c *conn) enlist(w *waiter, topics []string, index core.Index) (err error) {
	feeds := make([]*feed, len(topics))
	for i, topic := range topics {
		if feeds[i], err = c.topicFeed(topic, index); err != nil {
			return err
		}
	}
	h, isNew := c.server.hub, !slices.Equal(topics, w.topics)
	if isNew {
		h.remove(w)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	w.topics, w.tried, w.isRunning = topics, c.ranAfter, false
	for i := 0; isNew && i < len(topics); i++ {
		h.waiters[topics[i]] = append(h.waiters[topics[i]], w)
		w.emitted = max(w.emitted, *h.lastEmitted(topics[i]), feeds[i].from-1) // it may come late
	}
	for _, other := range h.waiters[topics[0]] {
		if other.call == w.call && other.ticket == nil && w.ticket == nil {
			// So a push costs two entries, however many workers wait.
			other.tried = max(other.tried, w.tried)
		}
	}
	h.advance(topics...)
	return nil
}

// newestSeen returns an index that is applied before the connection's next command.
func (c *conn) newestSeen() core.Index {
	index := c.lastIndex
	for _, f := range c.feeds {
		index = max(index, core.Index(f.delivered.Load()))
	}
	return index
}

// remove takes a waiter out of its queues.
func (h *hub) remove(w *waiter) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, topic := range w.topics {
		h.waiters[topic] = slices.DeleteFunc(h.waiters[topic], func(x *waiter) bool { return x == w })
		if len(h.waiters[topic]) == 0 {
			delete(h.waiters, topic)
		}
	}
	h.advance(w.topics...)
}

func (h *hub) lastEmitted(topic string) *core.Index {
	return &h.emitted[crc32.ChecksumIEEE([]byte(topic))%uint32(len(h.emitted))]
}

// wake records an event. The caller holds mu.
func (h *hub) wake(topic string, index core.Index) {
	last := h.lastEmitted(topic)
	*last = max(*last, index)
	for _, w := range h.waiters[topic] {
		w.emitted = max(w.emitted, index)
	}
	h.advance(topic)
}

// advance gives the turn to the first waiter of each topic that has a new event, unless one before
// it is running. It signals the desks of those that have a ticket. The caller holds mu.
func (h *hub) advance(topics ...string) {
	for _, topic := range topics {
		isTaken := false // a waiter has the turn
		for _, w := range h.waiters[topic] {
			switch {
			case w.emitted <= w.tried:
			case w.ticket != nil:
				w.tried = w.emitted
				signal(w.ticket.desk.look)
			case !w.isRunning && !isTaken:
				w.isRunning = true
				signal(w.turn)
			}
			isTaken = isTaken || w.isRunning
		}
	}
}
