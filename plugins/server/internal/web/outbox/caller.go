// Package outbox sends the calls that a script makes to outside services, and proposes their
// answers.
//
// A Caller decides what to send. It has no goroutine, clock or network, so that the simulator runs
// it as nodes do. A Runner gives it these, and a Service sends one request by HTTP.
//
// Read next: scripting/internal/deferred, for the replicated state.
package outbox

import (
	"cmp"
	"container/heap"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// Parallel is the number of concurrent calls of a machine to a service without Config.Parallel.
	Parallel = 16
	// MaxAge is how long a call is sent to a service that keeps keys for defaultKeepsKeys.
	MaxAge = 23 * time.Hour

	maxDue     = 32          // the limit of scripting.CallsQuery.IDs
	firstRetry = time.Second // the pause doubles with each attempt
	lastRetry  = 5 * time.Minute
	pause      = 200 * time.Millisecond // after a node has refused a request, or does not lead

	// maxWaitingBytes bounds the answers of a service that wait for room. Beyond it no call is sent,
	// because each further answer would grow a machine that is full.
	maxWaitingBytes = 1 << 20
)

// Host is what a Caller needs of a node. It calls the Caller and all functions that it is given on
// one goroutine, and never before its own method has returned.
type Host interface {
	// Outbox is scripting.Machine.Outbox.
	Outbox() (scripting.Outbox, bool)
	// Leads returns the term in which the node leads, or zero, and its history.
	Leads() (core.Term, core.History)
	// Now returns a monotonic time, and the time of the log in Unix milliseconds. The latter is
	// current only after Leads has returned a term.
	Now() (since time.Duration, log int64)
	// Submit submits a command or a linearizable query to this node, which does not forward it.
	Submit(kind core.RequestKind, data []byte, done func(core.Reply))
	// Policy returns that of a service, or nil if the configuration has none for this machine.
	Policy(service string) *Policy
	// Send sends a request.
	Send(r Request, done func(Response))
	// WakeAfter schedules a call of Caller.Wake within the given time.
	WakeAfter(time.Duration)
	// Rouse schedules a call of Caller.Wake. It may be called from any goroutine, and does not block.
	Rouse()
}

// Request is one attempt of a call.
type Request struct {
	Service string
	Key     string // the same for all attempts, and unique to the call
	KeyAge  session.KeyAge
	Body    string                   // JSON, unless Parts is set
	Parts   scripting.OutsideRequest // zero for service:call

	// Until is the deadline of the call, in the monotonic time of Host.Now; zero: none. The attempt
	// ends then, so that a slow connection cannot deliver the request later.
	Until time.Duration
}

// Response is the outcome of a Request.
type Response struct {
	Status int    // zero: no response arrived
	Body   []byte // at most scripting.MaxAnswer + 1 bytes of it
	Err    error  // why no response arrived; its text has no address and no secret

	Headers scripting.HeaderLines // those that the script gets; none for service:call
	Pause   time.Duration         // what Retry-After asks of all calls to the service
	Delay   time.Duration         // what it asks of this call alone

	IsUnsent  bool          // there was no connection, so the service cannot have the request
	KeepsKeys time.Duration // how long the service says that it keeps keys; zero: it does not say
	RefusedAt int64         // when it refused the key as too old, in its Unix ms; zero: it did not
}

// String describes the response for an operator, without its body.
func (r Response) String() string {
	if r.Err != nil {
		return r.Err.Error()
	}
	if wait := max(r.Pause, r.Delay); wait > 0 {
		return fmt.Sprintf("status %d, retry after %v", r.Status, wait.Round(time.Second))
	}
	return fmt.Sprint("status ", r.Status)
}

// IsPaused reports whether a node of a history sends no calls until an operator resumes them: the
// outbox comes from a backup or a recovery, so its calls may have been sent by another cluster.
// So may those of the migration that has made the outbox after a restore or a recovery.
func IsPaused(o scripting.Outbox, h core.History) bool {
	mayRepeat := o.HasMigrated && h.After != 0
	return o.History != h.ID && (mayRepeat || (o.History != 0 || o.Made <= h.From))
}

// Caller sends the pending calls while its node leads. Each attempt follows a linearizable read of
// the call, so a call is sent only after it has committed, and not after its end was acknowledged
// before that read.
type Caller struct {
	host   Host
	term   core.Term // the term in which the queues were created
	queues map[string]*queue
	turns  map[string]*turn // by service; they outlast terms, as requests do

	notBefore time.Duration // the node is not asked earlier
	resuming  bool

	ledSince int64 // the time of the log when term was set, in Unix milliseconds
	attempts attempts

	newest    core.Term // the highest that term has been
	isNewTerm bool      // the queues have seen all attempts of term
}

// queue holds the state of the calls to one service. All calls up to after are in progress, in
// retries or untried, or have ended.
type queue struct {
	service   string
	policy    *Policy
	turn      *turn
	after     string // an id
	hasMore   bool   // there may be calls beyond after
	retries   retries
	untried   []string // the ids of calls that were listed during an outage, the next first
	outage    outage
	busy      int // calls in progress, until their answer is committed
	isReading bool
	rounds    int           // reads with hasMore; retries get an odd place in every other one
	notBefore time.Duration // nothing is read earlier

	failing time.Duration // since when all attempts have failed; valid if trouble is set
	trouble string

	askedAt int64 // the time of the log at the last query, in Unix milliseconds
	ahead   int64 // how far the clock of the service was ahead at its last refusal, in milliseconds
}

// retry is a call that waits for its next attempt.
type retry struct {
	id       string
	at       time.Duration // the earliest time
	attempts int
	first    firstUse
}

// retries is a heap, the earliest first.
type retries []retry

func (h retries) Len() int           { return len(h) }
func (h retries) Less(i, j int) bool { return h[i].at < h[j].at }
func (h retries) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *retries) Push(r any)        { *h = append(*h, r.(retry)) }

func (h *retries) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// New returns a Caller.
func New(host Host) *Caller { return &Caller{host: host, turns: map[string]*turn{}} }

// Close returns the Caller's places to the other machines. Its requests must have ended.
func (c *Caller) Close() {
	for _, t := range c.turns {
		t.settle()
		t.giveUnused(t.held)
	}
}

// Changed is called after the outbox may have changed.
func (c *Caller) Changed() {
	for _, q := range c.queues {
		q.hasMore = true
	}
	c.Wake()
}

// Wake starts whatever is due.
func (c *Caller) Wake() {
	c.wake()
	for _, t := range c.turns {
		t.settle()
	}
}

func (c *Caller) wake() {
	o, ok := c.host.Outbox()
	isPending := func(l scripting.ServiceLoad) bool { return l.Pending > 0 }
	if !ok || o.History != 0 && !slices.ContainsFunc(o.Loads, isPending) {
		c.forget(o)
		return
	}
	now, _ := c.host.Now()
	if now < c.notBefore {
		c.host.WakeAfter(c.notBefore - now)
		return
	}
	term, history := c.host.Leads()
	if term != c.term {
		c.term, c.queues = term, map[string]*queue{}
		c.newest, c.isNewTerm = max(c.newest, term), term > c.newest
		_, c.ledSince = c.host.Now()
		c.attempts.clear()
	}
	if term == 0 || history.ID == 0 || o.History != history.ID {
		c.notBefore = now + pause
		c.host.WakeAfter(pause)
		if term != 0 && history.ID != 0 && !IsPaused(o, history) {
			c.recordHistory(history.ID)
		}
		return
	}
	c.forget(o)
	for _, load := range o.Loads {
		p := c.host.Policy(load.Service)
		if load.Pending > 0 && p != nil && load.WaitingBytes <= maxWaitingBytes {
			c.read(c.queueOf(load.Service, p), now)
		}
	}
}

// queueOf returns the queue of a service in this term.
func (c *Caller) queueOf(service string, p *Policy) *queue {
	if c.turns[service] == nil {
		c.turns[service] = &turn{gate: &p.gate, host: c.host}
	}
	if c.queues[service] == nil {
		c.queues[service] = &queue{service: service, policy: p, turn: c.turns[service], hasMore: true}
	}
	return c.queues[service]
}

// forget drops the retries and the trouble of services that have no pending calls.
func (c *Caller) forget(o scripting.Outbox) {
	for name, q := range c.queues {
		if !slices.ContainsFunc(o.Loads, func(l scripting.ServiceLoad) bool {
			return l.Service == name && l.Pending > 0
		}) {
			q.retries, q.untried, q.outage, q.trouble = nil, nil, outage{}, ""
			c.attempts.forget(name)
		}
	}
}

// recordHistory binds a new outbox to the history in which it was made.
func (c *Caller) recordHistory(id core.HistoryID) {
	if c.resuming {
		return
	}
	c.resuming = true
	c.host.Submit(core.RequestCommand, scripting.EncodeResumeCalls(id), func(r core.Reply) {
		c.resuming = false
		if r.Err == nil && r.Result.Failure == nil {
			c.notBefore = 0
			c.Wake()
		}
	})
}

// read reads as many due and new calls as may be sent, and starts them.
func (c *Caller) read(q *queue, now time.Duration) {
	free := cmp.Or(q.policy.gate.limit, Parallel) - q.busy
	wait := max(q.notBefore-now, q.policy.gate.paused())
	hasNew := q.hasMore || len(q.untried) > 0
	if !hasNew && len(q.retries) > 0 {
		wait = max(wait, q.retries[0].at-now)
	}
	switch {
	case q.isReading || free == 0 || !hasNew && len(q.retries) == 0:
		return
	case wait > 0:
		c.host.WakeAfter(wait)
		return
	case q.outage.isDown():
		c.probe(q, now)
		return
	}
	if free = q.turn.take(free); free == 0 {
		return
	}
	most := free
	if hasNew { // retries must not starve new calls
		q.rounds++
		most = (free + q.rounds%2) / 2
	}
	var due []retry
	for len(q.retries) > 0 && len(due) < min(most, maxDue) && q.retries[0].at <= now {
		due = append(due, heap.Pop(&q.retries).(retry))
	}
	for ; len(q.untried) > 0 && len(due) < min(free, maxDue); q.untried = q.untried[1:] {
		due = append(due, retry{id: q.untried[0]})
	}
	query := scripting.CallsQuery{Service: q.service, After: q.after, Limit: free - len(due)}
	for _, r := range due {
		query.IDs = append(query.IDs, r.id)
	}
	q.hasMore = false
	c.ask(q, query, func(r core.Reply) { q.turn.giveUnused(free - c.started(q, due, r)) })
}

// ask submits the one query of a queue that may be in progress.
func (c *Caller) ask(q *queue, query scripting.CallsQuery, done func(core.Reply)) {
	q.isReading = true
	_, q.askedAt = c.host.Now()
	c.host.Submit(core.RequestQuery, scripting.EncodeCallsQuery(query), func(r core.Reply) {
		q.isReading = false
		done(r)
		c.Wake()
	})
}

// page returns the calls in the reply to a query. If they may not be sent now, it returns none and
// delays the next query.
func (c *Caller) page(q *queue, r core.Reply) (calls []scripting.OutsideCall, more, isLost bool) {
	now, _ := c.host.Now()
	calls, more, err := scripting.DecodeCalls(r.Result.Value)
	term, _ := c.host.Leads()
	isLost = term != c.term || c.queues[q.service] != q || err != nil || q.policy.gate.paused() > 0
	if isLost {
		calls, more, q.notBefore = nil, true, now+pause
	}
	q.hasMore = q.hasMore || more
	return calls, more, isLost
}

// started starts the calls of a page. due has the retries that were asked for. It returns the
// number of requests that it has sent.
func (c *Caller) started(q *queue, due []retry, r core.Reply) (sent int) {
	calls, more, isLost := c.page(q, r)
	for i := range calls {
		again := retry{id: calls[i].ID}
		if at := slices.IndexFunc(due, func(r retry) bool { return r.id == calls[i].ID }); at >= 0 {
			c.ended(due[:at])
			again, due = due[at], due[at+1:]
		} else {
			c.ended(due)
			q.after, due = calls[i].ID, nil
		}
		if c.start(q, &calls[i], again) {
			sent++
		}
	}
	if !isLost && (!more || len(calls) == 0) {
		c.ended(due)
		return sent
	}
	for _, r := range due {
		heap.Push(&q.retries, r)
	}
	return sent
}

// ended forgets the attempts of calls that are no longer pending.
func (c *Caller) ended(calls []retry) {
	for _, r := range calls {
		c.attempts.end(r.id)
	}
}

// start sends a call, or holds it if it is too old or not allowed. It leaves a call that has
// reached its deadline to the machine, which ends it.
func (c *Caller) start(q *queue, call *scripting.OutsideCall, again retry) (isSent bool) {
	now, log := c.host.Now()
	request := Request{Service: q.service, Key: call.Key(), Body: call.Body, Parts: call.Request}
	if call.Deadline != 0 {
		left := time.Duration(call.Deadline-log-1) * time.Millisecond // log is rounded down
		if left <= 0 {
			again.at = now + firstRetry // the clock may be set back before the timeout
			heap.Push(&q.retries, again)
			return false
		}
		request.Until = now + left
	}
	q.busy++
	if !again.first.isPast {
		again.first = c.firstUseOf(q, call)
	}
	if q.policy.isTooOld(call, again.first, log) {
		c.hold(q, again)
		return false
	}
	request.KeyAge = again.first.age(log)
	if _, err := q.policy.admit(call.Request); err != nil {
		c.propose(q, again, scripting.EncodeForbidCall(call.ID, err.Error()))
		return false
	}
	if call.Queued < c.ledSince-inheritedAge.Milliseconds() {
		c.attempts.begin(q.service, call.ID, now-time.Duration(log-call.Queued)*time.Millisecond, true)
	} else {
		c.attempts.begin(q.service, call.ID, now, false)
	}
	q.turn.send()
	c.host.Send(request, func(r Response) { c.responded(q, again, r) })
	return true
}

// responded ends an attempt with its response.
func (c *Caller) responded(q *queue, again retry, r Response) {
	if r.Pause > 0 {
		q.policy.gate.pause(r.Pause)
	}
	q.turn.give(1)
	now, log := c.host.Now()
	again.first = q.learn(r, again.first, log)
	switch {
	case r.isKeyRefused() && again.first.isPast:
		q.answered(again.id)
		c.hold(q, again)
		return
	case !r.isKeyRefused() && q.policy.IsFinal(r.Status):
		q.answered(again.id)
		c.attempts.end(again.id)
		c.propose(q, again, scripting.EncodeAnswerWith(again.id, r.Status, r.Body, r.Headers))
		return
	}
	if q.trouble == "" {
		q.failing = now
	}
	if again.attempts == 0 {
		q.outage.fail(r.Status)
	}
	again.at = now + r.Delay
	q.trouble = r.String()
	c.attempts.fail(again.id, q.trouble)
	c.end(q, &again)
}

// hold holds a call whose outcome is unknown.
func (c *Caller) hold(q *queue, again retry) {
	c.attempts.end(again.id)
	c.propose(q, again, scripting.EncodeHoldCall(again.id))
}

// propose proposes the command that ends or holds a call. If that may have failed, the call is read
// and sent again.
func (c *Caller) propose(q *queue, again retry, command []byte) {
	c.host.Submit(core.RequestCommand, command, func(r core.Reply) {
		if r.Err == nil && r.Result.Failure == nil {
			c.end(q, nil)
		} else {
			c.end(q, &again)
		}
	})
}

// end ends an attempt, and schedules the next one unless again is nil.
func (c *Caller) end(q *queue, again *retry) {
	q.busy--
	if again != nil {
		now, _ := c.host.Now()
		again.at = max(again.at, now+min(firstRetry<<min(again.attempts, 16), lastRetry))
		again.attempts++
		heap.Push(&q.retries, *again)
	}
	c.Wake()
}

// Trouble returns the outcome of the last attempt to call a service, and how long attempts have
// been failing. It returns an empty string if the last one was answered.
func (c *Caller) Trouble(service string) (last string, since time.Duration) {
	q := c.queues[service]
	if q == nil || q.trouble == "" {
		return "", 0
	}
	now, _ := c.host.Now()
	return q.trouble, now - q.failing
}
