package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The rules of answersChecker.
const (
	ruleOneAnswer = "a call has one answer"
	ruleAnswered  = "every call is answered"
	ruleTimeout   = "no timeout before the deadline"
)

// answersChecker checks that machines/application.lua never gets two answers to a call, and that in
// a healed cluster it has received one for each: the final response of the service, or a timeout
// at or after its deadline. application.settle waits for that.
type answersChecker struct {
	Bystander
	applied *appliedChecker
}

func newAnswersChecker(a *appliedChecker) Observer { return &answersChecker{applied: a} }

// Applied implements Observer.
func (c *answersChecker) Applied(h *Host, entries []core.Entry, _ []core.Result) {
	isAnswer := func(e core.Entry) bool {
		return scripting.IsAnswer(e.Data) || bytes.Equal(e.Data, scripting.Fire())
	}
	if h.w.application == nil || !slices.ContainsFunc(entries, isAnswer) {
		return
	}
	if id, ok := c.ask(h, "twice").(string); ok {
		h.w.Fail(ruleOneAnswer, "host %d has applied two answers to the call %s", h.ID, id)
	}
}

// Checkpoint implements Observer.
func (c *answersChecker) Checkpoint() {
	w := c.applied.s.w
	if w.application == nil {
		return
	}
	var h *Host // the one that is furthest ahead
	for _, other := range w.Hosts {
		if other.Up() && (h == nil || other.Status().AppliedIndex > h.Status().AppliedIndex) {
			h = other
		}
	}
	got := map[any]any{}
	pairs, _ := c.ask(h, "answers").([]any)
	for _, element := range pairs {
		if pair, _ := element.([]any); len(pair) == 2 {
			got[pair[0]] = pair[1]
		}
	}
	for i := range c.applied.entries {
		a := &c.applied.entries[i]
		if a.entry.Index > w.application.settledAt { // a command that the network has held back
			break
		}
		if scripting.IsAnswer(a.entry.Data) && decoded(string(a.result.Value)) == false {
			w.countFeature(featureLateAnswer)
		}
		for n := range callsOf(a) {
			id := fmt.Sprintf("%d.%d", i, n+1)
			var at int64
			if _, err := fmt.Sscanf(fmt.Sprint(got[id]), "timeout %d", &at); err == nil {
				if deadline := deadlineOf(a, n+1); deadline == 0 || at < deadline {
					w.Fail(ruleTimeout, "the call %s with the deadline %d timed out at %d", id, deadline, at)
				}
				w.countFeature(featureTimedOut)
				continue
			}
			if want := w.application.responses[strconv.Quote(id)]; got[id] != want {
				w.Fail(ruleAnswered, "the call %s: host %d has %v, want %q", id, h.ID, got[id], want)
			}
			w.countFeature(featureAnswered)
		}
	}
}

// ask returns the answer of a host to a query without arguments.
func (c *answersChecker) ask(h *Host, name string) any {
	r := h.Machine.Query([]byte(encoded([]any{name})))
	if r.Failure != nil {
		h.w.Fail(ruleAnswered, "%s at host %d: %v", name, h.ID, r.Failure)
	}
	return decoded(string(r.Value))
}
