package behaviour_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const routedScript = `local n, routes = state.value("n", 0), {}
local function count() n:set(n:get() + 1) return n:get() end
-- Shows the request.
local function echo(r) return { body = r } end
routes["GET /echo/{a}/{rest...}"] = { headers = { "X-Tag" }, run = echo }
routes["GET /n"] = function() return { body = tostring(n:get()) } end
routes["GET /write"] = function() n:set(1) end
routes["POST /who"] = function() return { body = tostring(ctx.user()) } end
routes["POST /count"] = function(r) return { body = { n = count() } } end
routes["POST /fail/{code}"] = function(r) count() fail(r.params.code, "why") end
routes["POST /return"] = function(r) count()
  return compile("return " .. r.body, { string = string })()
end
routes["POST /hook/{x}"] = { webhook = "pay", run = function(r)
  count()
  if r.body == "fail" then fail("later") end
end }
return { name = "routed", version = 1, routes = routes,
  allow = function(_, c) return c == "count" end,
  commands = { count = function(body) return { n = count() } end } }`

// routed is a machine with a log, which gets requests as from a node.
type routed struct {
	testing.TB
	*scripting.Machine
	index core.Index
	ms    int64
}

func newRouted(t testing.TB, text string) *routed { return newRoutedIn(t, text, 8) }

func newRoutedIn(t testing.TB, text string, language uint32) *routed {
	m, err := scripting.New(scripting.Source{Name: "r.lua", Text: []byte(text)},
		scripting.Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	return &routed{TB: t, Machine: m, ms: 1e12}
}

func outcomeOfRoute(r core.Result) ([]byte, error) {
	if r.Failure != nil {
		return nil, r.Failure
	}
	return r.Value, nil
}

func (m *routed) submit(data []byte) core.Result {
	m.index++
	e := core.Entry{Position: core.Position{Term: 1, Index: m.index}, Time: m.ms * 1e6, Data: data}
	results, err := m.ApplyAs(nil, []core.Entry{e}, []string{"ann"})
	if err != nil {
		m.Fatal(err)
	}
	return results[0]
}

func (m *routed) encode(line, body, id string) (data []byte, isQuery bool) {
	table, err := reserved.DecodeRoutes(outcomeOfRoute(m.Query(reserved.EncodeRoutes())))
	if err != nil {
		m.Fatal(err)
	}
	method, path, _ := strings.Cut(line, " ")
	match, _, ok := table.Match(method, path)
	if !ok {
		m.Fatalf("no route for %s", line)
	}
	return match.Encode(reserved.RouteRequest{Query: "q=1", Body: []byte(body), Delivery: id,
		Header: strings.ToUpper}), match.IsQuery()
}

func (m *routed) request(line, body, id string) reserved.RouteResponse {
	data, isQuery := m.encode(line, body, id)
	var result core.Result
	if isQuery {
		v, _ := m.View()
		defer v.Release()
		if result = v.Query(data); !bytes.Equal(result.Value, m.Query(data).Value) {
			m.Errorf("%s: a view and the machine answer differently", line)
		}
	} else {
		result = m.submit(data)
	}
	r, err := reserved.DecodeResponse(outcomeOfRoute(result))
	if err != nil {
		m.Fatal(err)
	}
	return r
}

func (m *routed) expect(line, body, id, want string) {
	m.Helper()
	r := m.request(line, body, id)
	if got := fmt.Sprintf("%d %s", r.Status, r.Body); got != want {
		m.Errorf("%s %.60s: got %.200s, want %s", line, body, got, want)
	}
}

func (m *routed) push(text string, version int) {
	m.Helper()
	running, _ := m.Running()
	text = strings.Replace(text, "version = 1", fmt.Sprint("version = ", version), 1)
	data, _ := scripting.EncodePushIn(scripting.Source{Name: "r.lua", Text: []byte(text)},
		running.Hash, 8)
	if f := m.submit(data).Failure; f != nil {
		m.Fatal(f)
	}
}

func (m *routed) deliveries() int {
	for _, c := range m.Collections() {
		if c.Name == "@deliveries" {
			return c.Items / 2
		}
	}
	return 0
}

func TestRouteGetsItsRequestWithoutUserOrAllow(t *testing.T) {
	m := newRouted(t, routedScript)
	m.expect("HEAD /echo/a%2Fb/c/d%20", "hi", "", `200 {"body":"hi","headers":{"content-type":`+
		`"CONTENT-TYPE","x-tag":"X-TAG"},"method":"HEAD","params":{"a":"a/b","rest":"c/d "},`+
		`"path":"/echo/a%2Fb/c/d%20","query":"q=1"}`)
	m.expect("POST /who", "", "", "200 nil")
	m.expect("GET /write", "", "", `500 {"code":"error"}`)
	if got := m.Describe().Routes[0]; got.Doc != "Shows the request." || got.Headers[0] != "x-tag" {
		t.Errorf("described as %+v", got)
	}
}

func TestResponseHasDefaults(t *testing.T) {
	const safe = "[cache-control no-store] [x-content-type-options nosniff]]"
	for body, want := range map[string]string{
		`nil`:          "204 [" + safe,
		`{}`:           "200 [" + safe,
		`{body = "a"}`: "200 [[content-type text/plain; charset=utf-8] " + safe,
		`{body = {1}}`: "200 [[content-type application/json] " + safe,

		`{status = 303, headers = {A = {"b", 1}}}`:        "303 [[a b] [a 1] " + safe,
		`{headers = {["Content-Type"] = "a"}, body = ""}`: "200 [[content-type a] " + safe,

		`{headers = {["cache-control"] = "a"}}`: "200 [[cache-control a] " +
			"[x-content-type-options nosniff]]",
	} {
		r := newRouted(t, routedScript).request("POST /return", body, "")
		if got := fmt.Sprint(r.Status, " ", r.Headers); got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

func TestFailureOrInvalidResponseUndoesTheCommand(t *testing.T) {
	m := newRouted(t, routedScript)
	for _, body := range []string{
		`"text"`, `{ok = true}`, `{status = 199}`, `{status = 600}`, `{status = 200.5}`, `{body = 1}`,
		`{status = 204, body = "a"}`, `{body = string.rep("a", 2^20 + 1)}`, `{body = {string.rep}}`,
		`{headers = 1}`, `{headers = {a = "b\r\nc: d"}}`, `{headers = {["a b"] = "c"}}`,
		`{headers = {a = {b = "c"}}}`, `{headers = {["Content-Length"] = 1}}`,
		`{headers = {a = string.rep("a", 2^14)}}`,
	} {
		data, _ := m.encode("POST /return", body, "")
		if f := m.submit(data).Failure; f == nil || !strings.HasPrefix(f.Message, "the response of") {
			t.Errorf("%s: got %v, want an invalid response", body, f)
		}
	}
	for code, status := range map[string]int{
		"bad_arguments": 400, "forbidden": 403, "not_found": 404, "sold_out": 422,
	} {
		m.expect("POST /fail/"+code, "", "", fmt.Sprintf(`%d {"code":%q,"message":"why"}`, status, code))
	}
	m.expect("POST /fail/outbox_full", "", "", `503 {"code":"outbox_full"}`)
	m.expect("GET /n", "", "", "200 0")
}

func TestDeliveryIsKeptForSevenDays(t *testing.T) {
	m := newRouted(t, routedScript)
	empty, _ := m.Size()
	m.expect("POST /hook/a", "fail", "e", `422 {"code":"later"}`)
	m.expect("POST /hook/a", "", "e", "204 ")
	if size, _ := m.Size(); size <= empty {
		t.Errorf("the size is %d, as without the delivery", size)
	}
	m.push(`return { name = "routed", version = 1, commands = { a = function() end } }`, 2)
	var snapshot bytes.Buffer
	s, _ := m.Snapshot()
	if _, err := s.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	m.Machine = newRouted(t, routedScript).Machine
	if err := m.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	m.push("local s = service('s')\n"+strings.Replace(routedScript, "{x}", "{renamed}", 1), 3)
	m.ms += 7*24*3600*1000 - 1
	m.expect("POST /hook/a", "", "e", "200 ")
	m.ms++
	m.expect("POST /hook/a", "", "e", "204 ")
	m.expect("POST /hook/a", "", "e", "200 ")
	m.expect("GET /n", "", "", "200 2")
}

func TestEachDeliveryDeletesFourExpiredOnes(t *testing.T) {
	m := newRouted(t, routedScript)
	for i := range 10 {
		m.expect("POST /hook/a", "", fmt.Sprint("old", i), "204 ")
	}
	m.ms += 7 * 24 * 3600 * 1000
	for i, want := range []int{7, 4, 3, 4} {
		m.expect("POST /hook/a", "", fmt.Sprint(i), "204 ")
		if m.deliveries() != want {
			t.Errorf("after delivery %d: %d are stored, want %d", i, m.deliveries(), want)
		}
	}
}

func TestRouteOfAnotherTableIsRefused(t *testing.T) {
	for _, change := range [][2]string{
		{"/hook/{x}", "/other"}, {`"pay"`, `"other"`}, {`webhook = "pay",`, ""},
		{`"pay",`, `"pay", headers = { "a" },`}, {"POST /who", "POST /hook/a"}, {"", ""},
	} {
		m := newRouted(t, routedScript)
		data, _ := m.encode("POST /hook/a", "", "e")
		m.push(strings.Replace(routedScript, change[0], change[1], 1), 2)
		if f := m.Admit(data); (f != nil && f.Code == reserved.RoutesChanged) != (change[0] != "") {
			t.Errorf("after the change %q: Admit returns %v", change, f)
		}
		_, err := reserved.DecodeResponse(outcomeOfRoute(m.submit(data)))
		if errors.Is(err, reserved.ErrRoutesChanged) != (change[0] != "") {
			t.Errorf("after the change %q: got %v", change, err)
		}
	}
}

func TestRouteRunsOnlyAsAWholeCallOfItsKind(t *testing.T) {
	m := newRouted(t, routedScript)
	command, _ := m.encode("POST /count", "", "")
	query, _ := m.encode("GET /n", "", "")
	call := func(name string, args ...any) []byte {
		data := value.AppendString(value.AppendArray(nil, 1+len(args)), name)
		for _, arg := range args {
			data, _ = value.FromAny(data, arg)
		}
		return data
	}
	withoutID, _ := m.encode("POST /hook/a", "", "")
	for i, r := range []core.Result{
		m.submit(query), m.Query(command), m.submit(withoutID), m.submit(call("POST /count")),
		m.submit(call(reserved.Wait, command)), m.Query(call(reserved.Follow, query, "")),
		m.Query(call("GET /n")), m.submit(call(reserved.Route)),
	} {
		if r.Failure == nil {
			t.Errorf("call %d has succeeded", i)
		}
	}
	b := batch.Batch{Items: []batch.Item{{Kind: batch.Command, Data: command}}}
	if r := m.submit(b.Append(nil)); !bytes.Contains(r.Value, []byte("has no '@route'")) {
		t.Errorf("in a batch: got %q, %v", r.Value, r.Failure)
	}
	m.expect("GET /n", "", "", "200 0")
}

func TestBadRoutesRefuseTheScript(t *testing.T) {
	for routes, want := range map[string]string{
		`1`:                                      "routes is a number",
		`{}`:                                     "has no commands",
		`{f}`:                                    "the key must be a pattern",
		`{["/a"] = f}`:                           "a pattern is GET",
		`{["GET /a"] = 1}`:                       "want a function",
		`{["GET /:a"] = f}`:                      "must be {name}",
		`{["GET /a//b"] = f}`:                    "must not have //",
		`{["GET /{a...}/b"] = f}`:                "the last segment",
		`{["GET /{a}/{a}"] = f}`:                 "two parameters",
		`{["GET /{a}"] = f, ["GET /{b}"] = f}`:   "match the same requests",
		`{["GET /"] = {run = f, webhook = "a"}}`: "cannot receive a webhook",
		`{["PUT /"] = {run = f, hook = "a"}}`:    "has a field 'hook'",
		`{["PUT /"] = {run = f, headers = {a = "b"}}}`:         "a list of names",
		`{["PUT /"] = {headers = {"Authorization"}, run = f}}`: "never passed",

		`(function(t) for i = 0, 256 do t["GET /" .. i] = f end return t end)({})`: "at most 256",
	} {
		text := "local function f() end return { name = 'a', version = 1, routes = " + routes + " }"
		_, err := scripting.New(scripting.Source{Name: "r.lua", Text: []byte(text)},
			scripting.Config{Language: 8})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", routes, err, want)
		}
	}
}

func TestLanguage7HasNoRoutes(t *testing.T) {
	seven := scripting.Config{Language: 7}
	_, err := scripting.New(scripting.Source{Name: "r.lua", Text: []byte(routedScript)}, seven)
	if err == nil || !strings.Contains(err.Error(), "has a field 'routes'") {
		t.Errorf("got %v, want an unknown field", err)
	}
	const own = `routes = { a = function() end } return { name = "a", version = 1, commands = routes }`
	m := newRouted(t, own)
	data, _ := newRouted(t, routedScript).encode("POST /count", "", "")
	if m.Machine, err = scripting.New(scripting.Source{Text: []byte(own)}, seven); err != nil {
		t.Fatal(err)
	}
	if f := m.submit(data).Failure; !reserved.LacksCommand(f, reserved.Route) {
		t.Errorf("got %v, want an unknown command", f)
	}
}

// BenchmarkRoute compares a route with a command that does the same, each from the arguments to the
// JSON of the response.
func BenchmarkRoute(b *testing.B) {
	text := strings.Replace(routedScript, "allow =", "--", 1)
	b.Run("command", func(b *testing.B) {
		m := newRouted(b, text)
		for b.Loop() {
			data, _ := scripting.EncodeCall("count", "hello")
			if _, err := jsonvalue.Append(nil, m.submit(data).Value); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("route", func(b *testing.B) {
		m := newRouted(b, text)
		table, _ := reserved.DecodeRoutes(outcomeOfRoute(m.Query(reserved.EncodeRoutes())))
		request := reserved.RouteRequest{Body: []byte("hello")}
		for b.Loop() {
			match, _, _ := table.Match("POST", "/count")
			r, err := reserved.DecodeResponse(outcomeOfRoute(m.submit(match.Encode(request))))
			if err != nil || r.Status != 200 {
				b.Fatal(r, err)
			}
		}
	})
}

// FuzzRouteCall shows that the guard's IsRoute recognizes every command that runs a route.
func FuzzRouteCall(f *testing.F) {
	m := newRouted(f, strings.Replace(routedScript, `c == "count"`, "false", 1))
	for _, line := range []string{"POST /count", "POST /hook/a", "POST /return"} {
		data, _ := m.encode(line, "{}", map[bool]string{true: "e"}[line == "POST /hook/a"])
		f.Add(data)
		f.Add(append([]byte("\xdd\x00\x00\x00\x06\xc6\x00\x00\x00\x06"), data[2:]...))
	}
	count, _ := m.encode("GET /n", "", "")
	f.Fuzz(func(t *testing.T, data []byte) {
		m.TB = t
		if scripting.Needs(data) != 0 { // it may replace the script
			return
		}
		before := bytes.Clone(m.Query(count).Value)
		m.submit(data)
		if !bytes.Equal(m.Query(count).Value, before) && !reserved.IsRoute(data) {
			t.Errorf("%q has run a route", data)
		}
	})
}

func TestRoutesAreCountedByPattern(t *testing.T) {
	m := newRouted(t, routedScript)
	recorder := m.Recorder()
	m.request("POST /fail/one", "", "")
	m.request("POST /fail/two", "", "")
	m.request("POST /return", "1", "")
	data, _ := m.encode("GET /echo/secret/", "", "")
	m.Query(data)
	got := ""
	for _, f := range recorder.Functions() {
		got += fmt.Sprintln(f.Name, f.Kind, f.Calls, f.Crashes, f.Codes)
	}
	const want = "GET /echo/{a}/{rest...} query 1 0 map[]\n" +
		"POST /fail/{code} command 2 0 map[one:1 two:1]\nPOST /return command 1 1 map[]\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestPlanAndCheckNameRoutes(t *testing.T) {
	next := strings.NewReplacer("version = 1", "version = 2", `"pay"`, `"new"`).Replace(routedScript)
	src := scripting.Source{Name: "r.lua", Text: []byte(next)}
	data, _ := scripting.EncodePlan(src, 8)
	report, _ := scripting.DecodeValue(newRouted(t, routedScript).submit(data).Value)
	for _, want := range []string{
		"routes_added:[POST /hook/{x} (webhook new)]", "routes_removed:[POST /hook/{x} (webhook pay)]",
		"the route GET /write is a query, and must not write; use POST",
	} {
		got := fmt.Sprintf("%v %+v", report, scripting.CheckIn(src, 8))
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestGrowthOfEachRouteIsWatched(t *testing.T) {
	m := newRouted(t, `local notes = state.map("notes")
return { name = "inbox", version = 1, commands = { idle = function() end }, routes = {
  ["POST /notes/{id}"] = function(r) notes:set(r.params.id, r.body) end,
  ["POST /hook"] = { webhook = "pay", run = function(r) notes:set(ctx.index(), r.body) end },
  ["DELETE /notes/{id}"] = function(r) notes:delete(r.params.id) end } }`)
	m.WatchGrowth(true)
	note := strings.Repeat("x", 8<<10)
	for _, c := range []struct {
		line, id string
		want     int
	}{{"POST /notes/a", "", 1}, {"POST /hook", "evt_1", 1}, {"DELETE /notes/a", "", -1}} {
		data, _ := m.encode(c.line, note, c.id)
		if got := m.ExpectedGrowth(data); got != -1 {
			t.Errorf("%s before its first call: got %d, want -1", c.line, got)
		}
		if f := m.submit(data).Failure; f != nil {
			t.Fatal(f)
		}
		if got := m.ExpectedGrowth(data); got != c.want {
			t.Errorf("%s: got %d, want %d", c.line, got, c.want)
		}
	}
}

func TestIDOfADeliveryPreventsNoDeletion(t *testing.T) {
	for _, limit := range []string{"none", "bound", "size"} {
		m := newRouted(t, `local rows = state.map("rows")
return { name = "rows", version = 1, commands = { idle = function() end }, routes = {
  ["POST /put"] = { webhook = "pay", run = function(r) rows:set(r.body, 1) end },
  ["POST /del"] = { webhook = "pay", run = function(r) rows:delete(r.body) end } } }`)
		m.SetLevel(core.LevelBounds)
		for i := range 100 {
			m.request("POST /put", fmt.Sprint(i), fmt.Sprint("put", i))
		}
		m.WatchGrowth(true)
		if limit == "bound" {
			m.SetBound(0, &core.Failure{Code: core.CodeDiskFull})
		} else if limit == "size" {
			m.SetMaxSize("rows", 1000)
		}
		for i := range 100 {
			data, _ := m.encode("POST /del", fmt.Sprint(i), fmt.Sprint("del", i))
			if e, f := m.ExpectedGrowth(data), m.submit(data).Failure; e != -1 || f != nil {
				t.Fatalf("%s, delivery %d: got the growth %d and %v", limit, i, e, f)
			}
		}
		data, _ := m.encode("POST /put", "new", "new")
		if f := m.submit(data).Failure; (f == nil) != (limit == "none") {
			t.Errorf("%s: got %v for a new row", limit, f)
		}
	}
}

func TestDeclaredTypeDecidesInTheBodyOfARoute(t *testing.T) {
	m := newRoutedIn(t, `return { name = "r", version = 1, routes = {
		---@return { body: { prefs: table<string, string>, tags: string[] } }
		["GET /a"] = function() return { body = { prefs = {}, tags = {} } } end,
		["PATCH /a"] = json.with_nulls(function(r) return { body = json.decode(r.body) } end),
	} }`, 10)
	for _, c := range [][3]string{
		{"GET /a", "", `{"prefs":{},"tags":[]}`}, {"PATCH /a", `{"a":null}`, `{"a":null}`},
	} {
		if got := m.request(c[0], c[1], "").Body; string(got) != c[2] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[2])
		}
	}
}
