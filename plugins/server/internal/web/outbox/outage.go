package outbox

import (
	"container/heap"
	"math/bits"
	"net/http"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// A service counts as down once the first attempts of downAfter calls have failed without a final
	// answer in between. A failure that is seldom the fault of one call counts serviceWeight times.
	// Retries do not count, so a few calls that always fail never stop the others.
	downAfter, serviceWeight = 64, 4
	// The time between two probes doubles from firstProbe to lastProbe.
	firstProbe, lastProbe = time.Second, 10 * time.Second
	// maxListed is the limit of scripting.CallsQuery.Limit.
	maxListed = 1000
)

// pick is a way to choose the call for a probe.
type pick int

const (
	pickNewest pick = iota // of the untried calls
	pickSample             // of the untried calls; see sample
	pickOldest             // of the untried calls
	pickRetry              // the first that is due, or else the oldest untried call
)

// probeOrder has the turns of the probes. Without untried calls, every probe is a retry.
var probeOrder = [...]pick{pickNewest, pickSample, pickRetry, pickSample, pickOldest, pickSample}

// outage decides whether a service is down, and which call probes it then. The failures may be
// those of the calls and not of the service, so the probes follow probeOrder. A call that has just
// been made is tried first. A final answer resets the outage to its zero value.
type outage struct {
	failures int // weighted

	probes   int           // taken in turns
	nextTurn time.Duration // the earliest time of the next of those
	nextNew  time.Duration // the same for a call that has just been made
	hasNew   bool          // the last of queue.untried is such a call
	isListed bool          // the last page for queue.untried had all remaining calls

	sampled   string // the id of the last sample
	sampledAt int    // the index that it had in queue.untried
}

func (o *outage) isDown() bool { return o.failures >= downAfter }

// fail counts the failed first attempt of a call.
func (o *outage) fail(status int) {
	switch status {
	case http.StatusConflict: // the service works, and has looked at this call
	case 0, http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusMisdirectedRequest,
		http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		o.failures += serviceWeight
	default:
		o.failures++
	}
}

// probe is read for a service that is down. It lists the new calls without sending them, and sends
// one call when a probe is due.
func (c *Caller) probe(q *queue, now time.Duration) {
	wait, ok := q.untilProbe(now)
	switch {
	case !q.outage.isListed || q.hasMore && (!ok || wait > 0):
		c.list(q)
	case !ok:
	case wait > 0:
		c.host.WakeAfter(wait)
	case q.turn.take(1) == 1:
		call, isNew := q.pickProbe(now)
		query := scripting.CallsQuery{Service: q.service, After: q.after, IDs: []string{call.id}}
		c.ask(q, query, func(r core.Reply) {
			sent := c.started(q, []retry{call}, r)
			q.turn.giveUnused(1 - sent)
			if sent > 0 && q.outage.isDown() { // a call that has ended or expired is no probe
				q.outage.probed(now, isNew)
			}
		})
	}
}

// list adds a page of new calls to q.untried.
func (c *Caller) list(q *queue) {
	q.hasMore = false
	query := scripting.CallsQuery{Service: q.service, After: q.after, Limit: maxListed}
	c.ask(q, query, func(r core.Reply) {
		calls, more, _ := c.page(q, r)
		for i := range calls {
			q.after, q.untried = calls[i].ID, append(q.untried, calls[i].ID)
		}
		if o := &q.outage; o.isDown() {
			o.isListed, o.hasNew = !more, o.hasNew || len(calls) > 0
		}
	})
}

// untilProbe returns the time until the next probe, and false if no call could be one.
func (q *queue) untilProbe(now time.Duration) (wait time.Duration, ok bool) {
	switch o := &q.outage; {
	case len(q.untried) > 0 && o.hasNew:
		return min(o.nextTurn, o.nextNew) - now, true
	case len(q.untried) > 0:
		return o.nextTurn - now, true
	case len(q.retries) > 0:
		return max(o.nextTurn, q.retries[0].at) - now, true
	}
	return 0, false
}

// pickProbe removes the call for a probe that is due from the queue.
func (q *queue) pickProbe(now time.Duration) (call retry, isNew bool) {
	o, last := &q.outage, len(q.untried)-1
	isNew = last >= 0 && o.hasNew && o.nextNew <= now
	switch turn := probeOrder[o.probes%len(probeOrder)]; {
	case isNew || last >= 0 && turn == pickNewest:
		call.id, q.untried = q.untried[last], q.untried[:last]
		o.hasNew = false
	case last < 0 || turn == pickRetry && len(q.retries) > 0 && q.retries[0].at <= now:
		call = heap.Pop(&q.retries).(retry)
	case turn == pickSample:
		at := sample(o.probes/2, len(q.untried))
		call.id, o.sampled, o.sampledAt = q.untried[at], q.untried[at], at
		q.untried = slices.Delete(q.untried, at, at+1)
	default:
		call.id, q.untried = q.untried[0], q.untried[1:]
	}
	return call, isNew
}

// sample returns the i-th index below n of the series n/2, n/4, 3n/4, n/8, …, which halves the gaps
// between the earlier ones.
func sample(i, n int) int {
	return int(uint64(bits.Reverse32(uint32(i+1))) * uint64(n) >> 32)
}

// answered ends the outage after the final answer to a call. If that was a sample, its neighbours
// move to the two ends of q.untried. They are likely to succeed too, whereas the oldest calls may
// start the next outage.
func (q *queue) answered(id string) {
	if at := q.outage.sampledAt; id == q.outage.sampled && at < len(q.untried) {
		q.untried = slices.Concat(q.untried[at:], q.untried[:at])
	}
	q.trouble, q.outage = "", outage{}
}

// probed schedules the next probe.
func (o *outage) probed(now time.Duration, isNew bool) {
	if isNew {
		o.nextNew = now + firstProbe
		return
	}
	o.nextTurn = now + min(firstProbe<<min(o.probes, 16), lastProbe)
	o.probes++
}
