package replay

import (
	"fmt"
	"maps"
	"slices"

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
		c.compareHeaders(real.Routes.Table, call)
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

// compareHeaders notes how the route of the candidate gets other headers than the real one. The log
// has only what the real route has got, so the call itself cannot show that.
func (c *candidate) compareHeaders(real *reserved.RouteTable, call *tap.Call) {
	_, logged := requestIn(call.Data)
	sent, _ := logged["headers"].(map[string]any)
	was, now := probeHeaders(real, logged), probeHeaders(c.s.Routes.Table, logged)
	form := func(probed any) string {
		if probed == probe {
			return "as it was sent"
		}
		return "as a digest"
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		switch {
		case was[name] == nil:
			c.newHeaders[name] = true
		case was[name] != now[name] && sent[name] != nil:
			field := "the header " + name
			c.otherInput = append(c.otherInput, Difference{field, field, form(was[name]), form(now[name])})
		}
	}
}

// probe is a value of a header that every kind of digest changes.
const probe = "Bearer a=b"

// probeHeaders returns what the route of a request gets if each header has the value probe.
func probeHeaders(t *reserved.RouteTable, request map[string]any) map[string]any {
	if t == nil {
		return nil
	}
	method, _ := request["method"].(string)
	path, _ := request["path"].(string)
	m, _, ok := t.Match(method, path)
	if !ok {
		return nil
	}
	header := func(string) string { return probe }
	_, probed := requestIn(m.Encode(reserved.RouteRequest{Header: header}))
	headers, _ := probed["headers"].(map[string]any)
	return headers
}

// responseOf returns the result of a route as a table with names.
func responseOf(result []byte) any {
	r, err := reserved.DecodeResponse(result, nil)
	if err != nil || r.IsRepeated {
		return decode(result)
	}
	headers := map[string]any{}
	for _, h := range r.Headers {
		values, _ := headers[h[0]].([]any)
		headers[h[0]] = append(values, h[1])
	}
	return map[string]any{"status": r.Status, "headers": headers, "body": string(r.Body)}
}

// requestIn decodes a call of reserved.Route, and returns its last argument too.
func requestIn(data []byte) (all []any, request map[string]any) {
	if all, _ = decode(data).([]any); len(all) > 0 {
		request, _ = all[len(all)-1].(map[string]any)
	}
	return all, request
}
