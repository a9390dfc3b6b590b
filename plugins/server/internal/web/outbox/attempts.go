package outbox

import (
	"container/list"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// inheritedAge is how long a call must have been pending before a leader's term, to count as one
	// that has failed under an earlier leader.
	inheritedAge = time.Second
	// maxSearched is the number of calls among which summary looks for one that fails repeatedly.
	maxSearched = 4 * Parallel
)

// attempts records the calls that this leader has sent, until they have a final answer. The limit
// of the outbox bounds it. Its methods may be called from any goroutine.
type attempts struct {
	mu       sync.Mutex
	byID     map[string]*list.Element
	services map[string]*sentCalls
}

// sentCalls are the calls to one service.
type sentCalls struct {
	list.List     // of *sentCall, in the order of their first attempts
	failing   int // those with a failed attempt
}

type sentCall struct {
	count       int    // of failed attempts
	outcome     string // of the last one
	id          string
	of          *sentCalls
	since       time.Duration // see Host.Now
	isInherited bool
}

// begin records that a call is sent. If it fails, it has done so since a time.
func (a *attempts) begin(service, id string, since time.Duration, isInherited bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byID == nil {
		a.byID, a.services = map[string]*list.Element{}, map[string]*sentCalls{}
	}
	if a.services[service] == nil {
		a.services[service] = new(sentCalls)
	}
	if of := a.services[service]; a.byID[id] == nil {
		a.byID[id] = of.PushBack(&sentCall{id: id, of: of, since: since, isInherited: isInherited})
	}
}

// fail records a failed attempt, unless the call has ended meanwhile.
func (a *attempts) fail(id, outcome string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e := a.byID[id]; e != nil {
		c := e.Value.(*sentCall)
		if c.count, c.outcome = c.count+1, outcome; c.count == 1 {
			c.of.failing++
		}
	}
}

// end forgets a call.
func (a *attempts) end(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e := a.byID[id]; e != nil {
		a.remove(e)
	}
}

func (a *attempts) remove(e *list.Element) {
	c := e.Value.(*sentCall)
	c.of.Remove(e)
	if c.count > 0 {
		c.of.failing--
	}
	delete(a.byID, c.id)
}

// forget forgets the calls to a service.
func (a *attempts) forget(service string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for of := a.services[service]; of != nil && of.Len() > 0; {
		a.remove(of.Front())
	}
}

func (a *attempts) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.byID, a.services = nil, nil
}

// summary returns the number of calls to a service that have failed, and the oldest one that has
// done so repeatedly.
func (a *attempts) summary(service string, now func() time.Duration) (int, core.FailingCall) {
	a.mu.Lock()
	defer a.mu.Unlock()
	of := a.services[service]
	if of == nil {
		return 0, core.FailingCall{}
	}
	for e, n := of.Front(), 0; e != nil && n < maxSearched; e, n = e.Next(), n+1 {
		if c := e.Value.(*sentCall); c.count > 1 || c.count == 1 && c.isInherited {
			return of.failing, c.status(now())
		}
	}
	return of.failing, core.FailingCall{}
}

// of returns those calls that have failed, by id.
func (a *attempts) of(ids []string, now func() time.Duration) map[string]core.FailingCall {
	a.mu.Lock()
	defer a.mu.Unlock()
	found := map[string]core.FailingCall{}
	for _, id := range ids {
		if e := a.byID[id]; e != nil && e.Value.(*sentCall).count > 0 {
			found[id] = e.Value.(*sentCall).status(now())
		}
	}
	return found
}

func (c *sentCall) status(now time.Duration) core.FailingCall {
	ms := (now - c.since).Milliseconds()
	return core.FailingCall{ID: c.id, Attempts: c.count, Outcome: c.outcome, MS: ms}
}
