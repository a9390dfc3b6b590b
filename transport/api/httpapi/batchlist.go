package httpapi

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// lingerTime is how long the answer to a call waits for the other answers of its request.
const lingerTime = 10 * time.Millisecond

// batchList is a request with many calls: one batch, or the batches of several users. It submits
// the calls, and collects and writes their answers.
type batchList struct {
	*exchange
	lines    []line // the calls of all batches
	deadline time.Time
	ctx      context.Context // has the values of the request, and ends with close
	cancel   context.CancelFunc
	running  sync.WaitGroup // the goroutines of batches and calls
	inbox    inbox
	answers  answers
	large    []result // wait until the small answers of other batches are sent

	single batch   // see only
	shared []batch // see split
}

// newBatchList returns a list without batches, whose time begins now. The caller closes it.
func (x *exchange) newBatchList() *batchList {
	list := &batchList{exchange: x, answers: answers{exchange: x, hasUser: x.isShared}}
	list.ctx, list.cancel = context.WithCancel(x.request.Context())
	list.deadline = time.Now().Add(cmp.Or(x.options.Timeout, api.DefaultTimeout))
	return list
}

// only makes the lines the one batch of the list, with the request's credentials.
func (list *batchList) only(lines []line) *batch {
	b := &list.single
	*b = batch{exchange: list.exchange, list: list, lines: lines, results: list.hold.Sibling()}
	if lines[0].kind == sessionLine {
		b.head, b.lines = &lines[0], lines[1:]
	}
	for i := range b.lines {
		b.lines[i].batch = b
	}
	list.lines = b.lines
	return b
}

// open prepares for the results of the calls.
func (list *batchList) open() {
	list.inbox.open(list.lines, list.hold.Budget)
	list.answers.text = make([]byte, 0, (len(list.lines)+1)*answerBytes)
}

// close ends the calls that have no answer.
func (list *batchList) close() {
	list.cancel()
	list.running.Wait()
	list.inbox.close()
	for i := range list.shared {
		list.shared[i].hold.Release()
	}
}

// submit submits the requests of batch.start. It may be called from several goroutines.
func (list *batchList) submit(requests []core.Request) {
	if len(requests) > 0 && list.inbox.expect(requests) {
		list.machine.Service.Submit(requests)
	}
}

// answerAll writes the answers as they come, until all calls have one or the client has left.
func (list *batchList) answerAll() error {
	first := time.Until(list.deadline)
	if list.isShared {
		first = min(first, strangerTime)
	}
	timer := time.NewTimer(first)
	defer timer.Stop()
	isLingering := false // the timer is set for the answers that wait, not for the deadline
	for left := len(list.lines); ; {
		select {
		case <-list.inbox.filled:
		case now := <-timer.C:
			isLingering = false
			list.answerLarge()
			list.answers.flush()
			list.chargeWaiting()
			if now.Before(list.deadline) {
				timer.Reset(time.Until(list.deadline))
			} else {
				list.inbox.expire()
			}
		case <-list.ctx.Done():
			return list.answers.abort()
		}
		n := list.answerSome()
		left -= n
		mayMoveCharges := list.isShared && n > 0
		needsTimer := mayMoveCharges || list.answers.isWaiting()
		switch {
		case left == 0:
			list.answerLarge()
			return list.answers.finish()
		case list.answers.hasFailed:
			return nil
		case !isLingering && needsTimer:
			isLingering = true
			timer.Reset(lingerTime)
		}
	}
}

// answerSome handles the results that have come, and returns how many were final.
func (list *batchList) answerSome() (n int) {
	results := list.inbox.take()
	for i := range results {
		r := &results[i]
		l := &list.lines[r.call]
		if !r.isFinal && !l.batch.isFinal(r, l) {
			l.batch.startAlone(r.call, new(*r))
			continue
		}
		n++
		if list.isShared && len(r.value) > core.SmallBytes {
			list.large = append(list.large, *r)
			r.value = nil // it stays counted
		} else {
			list.answers.add(r, l)
		}
	}
	list.inbox.release(results)
	return n
}

// answerLarge sends the answers that wait, and then adds the large ones.
func (list *batchList) answerLarge() {
	if len(list.large) == 0 {
		return
	}
	list.answers.flush()
	for i := range list.large {
		r := &list.large[i]
		list.answers.add(r, &list.lines[r.call])
	}
	list.inbox.release(list.large)
	list.large = nil
}
