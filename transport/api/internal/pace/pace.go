// Package pace slows down the clients whose large requests a server has refused for lack of memory.
// The server has to read a request even to refuse it. If clients repeated them at once, that would
// take all processor time from the requests that were admitted.
package pace

import (
	"sync"
	"time"
)

const (
	// bytesPerSecond is the rate at which a server refuses requests, after as many bytes at once.
	bytesPerSecond = 64 << 20
	// longest is the longest pause, and so the time for which a client that has left may keep a
	// connection.
	longest = 30 * time.Second
)

// Pacer belongs to one server. The zero value is ready for use, from several goroutines.
type Pacer struct {
	mu   sync.Mutex
	next time.Time // when the bytes that were refused so far are paid for
}

// Pause counts a refused request, and returns how long its connection is not to be read.
func (p *Pacer) Pause(bytes int) time.Duration {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	pause := p.next.Sub(now)
	pause = min(max(pause, -time.Second)+time.Duration(bytes)*time.Second/bytesPerSecond, longest)
	p.next = now.Add(pause)
	return max(pause, 0)
}
