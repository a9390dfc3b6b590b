package sim

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
)

// The rules of sentChecker.
const (
	ruleOneKey    = "a call has one key"
	ruleCommitted = "only committed calls are sent"
	ruleHistory   = "no call in another history"
	ruleAllowed   = "only allowed requests are sent"
	ruleParallel  = "a host keeps to parallel"
	rulePause     = "a host keeps a pause"
	ruleDeadline  = "no attempt after the deadline"
)

// sentChecker checks the requests of machines/application.lua. All attempts of a call have the same
// key, whichever host makes them, and no other call has it. A request is that of a command which
// has been applied and has succeeded. While the outbox is of another history, nothing is sent.
// A host sends only what its configuration allows, no more at once than that allows, and nothing
// during a pause that the service has asked it for. No attempt begins or lasts beyond the deadline
// of its call.
type sentChecker struct {
	Bystander
	applied *appliedChecker
	first   map[string]attempt // by body, which identifies a call
	bodies  map[string]string  // by key
	senders map[*callHost]sender
}

// sender is the state of one incarnation of a host.
type sender struct {
	open  int          // requests
	until core.Instant // the end of the pause, by the host's clock
}

type attempt struct {
	key  string
	host core.NodeID
}

func newSentChecker(a *appliedChecker) Observer {
	return &sentChecker{
		applied: a, first: map[string]attempt{}, bodies: map[string]string{},
		senders: map[*callHost]sender{},
	}
}

// calling implements callObserver.
func (c *sentChecker) calling(h *Host, r outbox.Request) {
	w := h.w
	if w.application == nil {
		return
	}
	if w.application.isPaused {
		w.Fail(ruleHistory, "host %d sends %s, but the calls were not resumed", h.ID, r.Body)
	}
	c.checkPolicy(h, r)
	var index core.Index
	var number int
	_, err := fmt.Sscanf(r.Body, `"%d.%d"`, &index, &number)
	if err != nil || number > callsOf(c.applied.at(index)) {
		w.Fail(ruleCommitted, "host %d sends %s, which no applied command has stored", h.ID, r.Body)
	}
	if deadline := deadlineOf(c.applied.at(index), number); deadline != 0 {
		checkDeadline(h, r, deadline)
	}
	first, isRepeated := c.first[r.Body]
	switch other, isTaken := c.bodies[r.Key]; {
	case isRepeated && first.key != r.Key:
		w.Fail(ruleOneKey, "host %d sends %s with the key %s, host %d sent it with %s", h.ID, r.Body,
			r.Key, first.host, first.key)
	case isTaken && other != r.Body:
		w.Fail(ruleOneKey, "%s and %s have the key %s", r.Body, other, r.Key)
	case !isRepeated:
		c.first[r.Body], c.bodies[r.Key] = attempt{r.Key, h.ID}, r.Body
	case first.host != h.ID:
		w.countFeature(featureSentByTwo)
	}
}

// checkDeadline checks a request against the deadline of its call, by the time that the host would
// give an entry.
func checkDeadline(h *Host, r outbox.Request, deadline int64) {
	left := time.Duration(deadline*1e6 - h.logTime())
	if lasts := r.Until - time.Duration(h.Now()); left <= 0 || r.Until == 0 || lasts > left {
		h.w.Fail(ruleDeadline, "host %d sends %s for %v, with %v left", h.ID, r.Body, lasts, left)
	}
}

// checkPolicy checks a request against the configuration and the pauses of the service.
func (c *sentChecker) checkPolicy(h *Host, r outbox.Request) {
	s := c.senders[h.calls]
	s.open++
	c.senders[h.calls] = s
	switch limit := cmp.Or(h.w.application.config().Parallel, outbox.Parallel); {
	case !r.Parts.IsZero() && r.Parts.String() != "POST charges/"+strings.Trim(r.Body, `"`):
		h.w.Fail(ruleAllowed, "host %d sends %v with the body %q", h.ID, r.Parts, r.Body)
	case s.open > limit:
		h.w.Fail(ruleParallel, "host %d has %d open requests, want at most %d", h.ID, s.open, limit)
	case h.Now() < s.until:
		h.w.Fail(rulePause, "host %d sends %s %v too early", h.ID, r.Body, s.until-h.Now())
	}
}

// called implements callObserver.
func (c *sentChecker) called(h *Host, r outbox.Response) {
	s := c.senders[h.calls]
	s.open--
	if r.Pause > 0 {
		s.until = max(s.until, h.Now()+core.Instant(r.Pause))
	}
	c.senders[h.calls] = s
}

// callsOf returns the number of calls that an entry has stored. The entry may be nil.
func callsOf(a *appliedEntry) int {
	if a == nil || a.result.Failure != nil {
		return 0
	}
	if call := decodeCall(a.entry.Data, "", nil); call.name == "order" {
		return integer(call.arg(0))
	}
	return 0
}

// deadlineOf returns the deadline of an entry's call with a number from 1, or zero. The entry may
// be nil.
func deadlineOf(a *appliedEntry, number int) int64 {
	if number < 1 || number > callsOf(a) {
		return 0
	}
	deadlines, _ := fieldsOf(&a.result)["deadlines"].([]any)
	return int64(integer(deadlines[number-1]))
}
