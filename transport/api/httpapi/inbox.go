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

// inbox collects the results of the calls of a batchList for its handler. It is the core.Leaver of
// their requests, whose tokens are the numbers of the calls.
//
// Invariants, under mu:
//  1. The value of a result counts in batch.results until the handler has released it.
//  2. A request that is expected gives one result: its reply, or an error from expire.
//  3. After expire, the budget counts the data of the requests that the service still has.
type inbox struct {
	filled  chan struct{} // has an element if results may have some
	hasLeft atomic.Bool   // expire was called; it changes under mu
	lines   []line        // by call; only their batches are read
	budget  *core.Budget

	mu             sync.Mutex
	expected       []expectation // by call
	results, spare []result
}

// expectation is a request that the service has not answered.
type expectation struct {
	kind  core.RequestKind // zero: there is none
	bytes int
}

// open prepares for the calls of some lines.
func (in *inbox) open(lines []line, budget *core.Budget) {
	in.filled, in.lines, in.budget = make(chan struct{}, 1), lines, budget
	in.expected, in.results = make([]expectation, len(lines)), make([]result, 0, len(lines))
}

// expect announces requests, and reports whether they may be submitted. After expire, it ends them.
func (in *inbox) expect(requests []core.Request) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	isLate := in.hasLeft.Load()
	for i := range requests {
		r := &requests[i]
		if isLate {
			in.add(unstarted(int(r.Token), context.DeadlineExceeded))
		} else {
			in.expected[r.Token] = expectation{r.Kind, len(r.Data)}
		}
	}
	return !isLate
}

// holdOf returns the Hold for the result of a call. The caller holds mu.
func (in *inbox) holdOf(call int) *core.Hold { return &in.lines[call].batch.results }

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
		in.budget.Add(-e.bytes)
		return
	}
	if n := len(r.value); n > api.MaxLargeReplyBytes {
		r.err = fmt.Errorf("%w: %d bytes, at most %d", api.ErrReplyTooLarge, n, api.MaxLargeReplyBytes)
	} else if r.err == nil {
		r.err = api.TakeReply(in.holdOf(r.call), e.kind, n, n)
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
	held := in.holdOf(r.call)
	held.Set(held.Bytes() + len(r.value))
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
	in.mu.Lock()
	defer in.mu.Unlock()
	for i := range results {
		held := in.holdOf(results[i].call)
		held.Set(held.Bytes() - len(results[i].value))
	}
	clear(results)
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
		in.budget.Add(e.bytes)
		in.add(r)
	}
}

// close frees all results. Only replies may follow.
func (in *inbox) close() {
	in.expire()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.results, in.spare = nil, nil
	for call := range in.lines {
		in.holdOf(call).Release()
	}
}
