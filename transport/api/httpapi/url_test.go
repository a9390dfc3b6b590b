package httpapi_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestURLOfWhichAPartWouldBeDroppedIsRefused(t *testing.T) {
	url := machine(t, scripting.KV())
	for _, c := range [][4]string{
		{"GET", "/v1/queries/range?prefix=a;b", "", "write ; as %3B"},
		{"GET", "/v1/state/kv?prefix=100%", "", "invalid URL escape"},
		{"GET", "/v1/state/kv?prefix=a&prefix=b", "", "prefix is given 2 times"},
		{"GET", "/v1/state/kv?prefx=a", "", "no parameter prefx"},
		{"GET", "/v1/state?prefix=a", "", "no parameter prefix"},
		{"GET", "/v1/watch-keys/?prefix=a", "", "no parameter prefix"},
		{"GET", "/v1/watch?@from=1&@from=2", "", "option @from is given 2 times"},
		{"GET", "//v1/watch-keys//a", "", "must begin with exactly /v1/watch-keys/"},
		{"GET", "/get?key=a&@at_least=9", "", "unknown option @at_least"},
		{"GET", "/get?key=a&@read=lease&@read=stale", "", "option @read is given 2 times"},
		{"GET", "/get?key=a&key:=1", "", "key is given 2 times"},
		{"GET", "/v1/queries/get?key=a&follow&follow", "", "follow is given 2 times"},
		{"POST", "/set?key=a", `{"value":1}`, "not in both"},
		{"POST", "/v1/cluster/transfer?plan=true", `{"to":2}`, "no parameter plan"},
	} {
		response, got := ask(t, c[0], url+c[1], c[2])
		if response.StatusCode != http.StatusBadRequest || !strings.Contains(got, c[3]) {
			t.Errorf("%s %s: got %d %s, want 400 with %q", c[0], c[1], response.StatusCode, got, c[3])
		}
	}
}

func TestPrefixOfAStreamIsTakenWhole(t *testing.T) {
	for path, prefix := range map[string]string{
		"/app/": "/app/", "/": "/", "a//b": "a//b", "a/../b": "a/../b", "..": "..", "%2Fa;%25": "/a;%",
	} {
		url := machine(t, scripting.KV())
		stream := open(t, url+"/v1/watch-keys/"+path)
		for _, key := range []string{"app/", "a/b", "b", prefix + "mine"} {
			ask(t, "POST", url+"/set", `["`+key+`",1]`)
		}
		if got := events(t, stream, 1); !strings.Contains(got[0], `"key":"`+prefix+`mine"`) {
			t.Errorf("%s: got %s", path, got)
		}
	}
}

func TestNoAnswerMayBeCached(t *testing.T) {
	url := machine(t, scripting.KV())
	for _, path := range []string{
		"/get?key=k", "/del?key=k", "/v1/queries/get?key=k", "/v1/queries/none", "/v1/state/kv",
		"/status", "/readyz", "/safez", "/livez", "/openapi.json", "/nowhere", "/get?;",
	} {
		response, _ := ask(t, "GET", url+path, "")
		if got := response.Header.Get("Cache-Control"); got != "no-store" {
			t.Errorf("%s: got Cache-Control %q", path, got)
		}
	}
}
