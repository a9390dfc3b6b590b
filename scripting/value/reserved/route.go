package reserved

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Route is @route(pattern, webhook, table, delivery, request), from version 8 of the language on.
// It is a query for GET, HEAD and OPTIONS, and a command otherwise. Only nodes may send it.
//
// webhook is the one whose signature the node has checked, and delivery the id that it has found;
// both may be empty. table is RouteTable.Hash. request is the argument of the route's function. The
// result is [status, [name, value, …], body], or nil if the delivery was applied before.
const Route = "@route"

// RoutesChanged is the code of the failure of a Route that was matched by another table than that
// of the running script. No script can use it.
const RoutesChanged = "routes-changed"

// MaxDeliveryID is the length in bytes of the id of a delivery.
const MaxDeliveryID = 256

// DeliverySeconds is how long a machine keeps the id of a delivery.
const DeliverySeconds = 7 * 24 * 60 * 60

const contentType = "content-type"

// ErrRoutesChanged is returned by DecodeResponse if the script has other routes than the table that
// has matched the request. No function has run.
var ErrRoutesChanged = errors.New("reserved: the routes have changed")

// IsRoute reports whether a command or a query is Route, in any encoding.
func IsRoute(data []byte) bool {
	r := fields{Reader: value.NewReader(data)}
	return r.next(value.Array).Len > 0 && string(r.next(value.String).Bytes) == Route
}

// RouteRequest is what a request has besides its method and path.
type RouteRequest struct {
	Query    string // as it was sent, without the question mark
	Body     []byte
	Header   func(name string) string // returns "" for a header that is absent; nil: all are
	Delivery string                   // the id, if the route has a webhook

	IsLogged bool // Header returns what a route has got before, so Encode makes no digests
}

// Encode makes the call Route.
func (m *RouteMatch) Encode(r RouteRequest) []byte {
	const spare = 160 // bytes of names and heads, and of usual headers
	b := make([]byte, 0, spare+2*len(m.Pattern)+2*len(m.path)+len(r.Query)+len(r.Body)+len(r.Delivery))
	b = value.AppendArray(b, 6)
	for _, s := range [...]string{Route, m.Pattern, m.Webhook, m.table.hash, r.Delivery} {
		b = value.AppendString(b, s)
	}
	b = value.AppendString(value.AppendString(value.AppendMap(b, 6), "body"), r.Body)
	b = m.appendHeaders(value.AppendString(b, "headers"), &r)
	b = appendPair(b, "method", m.method)
	b = m.appendParams(value.AppendString(b, "params"))
	return appendPair(appendPair(b, "path", m.path), "query", r.Query)
}

func (m *RouteMatch) appendHeaders(dst []byte, r *RouteRequest) []byte {
	found := make([][2]string, 0, maxRouteHeaders+1)
	for i := 0; r.Header != nil && i <= len(m.Headers); i++ {
		name := contentType
		if i > 0 {
			name = m.Headers[i-1]
		}
		if text := r.Header(name); text != "" {
			if !r.IsLogged && slices.Contains(m.digested, name) {
				text = digestHeader(name, text)
			}
			found = append(found, [2]string{name, text})
		}
	}
	return appendPairs(dst, found)
}

func (m *RouteMatch) appendParams(dst []byte) []byte {
	found := make([][2]string, 0, 8)
	for i, s := range m.segments {
		switch s.kind {
		case parameter:
			found = append(found, [2]string{s.text, m.parts[i]})
		case remainder:
			found = append(found, [2]string{s.text, strings.Join(m.parts[i:], "/")})
		}
	}
	return appendPairs(dst, found)
}

// appendPairs sorts pairs by name, and appends them as a map.
func appendPairs(dst []byte, pairs [][2]string) []byte {
	slices.SortFunc(pairs, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	dst = value.AppendMap(dst, len(pairs))
	for _, p := range pairs {
		dst = appendPair(dst, p[0], p[1])
	}
	return dst
}

func appendPair(dst []byte, name, text string) []byte {
	return value.AppendString(value.AppendString(dst, name), text)
}

// RouteResponse is the response to a request.
type RouteResponse struct {
	Status     int
	Headers    [][2]string // names in lower case, which may repeat, and values
	Body       []byte      // shares the memory of the result
	IsRepeated bool        // the delivery was applied before, so no function has run
}

// DecodeResponse reads the outcome of Route, and adds the default headers. A *core.Failure becomes
// a response or ErrRoutesChanged. Any other error is returned as it is.
func DecodeResponse(result []byte, err error) (RouteResponse, error) {
	r := RouteResponse{Headers: make([][2]string, 0, 4)}
	f, isFailure := errors.AsType[*core.Failure](err)
	switch {
	case isFailure && (f.Code == RoutesChanged || unknownCall(f) != ""): // as in language 7
		return r, ErrRoutesChanged
	case isFailure:
		r.fail(f)
	case err != nil:
		return r, err
	case !r.read(result):
		return r, fmt.Errorf("%w: the machine has not answered with a response", value.ErrInvalid)
	}
	r.addDefault("cache-control", "no-store")
	r.addDefault("x-content-type-options", "nosniff")
	return r, nil
}

// read decodes a result, and reports whether it is valid.
func (r *RouteResponse) read(result []byte) bool {
	in := fields{Reader: value.NewReader(result)}
	if len(result) == 1 {
		in.next(value.Nil)
		r.Status, r.IsRepeated = 200, true
		return !in.isWrong
	}
	in.next(value.Array)
	r.Status = int(min(max(in.next(value.Number).Number, 0), 600))
	for n := in.next(value.Array).Len; n > 0 && !in.isWrong; n -= 2 {
		r.Headers = append(r.Headers, [2]string{in.text(), in.text()})
	}
	r.Body = in.next(value.String).Bytes
	return !in.isWrong && !in.More() && r.Status >= 200 && r.Status < 600
}

// fail makes the response for a failure. Only messages that the script has written for its clients
// are passed on.
func (r *RouteResponse) fail(f *core.Failure) {
	body := struct {
		Code    string `json:"code"`
		Message string `json:"message,omitempty"`
	}{f.Code, f.Message}
	switch f.Code {
	case "bad_arguments":
		r.Status = 400
	case core.CodeForbidden:
		r.Status = 403
	case "not_found":
		r.Status = 404
	case "error", "limit":
		r.Status, body.Message = 500, ""
	case "outbox_full", "machine-full", "no_script":
		r.Status, body.Message = 503, ""
	default:
		r.Status = 422
	}
	r.Body, _ = json.Marshal(body) // strings never fail
	r.addDefault(contentType, "application/json")
}

func (r *RouteResponse) addDefault(name, text string) {
	if !slices.ContainsFunc(r.Headers, func(h [2]string) bool { return h[0] == name }) {
		r.Headers = append(r.Headers, [2]string{name, text})
	}
}
