package redisapi

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxOutputBytes is how much a client may leave unread before it is disconnected.
	maxOutputBytes = 64 << 20
	// keptBytes is the largest buffer that a connection reuses.
	keptBytes = 64 << 10
	// A client is slow if it reads less than partBytes in slowTime.
	partBytes, slowTime = 1 << 20, time.Second
)

// output queues what a connection sends. A goroutine of its own writes it, because many clients
// read nothing until they have sent their whole pipeline.
type output struct {
	link   net.Conn
	budget *core.Budget  // counts queued, held, and what is being written
	ready  chan struct{} // has room for one signal

	mu        sync.Mutex
	queued    []byte
	held      []byte // pushes that have to follow the replies in progress
	isHolding bool
	isClosed  bool
	writing   int  // bytes that run has taken from queued
	parts     int  // written so far
	isWatched bool // dropIfSlow is due
}

// hold delays pushes until the next send. So an invalidation follows the value that it is about.
func (o *output) hold() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isHolding = true
}

// send queues replies, and then the pushes that were held. It reports whether the output is open.
func (o *output) send(replies []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.admit(len(replies)) {
		o.queued = append(append(o.queued, replies...), o.held...)
		if o.held, o.isHolding = nil, false; len(o.queued) > 0 {
			signal(o.ready)
		}
	}
	return !o.isClosed
}

// push queues a message that is not a reply.
func (o *output) push(message []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case !o.admit(len(message)):
	case o.isHolding:
		o.held = append(o.held, message...)
	default:
		o.queued = append(o.queued, message...)
		signal(o.ready)
	}
}

// admit counts n more bytes, or ends the connection if they are too many. The caller holds mu.
func (o *output) admit(n int) bool {
	size := len(o.queued) + len(o.held) + n
	if size > maxOutputBytes || !o.budget.Allows(size) {
		o.closeLocked(0)
	}
	if o.isClosed {
		return false
	}
	if o.budget.Add(n); size > keptBytes && !o.isWatched {
		o.watch()
	}
	return true
}

// watch schedules dropIfSlow after slowTime. The caller holds mu.
func (o *output) watch() {
	parts := o.parts
	o.isWatched = true
	time.AfterFunc(slowTime, func() { o.dropIfSlow(parts) })
}

// dropIfSlow ends the connection if all of the following hold, so that clients that do not read
// cannot exhaust the budget:
//   - more than keptBytes are unsent;
//   - o.parts still equals parts, its value slowTime ago;
//   - more than 3/4 of the budget is in use.
func (o *output) dropIfSlow(parts int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isWatched = false
	switch {
	case o.isClosed || o.writing+len(o.queued)+len(o.held) <= keptBytes:
	case o.parts == parts && o.budget.Used() > o.budget.Limit()/4*3:
		o.closeLocked(0)
	default:
		o.watch()
	}
}

// close has the connection closed after what is queued, which may take so long. It does not block.
func (o *output) close(within time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closeLocked(within)
}

func (o *output) closeLocked(within time.Duration) {
	if !o.isClosed {
		_ = o.link.SetWriteDeadline(time.Now().Add(within))
	}
	o.budget.Add(-len(o.held))
	o.held, o.isClosed = nil, true
	signal(o.ready)
}

// run writes until the output is closed, and then closes the connection.
func (o *output) run() {
	var buf []byte
	var err error
	for isLast := false; !isLast; {
		<-o.ready
		o.mu.Lock()
		buf, o.queued, isLast = o.queued, buf, o.isClosed
		o.writing = len(buf)
		o.mu.Unlock()
		if err == nil {
			err = o.write(buf)
		}
		o.budget.Add(-len(buf))
		buf = reuse(buf)
	}
	_ = o.link.Close()
}

// write writes buf in parts, and records the progress. After an error the output is closed.
func (o *output) write(buf []byte) error {
	for part := range slices.Chunk(buf, partBytes) {
		if _, err := o.link.Write(part); err != nil {
			o.close(0)
			return err
		}
		o.mu.Lock()
		o.writing, o.parts = o.writing-len(part), o.parts+1
		o.mu.Unlock()
	}
	return nil
}

// reuse returns buf without contents, or nil if it is large.
func reuse(buf []byte) []byte {
	if cap(buf) > keptBytes {
		return nil
	}
	return buf[:0]
}

// signal sends on a channel unless a signal is waiting there.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
