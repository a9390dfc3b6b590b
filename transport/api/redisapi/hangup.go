package redisapi

import (
	"context"
	"sync"
	"time"
)

// hangUpGrace is how long a query runs before its connection is watched. A client that has only
// closed its sending half looks like one that has left, and still gets answers to short queries.
const hangUpGrace = 250 * time.Millisecond

// hangUp finds out whether a client has left while its query runs. Nobody reads the connection
// then, so the calls of hasLeft by the machine start the reading. Short queries cause none.
type hangUp struct {
	in       *input
	draining context.Context // its end interrupts reads as well

	mu        sync.Mutex
	isWaiting bool            // for a query; the connection does not use in
	since     time.Time       // of the first call of hasLeft for that query; zero: none
	gone      <-chan struct{} // of input.watch; nil: it does not run
	stop      func()
	isGone    bool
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
		return false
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
