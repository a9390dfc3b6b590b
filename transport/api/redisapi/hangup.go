package redisapi

import (
	"context"
	"sync"
	"time"
)

const (
	// hangUpGrace is how long a request runs before its connection is watched. A client that has only
	// closed its sending half looks like one that has left, and still gets answers to short requests.
	hangUpGrace = 250 * time.Millisecond
	// noticeTime is how long it may take to see that a connection has ended already.
	noticeTime = time.Millisecond
)

// errHungUp also reaches a connected client whose server stops.
const errHungUp = replyError("TRYAGAIN the command was not carried out: the connection is closing")

// hangUp finds out whether a client has left while its query runs. No goroutine reads the
// connection then, so the calls of hasLeft by the machine start the reading. Short queries cause
// none.
type hangUp struct {
	in       *input
	draining context.Context // also interrupts reads when it ends

	mu        sync.Mutex
	isWaiting bool            // a query is pending; the connection does not use in
	since     time.Time       // the first call of hasLeft for that query; zero: none
	gone      <-chan struct{} // returned by input.watch; nil: not running
	stop      func()
	isGone    bool
	left      <-chan struct{} // for the current command; see stopAt
}

// begin is called before a query is submitted.
func (h *hangUp) begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isWaiting = true
}

// end is called after the query, before the connection is read again.
func (h *hangUp) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone != nil {
		h.stop()
	}
	h.isWaiting, h.since, h.gone, h.stop = false, time.Time{}, nil, nil
}

// hasLeft reports whether the client has hung up. It may be called from any goroutine.
func (h *hangUp) hasLeft() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.isWaiting:
		return isClosed(h.left)
	case h.isGone:
	case h.since.IsZero():
		h.since = time.Now()
	case h.gone == nil && time.Since(h.since) >= hangUpGrace:
		h.gone, h.stop = h.in.watch()
	default:
		select {
		case <-h.gone:
			h.isGone = !h.in.isFlooded && h.draining.Err() == nil
		default:
		}
	}
	return h.isGone
}

// stopAt keeps the commands of the connection from being submitted or repeated once left is closed,
// also by a gateway. Nil ends that.
func (c *conn) stopAt(left <-chan struct{}) {
	c.session.left = left
	c.hangUp.mu.Lock()
	defer c.hangUp.mu.Unlock()
	c.hangUp.left = left
}

// watchCalls is watchWhileTaking as far as some calls need it.
func (c *conn) watchCalls(isBlockingPop, mayTake bool) (stop func()) {
	switch {
	case isBlockingPop:
		return c.watchWhileTaking(0)
	case mayTake:
		return c.watchWhileTaking(hangUpGrace)
	}
	return func() {}
}

// watchWhileTaking watches the connection while a command is under way that may take something.
// It begins a grace after the command has arrived. The function stop sets hasLeft.
func (c *conn) watchWhileTaking(grace time.Duration) (stop func()) {
	left, quit, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
	waited := time.Since(c.arrived)
	go func() { // ends with stop
		defer close(done)
		select {
		case <-time.After(grace - waited):
		case <-quit:
			return
		}
		gone, stop := c.in.watch()
		defer stop()
		select {
		case <-gone:
		case <-quit:
		}
		if isClosed(gone) && c.isHangUp() {
			close(left)
		}
	}()
	if waited >= hangUpGrace { // behind commands that have taken long
		select {
		case <-left:
		case <-time.After(noticeTime):
		}
	}
	c.stopAt(left)
	return func() {
		close(quit)
		<-done
		c.stopAt(nil)
		c.hasLeft = isClosed(left)
	}
}

// isHangUp reports whether input.watch has ended because the client has left.
func (c *conn) isHangUp() bool { return !c.in.isFlooded && c.server.draining.Err() == nil }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
