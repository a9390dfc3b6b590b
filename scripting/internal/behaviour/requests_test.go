package behaviour

import (
	"fmt"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func requester(version int) Source {
	return Source{Name: "api.lua", Text: fmt.Appendf(nil, `local got = state.value("got")
local api = service("api")
return { name = "api", version = %d,
  commands = { send = function(text) return api:request(json.decode(text), "back") end },
  queries = { got = function() return got:get() end },
  internal = { back = function(answer) got:set(answer) end } }`, version)}
}

func TestMachineEncodesRequests(t *testing.T) {
	for options, want := range map[string]string{
		`{}`:                               `GET  "" `,
		`{"path":["a b",7,"x?y#z:%"]}`:     `GET a%20b/7/x%3Fy%23z%3A%25 "" `,
		`{"query":{"b":"x y","a":[1]}}`:    `GET ?a[0]=1&b=x+y "" `,
		`{"query":"i=1&i=2","path":["p"]}`: `GET p?i=1&i=2 "" `,
		`{"json":false}`:                   `POST  "content-type: application/json\n" false`,
		`{"method":"PUT","form":{"a":"&"}}`: `PUT  ` +
			`"content-type: application/x-www-form-urlencoded\n" a=%26`,

		`{"path":["a",7],"trailing_slash":true}`:  `GET a/7/ "" `,
		`{"path":["a",7],"trailing_slash":false}`: `GET a/7 "" `,

		`{"body":"x","headers":{"content-type":"t/p","a":1,"a-b":""}}`: `POST  ` +
			`"a: 1\na-b: \ncontent-type: t/p\n" x`,
	} {
		l := installedIn(t, requester(1), NewestLanguage)
		l.want(encode(t, "send", options), `"api:2-1"`)
		l.restart()
		c := l.calls(false)[0]
		if got := fmt.Sprintf("%v %q %s", c.Request, c.Request.Headers, c.Body); got != want {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
	}
}

func TestMalformedRequestsAreRefused(t *testing.T) {
	l := installedIn(t, requester(1), NewestLanguage)
	for _, segment := range []string{`""`, `"."`, `".."`, `"..;x"`, `"a/b"`, `"a\\b"`, `"\n"`,
		`"%2e%2e"`, `true`, `1.5`, `["a"]`} {
		l.wantNoTrace(encode(t, "send", `{"path":["a",`+segment+`]}`),
			"bad_arguments: request: segment 2 of path")
	}
	for options, want := range map[string]string{
		`{"path":"a/b"}`: "path must be a table",
		`{"path":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1]}`: "path must be a list of at most 16",

		`{"method":"get"}`:          "method must be GET",
		`{"method":"GET","json":1}`: "GET has no body",
		`{"trailing_slash":"no"}`:   "trailing_slash must be true or false",
		`{"json":1,"body":"x"}`:     "give only one",
	} {
		l.wantNoTrace(encode(t, "send", options), "error: api.lua:4: request: "+want)
	}
	for _, options := range []string{`{"headers":{"A":"1"}}`, `{"headers":{"a":"1\r\nb: 2"}}`,
		`{"headers":{"a":{}}}`, `{"query":"a#b"}`, `{"query":"a=%2"}`} {
		l.wantNoTrace(encode(t, "send", options), "bad_arguments: request: ")
	}
	l.wantNoTrace(encode(t, "send", fmt.Sprintf(`{"path":["%070000d"]}`, 1)),
		"error: api.lua:4: request: body and arguments have")
}

func TestKeyCoversEveryPartOfARequest(t *testing.T) {
	seen := map[string]OutsideRequest{}
	for _, r := range []OutsideRequest{
		{}, {Method: "GET"}, {Method: "PUT"}, {Method: "GET", Path: "a"}, {Method: "GET", Query: "a"},
		{Method: "GET", Headers: "a: 1\n"},
	} {
		key := (&OutsideCall{Body: "1", Request: r}).Key()
		if other, ok := seen[key]; ok {
			t.Errorf("%#v and %#v have one key", r, other)
		}
		seen[key] = r
	}
}

func TestForbiddenRequestIsHeldUntilItIsRetried(t *testing.T) {
	l := installedIn(t, requester(1), NewestLanguage)
	l.want(encode(t, "send", `{"path":["a"]}`), `"api:2-1"`)
	key := l.calls(false)[0].Key()
	l.want(EncodeForbidCall("api:2-1", "why"), "null")
	l.restart()
	if o, _ := l.Outbox(); o.Loads[0].Forbidden != 1 || l.calls(true)[0].Held != "forbidden: why" {
		t.Errorf("got %+v and %+v, want one forbidden request", o.Loads, l.calls(true))
	}
	l.want(EncodeRetryCall("api:2-1"), `"api:4-1"`)
	if c := l.calls(false)[0]; c.Key() != key || c.Request.Path != "a" {
		t.Errorf("got %+v, want the same request and key", c)
	}
	l.wantNoTrace(EncodeAnswerWith("api:4-1", 200, nil, "b: 1\na: 2\n"), "bad_arguments")
	l.want(EncodeAnswerWith("api:4-1", 200, []byte("ok"), "a: 1: 2\n"), "true")
	l.wantAnswer(`{"body":"ok","headers":{"a":"1: 2"},"status":200}`, "got")
	l.wantLoad(0, 0)
}

func TestRequestsOutliveARollbackTo7(t *testing.T) {
	l := installedIn(t, requester(1), 7)
	l.wantNoTrace(encode(t, "send", `{}`), "error: api.lua:4:")
	l.do(l.pushNewest(requester(2)))
	l.do(encode(t, "send", `{"path":["a"]}`))
	if got := l.do(rollbackOf(t, l.Machine)); writerOf(l).Rules.Additions8 {
		t.Fatalf("the rollback did not return to 7: %s", got)
	}
	l.wantNoTrace(encode(t, "send", `{}`), "error: api.lua:4:")
	l.restart()
	c := l.calls(false)[0]
	if c.Request.String() != "GET a" {
		t.Errorf("got %+v, want the request", c)
	}
	l.want(EncodeAnswerWith(c.ID, 200, make([]byte, MaxAnswer+1), "a: 1\n"), "true")
	l.wantAnswer(`{"headers":{"a":"1"},"status":200}`, "got")
}

// Release 0.3 takes the fifth field of a row for the time at which the call was queued, and holds a
// call that is older than a day. It reads only the short form of an array, with up to 15 fields.
func TestRelease03FindsARequestTooOldToSend(t *testing.T) {
	l := installedIn(t, requester(1), NewestLanguage)
	l.do(encode(t, "send", `{}`))
	page, _ := value.ToAny(l.Query(EncodeCallsQuery(CallsQuery{Limit: 1})).Value)
	row, _ := value.ToAny(script.Raw(fmt.Sprintf("%s", page.([]any)[2])))
	if c := l.calls(false)[0]; len(row.([]any)) > 15 || fmt.Sprint(row.([]any)[4]) != "0" ||
		c.Queued == 0 {
		t.Errorf("got the row %v of %+v, want the time only in its last field", row, c)
	}
}

func TestTrailingSlashNeedsVersion9(t *testing.T) {
	l := installedIn(t, requester(1), 9)
	l.want(encode(t, "send", `{"path":["a"],"trailing_slash":true}`), `"`)
	installedIn(t, requester(1), 8).wantNoTrace(encode(t, "send", `{"trailing_slash":true}`),
		"error: api.lua:4: request has no option 'trailing_slash'; there is method, path, query, "+
			"headers, json, form, body")
}
