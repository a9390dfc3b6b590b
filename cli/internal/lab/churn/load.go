package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The number of different keys, and the size of a value.
const (
	keys       = 100_000
	valueBytes = 128
)

// readEvery is the number of writes of a client for each of its queries.
const readEvery = 8

// slowRest is the longest time that a client of a slow load waits between two writes.
const slowRest = 100 * time.Millisecond

// request has the times and the result of a request.
type request struct {
	call, answer time.Duration // since the start of the load
	err          error         // nil: applied
}

// read is a query for the number of the newest write of a client.
type read struct {
	request
	writeID // the client, and the result
}

// writer is a client with its requests.
type writer struct {
	caller
	writes []request
	reads  []read
}

// load has clients that send one request at a time until stop is called.
type load struct {
	writers []*writer
	clients int
	start   time.Time
	end     context.CancelFunc
	running sync.WaitGroup
	isSlow  atomic.Bool
}

// newLoad starts the clients. If released is not empty, every other one runs the released version.
func newLoad(c *cluster, clients int, released string) (*load, error) {
	ctx, end := context.WithCancel(context.Background())
	l := &load{clients: clients, start: time.Now(), end: end}
	for n := range clients {
		w := &writer{}
		var err error
		if released != "" && n%2 == 1 {
			w.caller, err = newBatchClient(c, released)
		} else {
			w.caller, err = newGoClient(c)
		}
		if err != nil {
			l.stop()
			return nil, err
		}
		l.writers = append(l.writers, w)
		l.running.Go(func() { l.write(ctx, n, w) }) // ended by stop
	}
	return l, nil
}

// setSlow makes the clients wait between their writes, or not. In the second case it returns when
// all have stopped waiting.
func (l *load) setSlow(ctx context.Context, isSlow bool) {
	if l.isSlow.Swap(isSlow) && !isSlow {
		testcluster.Sleep(ctx, slowRest)
	}
}

// now returns the time since the start.
func (l *load) now() time.Duration { return time.Since(l.start) }

// stop stops the clients, and waits for their last requests.
func (l *load) stop() {
	l.end()
	l.running.Wait()
	for _, w := range l.writers {
		_ = w.Close() // a second stop finds it closed
	}
}

// write sends writes and some queries until ctx ends. Only the session of the client retries them.
func (l *load) write(ctx context.Context, number int, w *writer) {
	value := strings.Repeat("v", valueBytes)
	for ctx.Err() == nil {
		call := l.now()
		err := w.call("write", number, len(w.writes)+1, fmt.Sprint("key", rand.IntN(keys)), value)
		w.writes = append(w.writes, request{call, l.now(), err})
		if len(w.writes)%readEvery == 0 {
			at := writeID{client: rand.IntN(l.clients)}
			call = l.now()
			at.number, err = w.query("last", at.client)
			w.reads = append(w.reads, read{request{call, l.now(), err}, at})
		}
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return // the client's process has ended
		}
		if l.isSlow.Load() {
			testcluster.Sleep(ctx, rand.N(slowRest))
		}
	}
}

// figures summarize the requests in some period.
type figures struct {
	acked      int
	pause      time.Duration // the longest time without an acknowledgement
	p99, worst time.Duration // latencies of acknowledged writes
	failed     map[string]int
}

// figures returns the figures for the writes that were answered from lo to hi. The load must have
// been stopped.
func (l *load) figures(lo, hi time.Duration) figures {
	f := figures{failed: map[string]int{}}
	acks, took := []time.Duration{lo, hi}, []time.Duration(nil)
	for _, w := range l.writers {
		from, _ := slices.BinarySearchFunc(w.writes, lo, func(r request, at time.Duration) int {
			return int(r.answer - at)
		})
		for _, one := range w.writes[from:] {
			if one.answer >= hi {
				break
			}
			if one.err != nil {
				f.failed[one.err.Error()]++
				continue
			}
			acks, took = append(acks, one.answer), append(took, one.answer-one.call)
		}
	}
	slices.Sort(acks)
	slices.Sort(took)
	for i, at := range acks[1:] {
		f.pause = max(f.pause, at-acks[i])
	}
	if f.acked = len(took); f.acked > 0 {
		f.p99, f.worst = took[(f.acked-1)*99/100], took[f.acked-1]
	}
	return f
}
