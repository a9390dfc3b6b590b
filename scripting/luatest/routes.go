package luatest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/jsontext"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// request is the only argument of a Call that is a request to a route.
type request struct {
	line    string
	options []any  // one or none
	data    []byte // the call reserved.Route
	isQuery bool
}

// IsRequest reports whether the call is a request to a route, and whether that is a query. Command
// is then the pattern, and only the methods of Call can read Args.
func (c Call) IsRequest() (ok, isQuery bool) {
	r := c.request()
	return r != nil, r != nil && r.isQuery
}

// request returns the request that the call is, or nil.
func (c Call) request() (r *request) {
	if len(c.Args) == 1 {
		r, _ = c.Args[0].(*request)
	}
	return r
}

// isPattern reports whether the name of a call is the pattern of a route.
func isPattern(name string) bool { return strings.Contains(name, " /") }

// routesOf returns the routes of the script that a machine runs.
func routesOf(m *scripting.Machine) *reserved.RouteTable {
	t, _ := reserved.DecodeRoutes(m.Query(reserved.EncodeRoutes()).Value, nil) // it never fails
	return t
}

// newRequest is the global function request(line, options), whose result a workload returns.
func (s *suite) newRequest(f *lua.Frame, args []lua.Value) []lua.Value {
	f.Charge(10, 128)
	return f.Give(lua.FromObject(&lua.Object{
		Class: &lua.Class{Methods: s.vm.Library(nil)}, Name: "request",
		Value: [2]lua.Value{lua.Arg(args, 0), lua.Arg(args, 1)},
	}))
}

// requestIn returns the arguments of request, if v is its result.
func requestIn(v lua.Value) (args [2]lua.Value, ok bool) {
	if o := v.Object(); o != nil {
		args, ok = o.Value.([2]lua.Value)
	}
	return args, ok
}

var errLargeBody = errors.New("the body is too large")

// unrouted is the error for a request that no route matches. It has the methods that the path has.
type unrouted string

func (allow unrouted) Error() string {
	if allow == "" {
		return "no route has this path"
	}
	return "the routes of this path have the methods " + string(allow)
}

// toRequest reads the arguments of t.request, and matches them as a node does.
func (s *suite) toRequest(table *reserved.RouteTable, line, options lua.Value) (Call, error) {
	if !line.IsString() || !isPattern(line.Text()) {
		return Call{}, fmt.Errorf(`want a method and a path like "GET /items/1", got %s`, s.shown(line))
	}
	q := &request{line: strings.Clone(line.Text())}
	c := Call{Args: []any{q}}
	r, err := s.requestOptions(options)
	if err == nil && !options.IsNil() {
		q.options = make([]any, 1)
		q.options[0], err = s.toGo(options)
	}
	if err != nil {
		return c, err
	}
	method, path, _ := strings.Cut(line.Text(), " ")
	path, r.Query, _ = strings.Cut(path, "?")
	m, allow, ok := table.Match(method, path)
	switch {
	case !ok:
		return c, unrouted(allow)
	case len(r.Body) > m.MaxBody():
		return c, fmt.Errorf("%w: %s accepts at most %d bytes", errLargeBody, m.Pattern, m.MaxBody())
	case m.TakesKeys() && r.Header != nil && r.Header("idempotency-key") != "":
		return c, errors.New("only a node keeps idempotency keys, and a test has none; leave the " +
			"header out")
	case m.Webhook == "" && r.Delivery != "":
		return c, fmt.Errorf("%s has no webhook, so a request has no id", m.Pattern)
	case m.Webhook != "" && (r.Delivery == "" || len(r.Delivery) > reserved.MaxDeliveryID):
		return c, fmt.Errorf(`%s has a webhook, so a request needs an id of 1 to %d bytes, as in `+
			`{id = "evt_1"}`, m.Pattern, reserved.MaxDeliveryID)
	}
	c.Command, q.data, q.isQuery = m.Pattern, m.Encode(r), m.IsQuery()
	return c, nil
}

// requestOptions reads nil, or {body = ..., headers = {...}, id = ...}.
func (s *suite) requestOptions(v lua.Value) (r reserved.RouteRequest, err error) {
	t, headers := v.Table(), map[string]string{}
	if t == nil && v.IsNil() {
		return r, nil
	} else if t == nil {
		return r, fmt.Errorf("want a table with body, headers or id, got %s", s.shown(v))
	}
	if t.Field("body").Table() != nil {
		headers["content-type"] = "application/json"
	}
	for k, v := range t.All {
		switch name := s.shown(k); {
		case name == `"id"` && v.IsString():
			r.Delivery = v.Text()
		case name == `"body"` && v.IsString():
			r.Body = []byte(v.Text())
		case name == `"body"` && v.Table() != nil:
			r.Body, err = s.toJSON(v)
		case name == `"headers"` && v.Table() != nil:
			err = readHeaders(headers, v.Table())
		default:
			err = fmt.Errorf("the option %s is %s; there are body (a string or a table), headers (a "+
				"table) and id (a string)", name, s.shown(v))
		}
		if err != nil {
			return r, err
		}
	}
	r.Header = func(name string) string { return headers[name] }
	return r, nil
}

func (s *suite) toJSON(v lua.Value) ([]byte, error) {
	canonical, err := s.values.Encode(v)
	if err != nil {
		return nil, err
	}
	r := value.NewReader(canonical)
	return jsontext.Append(nil, &r)
}

func readHeaders(dst map[string]string, t *lua.Table) error {
	for k, v := range t.All {
		if !k.IsString() || !v.IsString() {
			return errors.New("the names and values of headers must be strings")
		}
		dst[strings.ToLower(k.Text())] = v.Text()
	}
	return nil
}

// requests is t.request(line, options), which returns the response. A crash ends the test.
func (r *run) requests() []lua.Value {
	c, err := r.toRequest(routesOf(r.machine), r.arg(0), r.arg(1))
	if allow, ok := errors.AsType[unrouted](err); ok && allow == "" {
		return r.frame.Give(r.decoded(encodeResponse(reserved.RouteResponse{Status: 404})))
	} else if ok {
		return r.frame.Give(r.decoded(encodeResponse(reserved.RouteResponse{
			Status: 405, Headers: [][2]string{{"allow", string(allow)}},
		})))
	} else if errors.Is(err, errLargeBody) {
		return r.frame.Give(r.decoded(encodeResponse(reserved.RouteResponse{Status: 413})))
	} else if err != nil {
		r.raise("t.request: %s", err)
	}
	var result core.Result
	q := c.request()
	if q.isQuery {
		result = r.machine.Query(q.data)
	} else if _, result, err = r.append(q.data); err == nil {
		err = r.invariant()
	}
	switch r.called(c.Command, q.isQuery, result.Failure); {
	case err != nil:
		r.raise("after %s: %s", c, err)
	case IsCrash(result.Failure):
		r.raise("%s: %s", c, result.Failure)
	}
	return r.frame.Give(r.decoded(responseOf(result)))
}

// responseOf converts the result of a route to the value that a test gets.
func responseOf(result core.Result) []byte {
	var failure error
	if result.Failure != nil {
		failure = result.Failure
	}
	response, _ := reserved.DecodeResponse(result.Value, failure) // the table is that of the machine
	return encodeResponse(response)
}

// encodeResponse returns {status, headers, body, repeated}. A header that occurs more than once is
// a list.
func encodeResponse(r reserved.RouteResponse) []byte {
	headers := map[string]any{}
	for _, h := range r.Headers {
		switch was := headers[h[0]].(type) {
		case string:
			headers[h[0]] = []any{was, h[1]}
		case []any:
			headers[h[0]] = append(was, h[1])
		default:
			headers[h[0]] = h[1]
		}
	}
	b := value.AppendString(value.AppendString(value.AppendMap(nil, 4), "body"), r.Body)
	b, _ = value.FromAny(value.AppendString(b, "headers"), headers) // they are few, and strings
	b = value.AppendBool(value.AppendString(b, "repeated"), r.IsRepeated)
	return value.AppendNumber(value.AppendString(b, "status"), float64(r.Status))
}
