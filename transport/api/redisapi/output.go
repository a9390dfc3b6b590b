package redisapi

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

const (
	// maxOutputBytes is how much a client may leave unread before it is disconnected.
	maxOutputBytes = 64 << 20
	// keptBytes is the largest buffer that a connection reuses.
	keptBytes = 64 << 10
	// A client is slow if it reads less than partBytes in slowTime, and not all that is queued.
	partBytes, slowTime = 1 << 20, time.Second
)

// output queues what a connection sends. A goroutine of its own writes what the socket has no room
// for, because many clients read nothing until they have sent their whole pipeline.
type output struct {
	link   net.Conn
	budget *core.Budget
	ready  chan struct{} // capacity 1
	wrote  chan struct{} // capacity 1; signals that a part was written

	mu        sync.Mutex
	queued    [][]byte
	spare     []byte // reused as the next queued
	held      []byte // pushes that have to follow the replies in progress
	isHolding bool
	isClosed  bool
	unsent    int       // bytes in queued and held, and those that run has taken and not written
	room      int       // capacity of queued, and of the buffers that run has taken
	counted   core.Hold // see count
	parts     int       // see write
	written   int       // bytes written since parts last changed
	isWatched bool      // dropIfSlow is scheduled
}

// hold delays pushes until the next send. So an invalidation follows the value that it is about.
func (o *output) hold() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isHolding = true
}

// awaitRoom waits until n more bytes are within maxOutputBytes, for as long as the client reads. A
// pipeline can produce large replies faster than any client takes them.
func (o *output) awaitRoom(n int) {
	for {
		o.mu.Lock()
		isFull := !o.isClosed && o.unsent+n > maxOutputBytes && n <= maxOutputBytes
		o.mu.Unlock()
		if !isFull {
			return
		}
		select {
		case <-o.wrote:
		case <-time.After(slowTime):
			return
		}
	}
}

// send queues replies, and then the pushes that were held. It returns a buffer for further replies,
// and reports whether the output is open. The budget has had room for the replies, or they are
// short. So they end the connection only if its client still does not read.
func (o *output) send(replies []byte) (spare []byte, isOpen bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.unsent > keptBytes && o.budget.Used() > o.budget.Limit()/2*3 {
		o.closeLocked(0)
	}
	rest := replies
	if o.unsent == len(o.held) && !o.isClosed && len(replies) <= keptBytes { // run is idle
		rest = replies[socket.WriteAtOnce(o.link, replies):]
	}
	if o.admit(len(rest)) {
		if len(replies) > keptBytes { // a copy would double it
			o.enqueue(replies)
			replies, rest = nil, nil
		}
		o.copy(rest)
		o.copy(o.held)
		o.held, o.isHolding = nil, false
		o.count()
	}
	return o.reuse(replies), !o.isClosed
}

// enqueue queues a buffer that belongs to the output from now on. The caller holds mu, as for the
// next four.
func (o *output) enqueue(buf []byte) {
	o.queued, o.room = append(o.queued, buf), o.room+cap(buf)
	signal(o.ready)
}

// copy queues a copy of b.
func (o *output) copy(b []byte) {
	last := len(o.queued) - 1
	switch {
	case len(b) == 0:
	case last < 0 || len(o.queued[last])+len(b) > max(cap(o.queued[last]), keptBytes):
		o.enqueue(append(o.spare, b...))
		o.spare = nil
	default:
		o.room -= cap(o.queued[last])
		o.queued[last] = append(o.queued[last], b...)
		o.room += cap(o.queued[last])
	}
}

// count updates the budget.
func (o *output) count() { o.counted.Set(o.room + cap(o.held) + cap(o.spare)) }

// reuse is the function reuse, but keeps less once the budget is half full.
func (o *output) reuse(buf []byte) []byte {
	if cap(buf) > idleBytes && isHalfFull(o.budget) {
		return nil
	}
	return reuse(buf)
}

// push queues a message that is not a reply.
func (o *output) push(message []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.counted.Take(len(message), o.unsent+len(message)) != nil { // it cannot be refused
		o.closeLocked(0)
	}
	defer o.count()
	switch {
	case !o.admit(len(message)):
	case o.isHolding:
		o.held = append(o.held, message...)
	default:
		o.copy(message)
	}
}

// admit adds n bytes to unsent, or ends the connection if they are too many. The caller holds mu.
func (o *output) admit(n int) bool {
	if o.unsent+n > maxOutputBytes {
		o.closeLocked(0)
	}
	if o.isClosed {
		return false
	}
	if o.unsent += n; o.unsent > idleBytes && !o.isWatched {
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
//   - more than idleBytes are unsent;
//   - o.parts still equals parts, its value slowTime ago;
//   - the budget is short.
func (o *output) dropIfSlow(parts int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isWatched = false
	switch {
	case o.isClosed || o.unsent <= idleBytes:
	case o.parts == parts && o.budget.IsShort():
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

// hasEnded reports whether the output is closed.
func (o *output) hasEnded() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.isClosed
}

// backlog returns the number of queued buffers, and the bytes that are not sent yet.
func (o *output) backlog() (buffers, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.queued), o.unsent
}

func (o *output) closeLocked(within time.Duration) {
	if !o.isClosed {
		_ = o.link.SetWriteDeadline(time.Now().Add(within))
	}
	o.unsent -= len(o.held)
	o.held, o.isClosed = nil, true
	signal(o.ready)
}

// run writes until the output is closed, and then closes the connection.
func (o *output) run() {
	var taken [][]byte
	var err error
	for isLast := false; !isLast; {
		<-o.ready
		o.mu.Lock()
		taken, o.queued, isLast = o.queued, taken[:0], o.isClosed
		o.mu.Unlock()
		for i, buf := range taken {
			taken[i] = nil
			if err == nil {
				err = o.write(buf)
			}
			o.mu.Lock()
			o.room -= cap(buf)
			if o.spare == nil {
				o.spare = o.reuse(buf)
			}
			o.count()
			o.mu.Unlock()
		}
	}
	o.mu.Lock()
	o.spare = nil
	o.count()
	o.mu.Unlock()
	_ = o.link.Close()
}

// write writes buf in parts. It counts a part for each partBytes, and whenever all is sent. After
// an error the output is closed.
func (o *output) write(buf []byte) error {
	for part := range slices.Chunk(buf, partBytes) {
		if _, err := o.link.Write(part); err != nil {
			o.close(0)
			return err
		}
		o.mu.Lock()
		o.unsent, o.written = o.unsent-len(part), o.written+len(part)
		if o.written >= partBytes || o.unsent == 0 {
			o.written, o.parts = 0, o.parts+1
		}
		o.mu.Unlock()
		signal(o.wrote)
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
