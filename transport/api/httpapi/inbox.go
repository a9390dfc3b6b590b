package httpapi

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

var errNoAnswer = fmt.Errorf("%w: no answer in time", core.ErrUnknownOutcome)

// inbox collects the results of the calls of a batch for its handler. It is the core.Leaver of
// their requests, whose tokens are the numbers of the calls.
//
// Invariants, under mu:
//  1. held counts the values of results, and those that the handler has taken and not released.
//  2. A request that is expected gives one result: its reply, or an error from expire.
//  3. After expire, the budget counts the data of the requests that the service still has.
type inbox struct {
	filled  chan struct{} // has an element if results may have some
	hasLeft atomic.Bool   // expire was called; it changes under mu

	mu             sync.Mutex
	expected       []expectation // by call
	results, spare []result
	held           core.Hold
}

// expectation is a request that the service has not answered.
type expectation struct {
	kind  core.RequestKind // zero: there is none
	bytes int
}

// open prepares for n calls.
func (in *inbox) open(n int, h core.Hold) {
	in.filled, in.held = make(chan struct{}, 1), h
	in.expected, in.results = make([]expectation, n), make([]result, 0, n)
}

// expect announces a request. No request of the batch has been submitted yet.
func (in *inbox) expect(r *core.Request) { in.expected[r.Token] = expectation{r.Kind, len(r.Data)} }

// Replied implements core.Caller.
func (in *inbox) Replied(token uint64, reply core.Reply) {
	r := resultOf(reply, reply.Err)
	r.call = int(token)
	if f := reply.Result.Failure; f != nil && r.err == nil {
		r.err = f
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	e := in.expected[token]
	in.expected[token] = expectation{}
	if in.hasLeft.Load() {
		in.held.Budget.Add(-e.bytes)
		return
	}
	if n := len(r.value); n > api.MaxLargeReplyBytes {
		r.err = fmt.Errorf("%w: %d bytes, at most %d", api.ErrReplyTooLarge, n, api.MaxLargeReplyBytes)
	} else if r.err == nil {
		r.err = api.TakeReply(&in.held, e.kind, n, n)
	}
	if r.err != nil {
		r.value = nil
	}
	in.add(r)
}

// HasLeft implements core.Leaver.
func (in *inbox) HasLeft(uint64) bool { return in.hasLeft.Load() }

// put adds a result that is not the reply to an expected request.
func (in *inbox) put(r result) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.held.Set(in.held.Bytes() + len(r.value))
	in.add(r)
}

// add adds a result. The caller holds mu.
func (in *inbox) add(r result) {
	if in.results = append(in.results, r); len(in.results) == 1 {
		select {
		case in.filled <- struct{}{}:
		default:
		}
	}
}

// take removes the results that have come. The caller passes them to release.
func (in *inbox) take() []result {
	in.mu.Lock()
	defer in.mu.Unlock()
	results := in.results
	in.results, in.spare = in.spare, nil
	return results
}

// release frees the results of take.
func (in *inbox) release(results []result) {
	n := 0
	for i := range results {
		n += len(results[i].value)
	}
	clear(results)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.held.Set(in.held.Bytes() - n)
	in.spare = results[:0]
}

// expire ends the requests that have no reply yet.
func (in *inbox) expire() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.hasLeft.Swap(true) {
		return
	}
	for i, e := range in.expected {
		if e.kind == 0 {
			continue
		}
		r := result{call: i, err: errNoAnswer, isFinal: true}
		if e.kind.IsHarmless() {
			r.err = context.DeadlineExceeded
		}
		in.held.Budget.Add(e.bytes)
		in.add(r)
	}
}

// close frees all results. Only replies may follow.
func (in *inbox) close() {
	in.expire()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.results, in.spare = nil, nil
	in.held.Release()
}
