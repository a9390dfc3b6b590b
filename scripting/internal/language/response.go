package language

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of a response, in bytes.
const (
	maxResponseBody    = 1 << 20
	maxResponseHeaders = 16 << 10 // of names and values, and 4 for each line
)

// headerSteps is the price of a header, besides its bytes.
const headerSteps = 10

// nodeHeaders has the headers that describe the connection, which only the node sets.
var nodeHeaders = []string{
	"connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade",
}

// ResponseFields has the fields that readResponse accepts.
var ResponseFields = [...]string{"status", "headers", "body"}

// response is what the function of a route has returned. Its buffers are used again.
type response struct {
	status  int
	headers [][2]string
	size    int // of headers
	body    []byte
	json    []byte
}

// respond encodes what the function of a route has returned; see reserved.Route.
func (s *interpreter) respond(pattern string, v lua.Value) core.Result {
	r := &s.response
	defer r.release()
	if err := s.readResponse(r, v); err != nil {
		return script.FailedBy(script.Error, fmt.Errorf("the response of %s: %w", pattern, err))
	}
	if s.lost != nil {
		s.addLoss(script.Loss{Place: pattern, Into: "result"})
	}
	b := value.AppendNumber(value.AppendArray(s.Buf[:0], 3), float64(r.status))
	b = value.AppendArray(b, 2*len(r.headers))
	for _, h := range r.headers {
		b = value.AppendString(value.AppendString(b, h[0]), h[1])
	}
	return s.Result(value.AppendString(b, r.body))
}

func (r *response) release() {
	clear(r.headers)
	if cap(r.json) > script.MaxKeptBuffer {
		r.json = nil
	}
	*r = response{headers: r.headers[:0], json: r.json}
}

func (s *interpreter) readResponse(r *response, v lua.Value) error {
	t := v.Table()
	r.status = 204
	if v.IsNil() {
		return nil
	}
	if t == nil {
		return fmt.Errorf("got %s, want nil or a table like {status = 200, body = ...}", kindOf(v))
	}
	if err := s.spend(t.Places()/8, 0); err != nil {
		return err
	}
	var body lua.Value
	r.status = 200
	for k, v := range t.All {
		switch shownValue(k) {
		case "status":
			if n := v.Float(); !v.IsNumber() || !(n >= 200 && n <= 599) || n != float64(int(n)) {
				return fmt.Errorf("status must be an integer from 200 to 599, got %s", shownValue(v))
			}
			r.status = int(v.Float())
		case "headers":
			if err := s.readHeaders(r, v); err != nil {
				return err
			}
		case "body":
			body = v
		default:
			return fmt.Errorf("it has a field '%s'; there are %s and %s", shownValue(k),
				strings.Join(ResponseFields[:2], ", "), ResponseFields[2])
		}
	}
	return s.readBody(r, body)
}

// readHeaders reads a table from names to strings, or to lists of them.
func (s *interpreter) readHeaders(r *response, v lua.Value) error {
	t := v.Table()
	if t == nil {
		return fmt.Errorf(`headers is %s, want a table like {location = "/"}`, kindOf(v))
	}
	if err := s.spend(t.Places()/8, 0); err != nil {
		return err
	}
	for k, v := range t.All {
		if !k.IsString() || !reserved.IsHeaderName(k.Text()) {
			return fmt.Errorf("%q is not the name of a header", shownValue(k))
		}
		name := strings.ToLower(k.Text())
		if slices.Contains(nodeHeaders, name) {
			return fmt.Errorf("only the node sets the header %s", name)
		}
		if err := s.readHeader(r, name, v); err != nil {
			return err
		}
	}
	return nil
}

func (s *interpreter) readHeader(r *response, name string, v lua.Value) error {
	t := v.Table()
	if t == nil {
		return s.addHeader(r, name, v)
	}
	if err := s.spend(headerSteps+len(name)/4+t.Places()/8, 0); err != nil {
		return err
	}
	for i := range t.Count() {
		if err := s.addHeader(r, name, t.Index(i+1)); err != nil {
			return err
		}
	}
	return nil
}

func (s *interpreter) addHeader(r *response, name string, v lua.Value) error {
	var text string
	switch {
	case v.IsString():
		text = v.Text()
	case v.IsNumber():
		text = lua.FormatNumber(v.Float())
	default:
		return fmt.Errorf("the header %s must be a string, a number or a list of those", name)
	}
	if s.writesAnyText() && len(text) <= maxResponseHeaders {
		text = escapeControls(text)
	}
	size := len(name) + len(text) + len(": \r\n")
	if r.size += size; r.size > maxResponseHeaders {
		return fmt.Errorf("the headers have more than %d bytes", maxResponseHeaders)
	}
	if slices.ContainsFunc(script.Raw(text), isControl) {
		return fmt.Errorf("the header %s has a control character", name)
	}
	r.headers = append(r.headers, [2]string{name, text})
	return s.spend(headerSteps+size/4, size)
}

// isControl reports whether the value of a header cannot have a byte.
func isControl(c byte) bool { return c < ' ' && c != '\t' || c == 0x7f }

// escapeControls writes %XX for each control character, as in a URL.
func escapeControls(text string) string {
	if !slices.ContainsFunc(script.Raw(text), isControl) {
		return text
	}
	const digits = "0123456789ABCDEF"
	escaped := make([]byte, 0, len(text)+8)
	for _, c := range script.Raw(text) {
		if isControl(c) {
			escaped = append(escaped, '%', digits[c>>4], digits[c&15])
		} else {
			escaped = append(escaped, c)
		}
	}
	return script.Text(escaped)
}

// readBody reads the body, and adds its content type unless the headers have one.
func (s *interpreter) readBody(r *response, v lua.Value) (err error) {
	kind := "text/plain; charset=utf-8"
	switch {
	case v.IsNil():
		return nil
	case v.IsString():
		r.body = script.Raw(v.Text())
	case v.Kind() == lua.KindTable:
		if r.json, err = s.appendJSON(r.json[:0], v); err != nil {
			return fmt.Errorf("body: %w", err)
		}
		r.body, kind = r.json, "application/json"
	default:
		return fmt.Errorf("body is %s, want a string or a table", kindOf(v))
	}
	switch {
	case len(r.body) > maxResponseBody:
		return fmt.Errorf("body: %w", script.SizeError(maxResponseBody))
	case len(r.body) > 0 && (r.status == 204 || r.status == 304):
		return errors.New("a response with the status 204 or 304 has no body")
	}
	if !slices.ContainsFunc(r.headers, func(h [2]string) bool { return h[0] == "content-type" }) {
		r.headers = append(r.headers, [2]string{"content-type", kind})
	}
	return s.spend(len(r.body)/32, len(r.body))
}

// appendJSON appends what json.encode returns, at its price in steps.
func (s *interpreter) appendJSON(dst []byte, v lua.Value) ([]byte, error) {
	s.hasEmpty = false
	s.objects, s.largeSize = true, 2*maxResponseBody // a short fraction takes 9 bytes
	canonical, err := s.encode(s.Buf[:0], v, 0)
	s.objects, s.largeSize = false, 0
	if err != nil {
		return dst, err
	}
	s.Buf = canonical
	s.settleEmpty(canonical)
	if err := s.spend(len(canonical)/4, len(canonical)); err != nil {
		return dst, err
	}
	return s.writeJSON(dst, canonical, true)
}
