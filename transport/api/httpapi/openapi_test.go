package httpapi_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/tidelock-raft/tidelock/scripting"
)

// validDocument returns the OpenAPI document of a server, once kin-openapi has accepted it.
func validDocument(t *testing.T, url string) *openapi3.T {
	t.Helper()
	_, text := ask(t, "GET", url+"/openapi.json", "")
	document, err := openapi3.NewLoader().LoadFromData([]byte(text))
	if err == nil {
		err = document.Validate(t.Context())
	}
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return document
}

func TestOpenAPIIsValid(t *testing.T) {
	for _, text := range []string{
		`return { name = "kv", version = 1, commands = { put = function(key, value) end } }`,
		`return { name = "twins", version = 1,
			commands = { same = function() end },
			queries = { same = function(a, ...) end } }`,
	} {
		validDocument(t, machine(t, scripting.Source{Name: "x.lua", Text: []byte(text)}))
	}
}

func TestOpenAPIHasSafezAndTheHeadersOfHistories(t *testing.T) {
	document := validDocument(t, machine(t, scripting.Source{Name: "x.lua", Text: []byte(
		`return { name = "x", version = 1, commands = { c = function() end } }`)}))
	if document.Paths.Find("/safez").Get.Responses.Status(503) == nil {
		t.Error("/safez lacks the status 503")
	}
	headers := document.Paths.Find("/v1/commands/c").Post.Responses.Default().Value.Headers
	if headers["Raft-History"] == nil || headers["Raft-Continues"] == nil {
		t.Errorf("got the headers %v", headers)
	}
}

func TestRouteGetsAnIdOnlyIfItsNameWouldCollide(t *testing.T) {
	document := validDocument(t, machine(t, scripting.Source{Name: "x.lua", Text: []byte(`return {
		name = "x", version = 1, commands = { c = function() end },
		queries = { status = function() end, v1Watch = function() end } }`)}))
	for path, want := range map[string]string{
		"/status": "route_get_status", "/v1/queries/status": "get_status",
		"/v1/watch": "route_get_v1_watch", "/openapi.json": "",
	} {
		if got := document.Paths.Find(path).Get.OperationID; got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestOnlyStreamsAreDescribedWithTheCookie(t *testing.T) {
	document := validDocument(t, machine(t, scripting.Source{Name: "x.lua", Text: []byte(`return {
		name = "x", version = 1,
		commands = { c = function() end }, queries = { q = function() end } }`)}))
	for route, want := range map[[2]string]bool{
		{"GET", "/v1/queries/q"}: true, {"GET", "/v1/watch"}: true, {"POST", "/v1/queries/q"}: false,
		{"POST", "/v1/commands/c"}: false, {"POST", "/v1/stream-cookie"}: false,
	} {
		o := document.Paths.Find(route[1]).GetOperation(route[0])
		schemes := fmt.Sprint(*cmp.Or(o.Security, &document.Security))
		if strings.Contains(schemes, "streamCookie") != want || !strings.Contains(schemes, "token") {
			t.Errorf("%s: got %s", route, schemes)
		}
	}
}

func TestCallsMatchTheirSchemas(t *testing.T) {
	url := machine(t, shop)
	order := validDocument(t, url).Paths.Find("/v1/commands/order").Post
	check := func(content openapi3.Content, text string) error {
		var v any
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		return content.Get("application/json").Schema.Value.VisitJSON(v)
	}
	for body, isValid := range map[string]bool{
		`[7,"tea",2]`: true, `{"id":8,"count":0}`: true, `{"colour":1}`: false, `"x"`: false,
	} {
		if err := check(order.RequestBody.Value.Content, body); (err == nil) != isValid {
			t.Errorf("request %s: got %v, want valid: %v", body, err, isValid)
		}
		response, text := ask(t, "POST", url+"/v1/commands/order", body)
		described := order.Responses.Status(response.StatusCode)
		if described == nil {
			described = order.Responses.Default()
		}
		if err := check(described.Value.Content, text); err != nil {
			t.Errorf("answer %s: %v", text, err)
		}
	}
}
