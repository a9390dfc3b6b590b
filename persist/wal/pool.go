package wal

import (
	"sync"
	"sync/atomic"
	"time"
)

// pool owns the segments that are not part of the log: the next one, and the spares. It also has
// the lock under which the files of segments are created and removed.
//
// The order of locks is Log.writing, pool.files, Log.mu, pool.mu.
type pool struct {
	files   sync.Mutex    // held during I/O; see lockFiles
	waiting atomic.Int32  // goroutines that wait for files
	hurry   chan struct{} // see endRest; nil: Config.Inline

	mu     sync.Mutex // guards the fields below it
	next   *segment   // created, but not yet active; nil: none
	spares []*segment // old files to be reused for new segments
}

// lockFiles locks pool.files. If its holder is writing zeros, those end.
func (p *pool) lockFiles() {
	if p.files.TryLock() {
		return
	}
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	p.endRest()
	p.files.Lock()
}

func (p *pool) unlockFiles() { p.files.Unlock() }

// isAwaited reports whether a goroutine waits in lockFiles.
func (p *pool) isAwaited() bool { return p.waiting.Load() > 0 }

// rest pauses the holder of files for d, or until endRest.
func (p *pool) rest(d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.hurry:
	}
}

// endRest ends the current or the next rest.
func (p *pool) endRest() {
	select {
	case p.hurry <- struct{}{}:
	default: // already signalled, or there are no rests
	}
}

// peekNext returns the next segment, or nil.
func (p *pool) peekNext() *segment {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.next
}

// hasNext reports whether there is a next segment of at least this size.
func (p *pool) hasNext(size int64) bool {
	s := p.peekNext()
	return s != nil && s.size >= size
}

// putNext makes s the next segment.
func (p *pool) putNext(s *segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = s
}

// takeNext takes the next segment out of the pool. It returns nil if there is none.
func (p *pool) takeNext() *segment {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.next
	p.next = nil
	return s
}

// wantsSpare reports whether there are fewer than maxSpares.
func (p *pool) wantsSpare() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.spares) < maxSpares
}

func (p *pool) putSpare(s *segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spares = append(p.spares, s)
}

// takeSpare takes the newest spare if it has at least this size, and returns nil otherwise.
func (p *pool) takeSpare(size int64) (s *segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.spares); n > 0 && p.spares[n-1].size >= size {
		s, p.spares = p.spares[n-1], p.spares[:n-1]
	}
	return s
}

// takeSpares takes all spares.
func (p *pool) takeSpares() []*segment {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.spares
	p.spares = nil
	return all
}
