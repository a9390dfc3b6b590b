// Package logqueue writes log lines without blocking the caller.
//
// Standard error of a node may be a terminal stopped by Ctrl-S, a pipe whose reader is slow or has
// ended, or a file on a full disk. A write to it then blocks or fails, and a node that waits for
// the write stops answering. So one goroutine writes, and all others append to a bounded queue.
package logqueue

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// maxBytes bounds the lines that wait to be written.
	maxBytes = 1 << 20
	// retry is the time between attempts to write to a full stream that is non-blocking.
	retry = 20 * time.Millisecond
)

// Queue is an io.Writer that never blocks and never fails. Each Write has one or more whole lines.
// When more than 1 MiB is waiting, Queue drops the oldest lines, because the newest ones show why a
// node has ended. Its methods may be called from several goroutines.
type Queue struct {
	stream io.Writer
	notice func(lines int) []byte

	mu      sync.Mutex
	waiting [][]byte // oldest first
	bytes   int      // in waiting
	dropped int      // lines lost since the last successful write
	closed  bool

	torn bool // the last write was incomplete; only run uses it

	wake    chan struct{} // has an element while there are lines to write, or after Close
	expired chan struct{} // closed when Close stops waiting
	ended   chan struct{} // closed when everything is written
}

// New returns a queue that writes to stream. In place of dropped lines it writes the result of
// notice, which gets their number.
func New(stream io.Writer, notice func(lines int) []byte) *Queue {
	q := &Queue{
		stream: stream, notice: notice, wake: make(chan struct{}, 1),
		expired: make(chan struct{}), ended: make(chan struct{}),
	}
	go q.run() // ended by Close, unless the stream blocks until the process ends
	return q
}

// Write implements io.Writer. It returns len(p) and no error.
func (q *Queue) Write(p []byte) (int, error) {
	line := slices.Clone(p)
	q.mu.Lock()
	if !q.closed {
		q.waiting = append(q.waiting, line)
		q.bytes += len(line)
		for q.bytes > maxBytes {
			q.dropped += count(q.popLocked())
		}
	}
	q.mu.Unlock()
	q.signal()
	return len(p), nil
}

// Close writes the waiting lines, for at most the given time. Later writes are lost.
func (q *Queue) Close(within time.Duration) {
	q.mu.Lock()
	again := q.closed
	q.closed = true
	q.mu.Unlock()
	if again {
		return
	}
	q.signal()
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-q.ended:
	case <-timer.C:
		close(q.expired)
	}
}

func (q *Queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *Queue) run() {
	defer close(q.ended)
	for range q.wake {
		for {
			text, lines, closed := q.next()
			if lines == 0 && closed {
				return
			}
			if lines == 0 {
				break
			}
			if !q.put(text) {
				q.mu.Lock()
				q.dropped += lines
				q.mu.Unlock()
			}
		}
	}
}

// next removes and returns the oldest line, after a notice if lines were dropped. lines counts what
// is lost if the write fails; 0 means that the queue is empty.
func (q *Queue) next() (text []byte, lines int, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil, 0, q.closed
	}
	text = q.popLocked()
	lines = count(text)
	if q.dropped > 0 {
		text = slices.Concat(q.notice(q.dropped), text)
		lines, q.dropped = lines+q.dropped, 0
	}
	return text, lines, q.closed
}

func (q *Queue) popLocked() []byte {
	line := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.bytes -= len(line)
	return line
}

// count returns the number of lines in a text, at least 1.
func count(text []byte) int { return max(bytes.Count(text, []byte{'\n'}), 1) }

// put writes a text to the stream, and reports whether it was written completely. After an
// incomplete write, the next text begins with a newline.
func (q *Queue) put(text []byte) bool {
	if q.torn {
		text = slices.Concat([]byte{'\n'}, text)
	}
	for length := len(text); ; {
		n, err := q.stream.Write(text)
		text = text[n:]
		if err == nil {
			q.torn = false
			return true
		}
		q.torn = len(text) < length || q.torn
		if !errors.Is(err, syscall.EAGAIN) {
			return false
		}
		select {
		case <-time.After(retry):
		case <-q.expired:
			return false
		}
	}
}
