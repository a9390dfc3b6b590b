package httpapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// TestShortRoutes also checks each answer against the schema that OpenAPI has for its route.
func TestShortRoutes(t *testing.T) {
	url := machine(t, scripting.NewestKV())
	paths := validDocument(t, url).Paths
	for _, c := range []struct {
		method, route, body string
		status              int
		want                string
	}{
		{"POST", "/set", `{"key":"a/1","value":"x"}`, 200, `{"value":"OK","index":1}`},
		{"POST", "/set", `{"key":"a/1","value":"y","if_revision":1}`, 200, `{"value":2,`},
		{"POST", "/set?key=a/2&value=7&ttl=1h&if_revision=0", "", 200, `{"value":3,`},
		{"POST", "/set", `{"key":"b","value":1,"ttl_ms":3600000}`, 200, `{"value":4,`},
		{"GET", "/entry?key=a/1", "", 200, `{"key":"a/1","revision":2,"value":"y"}`},
		{"GET", "/entry?key=a/2", "", 200, `"revision":3,"ttl_ms":3`},
		{"GET", "/entry?key=c", "", 200, `{"value":null,`},
		{"GET", "/keys", "", 200, `{"keys":["a/1","a/2","b"]}`},
		{"GET", "/keys?prefix=a/&limit=1", "", 200, `{"keys":["a/1"],"next":"a/2"}`},
		{"GET", "/get?prefix=a/&from=a/2", "", 200, `{"entries":[{"key":"a/2",`},
		{"POST", "/set", `{"key":"a/1","value":"z","if_revision":1}`, 422, "of a/1 is 2, not 1"},
		{"POST", "/set", `{"key":"a","value":1,"ttl":30}`, 400, "ttl must be a duration"},
		{"POST", "/set", `{"key":"a","value":1,"ttl":"1s","ttl_ms":5}`, 400, "ttl_ms"},
		{"POST", "/set", `{"key":"a","value":1,"revision":5}`, 400, "revision"},
		{"POST", "/txn", `{"conditions":[{"key":"b","value":1}],"writes":[{"op":"del","key":"b"}]}`,
			200, `{"value":6,`},
		{"DELETE", "/del?key=a/1&if_revision=1", "", 422, "conflict"},
		{"DELETE", "/del?key=a/1&prefix=a", "", 400, "prefix"},
		{"DELETE", "/del?prefix=", "", 400, "the prefix is empty"},
		{"GET", "/del?prefix=a", "", 400, "use DELETE"},
		{"DELETE", "/del?key=a/1&if_revision=2", "", 200, `{"value":true,`},
		{"DELETE", "/del?prefix=a/", "", 200, `{"deleted":1,"more":false}`},
		{"GET", "/keys", "", 200, `{"keys":[]}`},
	} {
		response, got := ask(t, c.method, url+c.route, c.body)
		if response.StatusCode != c.status || !strings.Contains(got, c.want) {
			t.Fatalf("%s %s %s: got %d %s, want %d %s", c.method, c.route, c.body, response.StatusCode,
				got, c.status, c.want)
		}
		if c.status != 200 {
			continue
		}
		path, _, _ := strings.Cut(c.route, "?")
		described := paths.Find(path).GetOperation(c.method).Responses.Status(200).Value.Content
		var answer any
		err := json.Unmarshal([]byte(got), &answer)
		if err == nil {
			err = described.Get("application/json").Schema.Value.VisitJSON(answer)
		}
		if err != nil {
			t.Errorf("%s: %v", got, err)
		}
	}
}

func TestShortRoutesOfVersion1SayWhatToDo(t *testing.T) {
	url := machine(t, scripting.KV())
	for _, c := range [][2]string{{"POST", "/set?key=a&value=1&ttl=1s"}, {"GET", "/keys"}} {
		response, got := ask(t, c[0], url+c[1], "")
		if response.StatusCode != 404 || !strings.Contains(got, "run tidelock script push kv") {
			t.Errorf("%s: got %d %s", c[1], response.StatusCode, got)
		}
	}
	if paths := validDocument(t, url).Paths; paths.Find("/keys") != nil || paths.Find("/get") == nil {
		t.Error("OpenAPI must have /get, and not /keys")
	}
}
