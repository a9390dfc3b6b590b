package httpapi_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

const shopScript = `local orders = state.map("orders")
return { name = "shop", version = 2,
  commands = {
    order = function(id, item, count)
      if count == 0 then fail("empty", "an order of nothing") end
      orders:set(id, { item = item, count = count })
      emit("ordered", id)
      return count
    end,
  },
  queries = {
    find = function(id) return orders:get(id) end, echo = function(...) return {...} end,
  },
}`

var shop = scripting.Source{Name: "shop.lua", Text: []byte(shopScript)}

// machine serves a script and returns the URL.
func machine(t *testing.T, source scripting.Source) string {
	t.Helper()
	return serve(t, httpapi.Config{}, apitest.NewNode(withSessions(t, source)))
}

// withSessions returns the machine of a script as a node wraps it.
func withSessions(t *testing.T, source scripting.Source) *session.Machine {
	t.Helper()
	m, err := scripting.New(source, scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	sessions := session.Wrap(m)
	sessions.SetLevel(core.ServedLevel)
	return sessions
}

func TestCallsTakeArgumentsInOrderAndByName(t *testing.T) {
	url := machine(t, shop)
	for _, c := range []struct {
		method, route, body string
		status              int
		want                string
	}{
		{"POST", "/v1/commands/order", `[7,"tea",2]`, 200, `{"value":2,"index":1}`},
		{"POST", "/v1/commands/order", `{"count":3,"id":"b"}`, 200, `{"value":3,"index":2}`},
		{"POST", "/v1/commands/order?id=c&count:=4", ``, 200, `{"value":4,"index":3}`},
		{"GET", "/v1/queries/find?id:=7", ``, 200, `{"value":{"count":2,"item":"tea"},"index":3}`},
		{"GET", "/v1/queries/find?id=b&@read=stale", ``, 200, `{"value":{"count":3},"index":3}`},
		{"GET", "/v1/queries/find", ``, 422, "a key must be"},
		{"POST", "/v1/queries/find", `["%"]`, 200, `{"value":null,"index":3}`},
		{"POST", "/v1/queries/echo", `[{"@bytes":"/w=="},[1,null],{"@map":[[7,1]]}]`, 200,
			`{"value":[{"@bytes":"/w=="},[1,null],{"@map":[[7,1]]}],"index":3}`},
		{"POST", "/v1/commands/order", `["d","x",0]`, 422, `{"error":"empty","message":"an order of ` +
			`nothing"}`},
		{"POST", "/v1/commands/order", "[1,\n 2 3]", 400, `{"error":"malformed","message":"invalid ` +
			`JSON: line 2, column 4: '3' where a comma or ] is due"}`},
		{"POST", "/v1/commands/order", "page=/home", 400, `{"error":"malformed","message":"the body ` +
			`must be JSON, such as [\"/home\"]"}`},
		{"POST", "/v1/commands/order", `{"colour":1}`, 400, `{"error":"malformed","message":"order has ` +
			`no parameter colour; parameters: id, item, count"}`},
		{"POST", "/v1/commands/order", `"x"`, 400, `malformed`},
		{"POST", "/v1/queries/find", `["` + strings.Repeat("x", 1<<20) + `"]`, 413,
			`the call has 1048587 bytes, at most 1048576`},
		{"GET", "/v1/queries/find?id=1&id=2", ``, 400, `parameter id is given 2 times`},
		{"GET", "/v1/queries/find?id:=x", ``, 400, `parameter id: line 1, column 1`},
		{"GET", "/v1/queries/find?id=b&@at-least=x", ``, 400, `option at-least must be`},
		{"POST", "/v1/commands/@push", `[]`, 400, `a reserved call`},
		{"POST", "/v1/commands/none", `[]`, 404, `unknown_command`},
		{"GET", "/v1/commands/order", ``, 405, `this route does not accept GET; use POST`},
		{"GET", "/v1/cluster/members", ``, 200, `{"node":1,"leader":1,"term":1,"members":null}`},
		{"GET", "/nowhere", ``, 404, `no_route`},
		{"GET", "/get?key=x", ``, 404, `/get requires the machine kv, but shop runs`},
	} {
		response, got := ask(t, c.method, url+c.route, c.body)
		if response.StatusCode != c.status || !strings.Contains(got, c.want) ||
			c.status == 200 && got != c.want+"\n" {
			t.Errorf("%s %s %.99s:\ngot  %d %swant %d %s", c.method, c.route, c.body, response.StatusCode,
				got, c.status, c.want)
		}
		if response.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s %s: got %s", c.method, c.route, response.Header)
		}
	}
}

func TestHealthCommitsAnEntry(t *testing.T) {
	_, got := ask(t, "GET", machine(t, shop)+"/v1/cluster/health", "")
	if !strings.HasPrefix(got, `{"leader":"node1","index":1,"took_us":`) {
		t.Errorf("got %s", got)
	}
}

func TestKeyValueRoutes(t *testing.T) {
	url := machine(t, scripting.Default())
	for _, c := range [][4]string{
		{"POST", "/set", `{"key":"a","value":[1]}`, `{"value":"OK","index":1}`},
		{"POST", "/set", `["b",2]`, `{"value":"OK","index":2}`},
		{"GET", "/get?key=a", ``, `{"value":[1],"index":2}`},
		{"POST", "/del", `{"key":"a"}`, `{"value":true,"index":3}`},
		{"DELETE", "/del?key=b", ``, `{"value":true,"index":4}`},
		{"GET", "/del?key=b", ``, `{"value":false,"index":5}`},
		{"GET", "/get?key=a", ``, `{"value":null,"index":5}`},
	} {
		if _, got := ask(t, c[0], url+c[1], c[2]); got != c[3]+"\n" {
			t.Errorf("%s %s %s: got %s, want %s", c[0], c[1], c[2], got, c[3])
		}
	}
}

func TestHeadersAreOptions(t *testing.T) {
	url := machine(t, shop)
	for header, want := range map[string]int{
		"Raft-Target: 1": 200, "Raft-Target: 2": 421, "Raft-Read: fresh": 400, "Raft-Read: lease": 200,
		"Idempotency-Key: 1": 200, "Idempotency-Key: ": 400, "X-Request-Id: 17": 200,
	} {
		response, text := ask(t, "GET", url+"/v1/queries/echo", "", header)
		if response.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", header, response.StatusCode, text, want)
		}
		name, value, _ := strings.Cut(header, ": ")
		if got := response.Header.Get(name); name == "X-Request-Id" && got != value {
			t.Errorf("%s came back as %q", header, got)
		}
	}
}

// TestCommandWithKeyIsAppliedOnce repeats commands with a key, which the machine would answer
// differently each time.
func TestCommandWithKeyIsAppliedOnce(t *testing.T) {
	url := machine(t, scripting.Default())
	long := strings.Repeat("k", 256)
	for _, c := range []struct {
		method, route, body, key string
		status                   int
		want                     string
	}{
		{"POST", "/v1/commands/incr", `["n"]`, "1", 200, `{"value":1,"index":1}`},
		{"POST", "/v1/commands/incr", `["n"]`, "1", 200, `{"value":1,"index":2}`},
		{"POST", "/v1/commands/incr", `["n"]`, "2", 200, `{"value":2,"index":3}`},
		{"POST", "/v1/commands/incr", `["m"]`, "2", 422, `{"error":"key_reused","message":"the key `},
		{"POST", "/set", `{"key":"k","value":{"a":1,"b":2}}`, "6", 200, `{"value":"OK",`},
		{"POST", "/v1/commands/put", `["k", {"b":2, "a":1.0}]`, "6", 200, `{"value":"OK",`},
		{"POST", "/v1/commands/nothing", `[]`, "3", 404, `{"error":"unknown_command"`},
		{"POST", "/v1/commands/nothing", `[]`, "3", 404, `{"error":"unknown_command"`},
		{"DELETE", "/del?key=n", ``, "4", 200, `{"value":true,`},
		{"POST", "/del", `{"key":"n"}`, "4", 200, `{"value":true,`},
		{"GET", "/get?key=n", ``, "4", 200, `{"value":null,`},
		{"GET", "/v1/cluster/health", ``, "4", 200, `{"leader":"node1",`},
		{"POST", "/v1/cluster/transfer", `{"to":2}`, "5", 400, `only to commands of the machine`},
		{"POST", "/v1/commands/incr", `["n"]`, long, 400, `has 256 bytes, want 1 to 255`},
	} {
		response, got := ask(t, c.method, url+c.route, c.body, "Idempotency-Key: "+c.key)
		if response.StatusCode != c.status || !strings.Contains(got, c.want) {
			t.Errorf("%s %s %s, key %.9s: got %d %s, want %d %s", c.method, c.route, c.body, c.key,
				response.StatusCode, got, c.status, c.want)
		}
	}
}

// events reads server-sent events, each as "name id data", without those that say nothing new.
func events(t *testing.T, response *http.Response, n int) (all []string) {
	t.Helper()
	lines := bufio.NewScanner(response.Body)
	var name, id string
	for len(all) < n && lines.Scan() {
		field, text, _ := strings.Cut(lines.Text(), ": ")
		switch field {
		case "event":
			name = text
		case "id":
			id = text
		case "data":
			if name != "alive" {
				all = append(all, strings.TrimSpace(name+" "+id+" "+text))
			}
			name = ""
		}
	}
	if len(all) < n {
		t.Errorf("the stream ended after %q: %v", all, lines.Err())
	}
	return all
}

// open begins a stream.
func open(t *testing.T, url string, headers ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = response.Body.Close() })
	if got := response.Header.Get("Content-Type"); response.StatusCode != 200 ||
		got != "text/event-stream" {
		t.Fatalf("got %s, %s", response.Status, got)
	}
	return response
}

func TestEventsAreStreamedFromWhereTheLastStreamEnded(t *testing.T) {
	url := machine(t, shop)
	for _, id := range []string{"a", "b", "c"} {
		ask(t, "POST", url+"/v1/commands/order", `["`+id+`","tea",1]`)
	}
	first := `1.1 {"index":1,"number":0,"topic":"ordered","value":"a"}`
	second := `2.1 {"index":2,"number":0,"topic":"ordered","value":"b"}`
	if got := events(t, open(t, url+"/v1/watch?@from=1"), 1); got[0] != first {
		t.Errorf("got %s, want %s", got, first)
	}
	got := events(t, open(t, url+"/v1/watch/ordered", "Last-Event-ID: 1.1"), 1)
	if got[0] != second {
		t.Errorf("got %s, want %s", got, second)
	}
}

func TestQueriesAreFollowed(t *testing.T) {
	url := machine(t, shop)
	stream := open(t, url+"/v1/queries/find?id=a&follow")
	if got := events(t, stream, 1); !strings.HasSuffix(got[0], ` {"value":null,"index":0}`) {
		t.Errorf("got %s", got)
	}
	ask(t, "POST", url+"/v1/commands/order", `["other","tea",1]`)
	ask(t, "POST", url+"/v1/commands/order", `["a","tea",1]`)
	want := ` {"value":{"count":1,"item":"tea"},"index":2}`
	if got := events(t, stream, 1); !strings.HasSuffix(got[0], want) {
		t.Errorf("got %s, want %s", got, want)
	}
	response, text := ask(t, "GET", url+"/v1/queries/none?follow", "")
	if response.StatusCode != http.StatusNotFound {
		t.Errorf("no such query: got %d %s", response.StatusCode, text)
	}
}

func TestReadinessNamesWhatIsWrong(t *testing.T) {
	for name, c := range map[string]struct {
		group core.GroupStatus
		wrong string
	}{
		"ready":       {core.GroupStatus{Group: core.DefaultGroup, Leader: 2}, ""},
		"leaderless":  {core.GroupStatus{Group: core.DefaultGroup}, "leader"},
		"behind":      {core.GroupStatus{Group: 1, Leader: 2, CommitIndex: 20_000}, "replica"},
		"quarantined": {core.GroupStatus{Group: 1, Leader: 2, Quarantined: &core.Quarantine{}}, "state"},
	} {
		url := serve(t, httpapi.Config{}, described{groups: []core.GroupStatus{c.group}})
		response, text := ask(t, "GET", url+"/readyz", "")
		var answer struct {
			Ready  bool
			Checks []struct {
				Name string
				OK   bool
			}
		}
		if err := json.Unmarshal([]byte(text), &answer); err != nil {
			t.Fatal(err)
		}
		var wrong []string
		for _, check := range answer.Checks {
			if !check.OK {
				wrong = append(wrong, check.Name)
			}
		}
		if got := strings.Join(wrong, " "); got != c.wrong || answer.Ready != (c.wrong == "") ||
			(response.StatusCode == 200) != answer.Ready {
			t.Errorf("%s: got %d %s", name, response.StatusCode, text)
		}
		if response, _ := ask(t, "GET", url+"/livez", ""); response.StatusCode != 200 {
			t.Errorf("%s: not live", name)
		}
	}
}

// described is a service with a status alone.
type described struct {
	core.Service
	groups []core.GroupStatus
}

func (d described) Status() core.NodeStatus { return core.NodeStatus{Node: 2, Groups: d.groups} }

func TestOpenAPIDescribesTheMachine(t *testing.T) {
	url := machine(t, shop)
	_, text := ask(t, "GET", url+"/openapi.json", "")
	for _, want := range []string{
		`"openapi":"3.1.0"`, `"title":"shop","version":"2"`, `"/v1/commands/order":{"post":`,
		`"description":"shop.lua, line 4"`, `{"count":{},"id":{},"item":{}}`,
		`"/v1/queries/find":{"get":`, `"/v1/watch/{topic}"`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	if strings.Contains(text, `"/set"`) {
		t.Error("it lists routes of the machine kv")
	}
}
