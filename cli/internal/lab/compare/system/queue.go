package system

import "sync"

// queue collects elements for one goroutine, which takes all at once.
type queue[T any] struct {
	mu    sync.Mutex
	items []T
	wake  chan struct{}
}

func (q *queue[T]) init() { q.wake = make(chan struct{}, 1) }

func (q *queue[T]) add(items ...T) {
	q.mu.Lock()
	q.items = append(q.items, items...)
	first := len(q.items) == len(items)
	q.mu.Unlock()
	if !first {
		return
	}
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take returns all elements. old is the previous result, which is reused.
func (q *queue[T]) take(old []T) []T {
	clear(old)
	q.mu.Lock()
	defer q.mu.Unlock()
	items := q.items
	q.items = old[:0]
	return items
}

// wait waits until there may be elements. It returns false when stop is closed.
func (q *queue[T]) wait(stop chan struct{}) bool {
	select {
	case <-stop:
		return false
	case <-q.wake:
		return true
	}
}
