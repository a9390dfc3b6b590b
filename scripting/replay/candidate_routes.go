package replay

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// answerRoute passes a request to the route that a node would choose for the candidate.
func (c *candidate) answerRoute(real *script.Script, call *tap.Call) core.Result {
	data, f := call.Data, (*core.Failure)(nil)
	if t := c.s.Routes.Table; t == nil || t.Hash() != real.Routes.Table.Hash() {
		data, f = rematched(t, call)
	}
	if f != nil {
		return core.Result{Failure: f}
	}
	opened, _ := script.OpenCall(data) // the machine has opened it, or rematched has encoded it
	routed, f := c.s.OpenRoute(script.Command, &opened)
	if f != nil {
		return core.Result{Failure: f}
	}
	c.function = routed.Pattern
	return c.s.AnswerRoute(routed, &opened)
}

// rematched returns a request as another table, which may be nil, has it: with the parameters of
// its own pattern, and with those of the logged headers that its route lists.
func rematched(t *reserved.RouteTable, call *tap.Call) ([]byte, *core.Failure) {
	_, logged := requestIn(call.Data)
	headers, _ := logged["headers"].(map[string]any)
	text := func(fields map[string]any, name string) string {
		s, _ := fields[name].(string)
		return s
	}
	var m reserved.RouteMatch
	ok := t != nil
	if ok {
		m, _, ok = t.Match(text(logged, "method"), text(logged, "path"))
	}
	if !ok || m.Webhook != call.Route.Webhook {
		return nil, script.Failed("no_route", fmt.Sprintf("the script has no route %s, or with "+
			"another webhook", call.Route.Pattern)).Failure
	}
	all, request := requestIn(m.Encode(reserved.RouteRequest{
		Query: text(logged, "query"), Body: []byte(text(logged, "body")), Delivery: call.Route.Delivery,
		Header: func(name string) string { return text(headers, name) },
	}))
	listed, _ := request["headers"].(map[string]any)
	for name := range listed {
		listed[name] = headers[name] // it may be a digest already
	}
	data, err := value.FromAnyExact(nil, all)
	if err != nil {
		return nil, script.Failed(script.BadArguments, err.Error()).Failure
	}
	return data, nil
}

// requestIn decodes a call of reserved.Route, and returns its last argument too.
func requestIn(data []byte) (all []any, request map[string]any) {
	if all, _ = decode(data).([]any); len(all) > 0 {
		request, _ = all[len(all)-1].(map[string]any)
	}
	return all, request
}
