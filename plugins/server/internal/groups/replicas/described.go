package replicas

import (
	"encoding/json"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// described is the service of a machine that may not know the reserved queries of a script. The
// machine still gets these queries, so that they are as fresh as others; described replaces the
// answers of a machine that does not support them.
type described struct {
	core.Service
	machine *session.Contract
}

// Submit implements core.Service.
func (d described) Submit(requests []core.Request) {
	requests = slices.Clone(requests)
	for i, r := range requests {
		if r.Kind != core.RequestQuery {
			continue
		}
		switch nameOf(r.Data) {
		case reserved.Describe:
			requests[i].Caller = rewriting{r.Caller, d.describe}
		case reserved.Events, reserved.Changes:
			requests[i].Caller = rewriting{r.Caller, refuseEvents}
		}
	}
	d.Service.Submit(requests)
}

// nameOf returns the name in a call, or "".
func nameOf(call []byte) string {
	r := value.NewReader(call)
	if _, ok := r.Array(); !ok {
		return ""
	}
	name, _ := r.Text()
	return string(name)
}

// describe returns the description that a machine has answered with, or else that of its method.
func (d described) describe(r core.Result) core.Result {
	if _, err := api.DecodeDescription(r.Value); err == nil && r.Failure == nil {
		return r
	}
	m := d.machine.Describer
	if m == nil {
		return unknownQuery("the machine does not list its commands: it does not implement " +
			"core.Describer")
	}
	text, _ := json.Marshal(m.Describe()) // has only strings and numbers
	return core.Result{Value: value.AppendString(nil, text)}
}

// refuseEvents returns a page of events unchanged, and replaces anything else with a refusal.
func refuseEvents(r core.Result) core.Result {
	page := value.NewReader(r.Value)
	if head, _ := page.Next(); head.Kind == value.Map && r.Failure == nil {
		if next, _ := page.Field(head.Len, "next"); next.Kind == value.Array {
			return r
		}
	}
	return unknownQuery("the machine is written in Go, and has no events or keys to watch")
}

func unknownQuery(message string) core.Result {
	return core.Result{Failure: &core.Failure{Code: scripting.UnknownQuery, Message: message}}
}

// rewriting is a core.Caller that replaces the result of the machine.
type rewriting struct {
	core.Caller
	mend func(core.Result) core.Result
}

// Replied implements core.Caller.
func (m rewriting) Replied(token uint64, r core.Reply) {
	if f := r.Result.Failure; r.Err == nil && (f == nil || !core.IsDenied(f)) {
		r.Result = m.mend(r.Result)
	}
	m.Caller.Replied(token, r)
}
