package luatest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Received is what an outside service receives.
type Received struct {
	Key     string // the idempotency key
	Body    string
	Request scripting.OutsideRequest // zero for service:call
}

// Response is what an outside service returns.
type Response struct {
	Status  int // zero: there is no response
	Body    []byte
	Headers scripting.HeaderLines // none for service:call
}

// requestFields returns what a test sees of a request besides its body; nothing for service:call.
func (s *suite) requestFields(r scripting.OutsideRequest) map[string]lua.Value {
	if r.IsZero() {
		return map[string]lua.Value{}
	}
	headers := map[string]lua.Value{}
	for name, text := range r.Headers.All() {
		headers[name] = lua.String(text)
	}
	return map[string]lua.Value{
		"method": lua.String(r.Method), "path": lua.String(r.Path), "query": lua.String(r.Query),
		"headers": s.record(headers),
	}
}

// pending returns the pending call with an id, or the zero value.
func (r *run) pending(id string) scripting.OutsideCall {
	calls, _, _ := listCalls(r.machine, scripting.CallsQuery{IDs: []string{id}}) // none on an error
	if len(calls) == 0 {
		return scripting.OutsideCall{}
	}
	return calls[0]
}

// headersOf returns the headers of an answer, which may be nil.
func headersOf(v lua.Value, isRequest bool) (scripting.HeaderLines, error) {
	if v.IsNil() {
		return "", nil
	}
	if v.Table() == nil || !isRequest {
		return "", errors.New("want a table, and only for a pending call of service:request")
	}
	headers := map[string]string{}
	for name, text := range v.Table().All {
		if !name.IsString() || !text.IsString() {
			return "", errors.New("the names and values of headers must be strings")
		}
		if err := scripting.CheckHeader(name.Text(), text.Text()); err != nil {
			return "", err
		}
		headers[name.Text()] = text.Text()
	}
	lines := scripting.JoinHeaders(headers)
	if len(lines) > scripting.MaxAnswerHeaders {
		return "", fmt.Errorf("the headers have more than %d bytes", scripting.MaxAnswerHeaders)
	}
	return lines, nil
}

// headersArgument returns the last argument of t.answer with its comma, if there are headers.
func headersArgument(lines scripting.HeaderLines) string {
	var fields []string
	for name, text := range lines.All() {
		fields = append(fields, fmt.Sprintf("[%q] = %s", name, show(value.AppendString(nil, text))))
	}
	if fields == nil {
		return ""
	}
	return ", { " + strings.Join(fields, ", ") + " }"
}
