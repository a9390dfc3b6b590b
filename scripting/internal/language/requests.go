package language

import (
	"fmt"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// requestSteps is what a request costs more than a call, excluding its bytes.
const requestSteps = 100

// request is service:request(options, command, ...). It returns the id of the call.
func (s *interpreter) request(f *lua.Frame, args []lua.Value) []lua.Value {
	c := s.newCall(f, "request", args)
	f.Charge(requestSteps, 512)
	t := s.fields(f, "request", lua.Arg(args, 1))
	s.setDeadline(f, "request", &c, t.Field("within"))
	r, headers := &c.Request, s.headersOf(f, t.Field("headers"))
	r.Path, r.Query = s.pathOf(f, t.Field("path")), s.queryOf(f, t.Field("query"))
	// An option and not an empty segment, which could come from an argument.
	if slash := t.Field("trailing_slash"); !slash.IsNil() && slash.Kind() != lua.KindBool {
		f.Raisef("request: trailing_slash must be true or false, not %s", shownValue(slash))
	} else if slash.Truth() {
		r.Path += "/"
	}
	body, kind := s.contentOf(f, t)
	if _, ok := headers["content-type"]; !ok && kind != "" {
		headers["content-type"] = kind
	}
	c.Body, r.Headers = body, script.JoinHeaders(headers)
	switch method := t.Field("method"); {
	case method.IsNil() && kind == "":
		r.Method = "GET"
	case method.IsNil():
		r.Method = "POST"
	case !method.IsString() || !script.IsMethod(method.Text()):
		f.Raisef("request: method must be GET, HEAD, POST, PUT, PATCH or DELETE, not %s",
			shownValue(method))
	case kind != "" && (method.Text() == "GET" || method.Text() == "HEAD"):
		f.Raisef("request: %s has no body; use query", method.Text())
	default:
		r.Method = method.Text()
	}
	return s.queueCall(f, "request", &c, args)
}

// refuseRequest fails the command for a part of a request that may come from its arguments.
func (s *interpreter) refuseRequest(f *lua.Frame, format string, args ...any) {
	f.Charge(40, 512)
	blamer{s}.refuseInput(f, "request", fmt.Sprintf(format, args...), false)
}

// partOf encodes the table of an option, and returns its first token and a reader of the others.
// They are valid until the next encoding.
func (s *interpreter) partOf(f *lua.Frame, option string, v lua.Value) (value.Token, value.Reader) {
	if v.IsNil() {
		return value.Token{Kind: value.Array}, value.Reader{}
	}
	if v.Kind() != lua.KindTable {
		f.Raisef("request: %s must be a table, not a %s", option, v.TypeName())
	}
	s.skipsNulls = true
	defer func() { s.skipsNulls = false }() // after a limit too
	encoded, err := s.encodeFor(f, false, s.Buf[:0], v)
	if err != nil {
		s.raise(f, "request: "+option+": ", err)
	}
	s.Buf = encoded
	f.Charge(len(encoded), 8*len(encoded))
	r := value.NewReader(encoded)
	head, _ := r.Next() // encodeFor has written it
	return head, r
}

// textOf returns a string, or the digits of an integer.
func textOf(t value.Token) (text string, ok bool) {
	if n, isWhole := value.Integer(t.Number); t.Kind == value.Number && isWhole {
		return strconv.FormatInt(n, 10), true
	}
	return string(t.Bytes), t.Kind == value.String
}

// pathOf returns the escaped path of a list of segments.
func (s *interpreter) pathOf(f *lua.Frame, v lua.Value) string {
	head, r := s.partOf(f, "path", v)
	if head.Kind != value.Array || head.Len > script.MaxSegments {
		f.Raisef("request: path must be a list of at most %d segments", script.MaxSegments)
	}
	var path []byte
	for i := range head.Len {
		t, _ := r.Next()
		segment, ok := textOf(t)
		f.Charge(10, 0)
		if !ok {
			s.refuseRequest(f, "segment %d of path is not a string or an integer", i+1)
		}
		if err := script.CheckSegment(segment); err != nil {
			s.refuseRequest(f, "segment %d of path %s", i+1, err)
		}
		if i > 0 {
			path = append(path, '/')
		}
		path = script.AppendSegment(path, segment)
	}
	return script.Text(path)
}

// headersOf returns the headers that a script sets.
func (s *interpreter) headersOf(f *lua.Frame, v lua.Value) map[string]string {
	head, r := s.partOf(f, "headers", v)
	if head.Kind != value.Map && head.Len > 0 || head.Len > script.MaxHeaders {
		f.Raisef("request: headers must be a table of at most %d names and their values",
			script.MaxHeaders)
	}
	headers := map[string]string{}
	for range head.Len {
		f.Charge(40, 256)
		name, _ := r.Next()
		t, _ := r.Next()
		text, ok := textOf(t)
		if err := script.CheckHeader(string(name.Bytes), text); err != nil {
			s.refuseRequest(f, "headers: %s", err)
		}
		headers[string(name.Bytes)] = text
		if !ok {
			s.refuseRequest(f, "headers: the value of %s is not a string or an integer", name.Bytes)
		}
	}
	return headers
}

// queryOf returns the encoded query of a table, or checks a string.
func (s *interpreter) queryOf(f *lua.Frame, v lua.Value) string {
	if v.IsNil() {
		return ""
	}
	if !v.IsString() {
		return s.formOf(f, "query", v)
	}
	f.Charge(len(v.Text())/2, 0)
	if !script.IsQuery(v.Text()) {
		s.refuseRequest(f, "query has a character that must be escaped; pass a table")
	}
	return v.Text()
}

// formOf encodes a table as encoding.form does, at its price.
func (s *interpreter) formOf(f *lua.Frame, option string, v lua.Value) string {
	c := libraryCall{s: s, function: libraries.Form(), name: "request: " + option, isInner: true}
	return c.call(f, []lua.Value{v})[0].Text()
}

// contentOf returns the body of a request and its default content type, which is empty if the
// request has no body.
func (s *interpreter) contentOf(f *lua.Frame, t *lua.Table) (body, kind string) {
	switch json, form, raw := t.Field("json"), t.Field("form"), t.Field("body"); {
	case !json.IsNil() && !form.IsNil(), !raw.IsNil() && (!json.IsNil() || !form.IsNil()):
		f.Raisef("request: give only one of json, form and body")
	case !json.IsNil():
		return s.bodyOf(f, "request", json), "application/json"
	case !form.IsNil():
		return s.formOf(f, "form", form), "application/x-www-form-urlencoded"
	case raw.IsString():
		return raw.Text(), "application/octet-stream"
	case !raw.IsNil():
		f.Raisef("request: body must be a string, not a %s; json and form take tables", raw.TypeName())
	}
	return "", ""
}
