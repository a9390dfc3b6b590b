package replay

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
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
	logged := requestIn(call.Data)
	var m reserved.RouteMatch
	ok := t != nil
	if ok {
		m, _, ok = t.Match(logged.Method, logged.Path)
	}
	if !ok || m.Webhook != call.Route.Webhook {
		return nil, script.Failed("no_route", fmt.Sprintf("the script has no route %s, or with "+
			"another webhook", call.Route.Pattern)).Failure
	}
	return m.Encode(reserved.RouteRequest{
		Query: logged.Query, Body: []byte(logged.Body), Delivery: call.Route.Delivery,
		Header: func(name string) string { return logged.Headers[name] }, IsLogged: true,
	}), nil
}

// compareHeaders notes how the route of the candidate gets other headers than the real one. The log
// has only what the real route has got, so the call itself cannot show that.
func (c *candidate) compareHeaders(real *reserved.RouteTable, call *tap.Call) {
	logged := requestIn(call.Data)
	was, now := probeHeaders(real, logged), probeHeaders(c.s.Routes.Table, logged)
	form := func(probed string) string {
		if probed == probe {
			return "as it was sent"
		}
		return "as a digest"
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		switch {
		case was[name] == "":
			c.newHeaders[name] = true
		case was[name] != now[name] && logged.Headers[name] != "":
			field := "the header " + name
			c.otherInput = append(c.otherInput, Difference{field, field, form(was[name]), form(now[name])})
		}
	}
}

// probe is a value of a header that every kind of digest changes.
const probe = "Bearer a=b"

// probeHeaders returns what the route of a request gets if each header has the value probe.
func probeHeaders(t *reserved.RouteTable, r request) map[string]string {
	if t == nil {
		return nil
	}
	m, _, ok := t.Match(r.Method, r.Path)
	if !ok {
		return nil
	}
	header := func(string) string { return probe }
	return requestIn(m.Encode(reserved.RouteRequest{Header: header})).Headers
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

// request is the argument of a route, without its parameters.
type request struct {
	Method  string            `msgpack:"method"`
	Path    string            `msgpack:"path"`
	Query   string            `msgpack:"query"`
	Body    string            `msgpack:"body"`
	Headers map[string]string `msgpack:"headers"`
}

// requestIn returns the request in a call that reserved.RouteMatch has encoded.
func requestIn(data []byte) request {
	call, _ := govalue.Decode[struct {
		Name, Pattern, Webhook, Table, Delivery string
		Request                                 request
	}](data)
	return call.Request
}
