package main

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

func TestRequestsOfThePage(t *testing.T) {
	node, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: t.TempDir(), APIListen: "127.0.0.1:0",
		Transports: []server.Plugin{{Name: "memory"}}, Store: server.Plugin{Name: "memory"},
		Machine: server.Plugin{Options: map[string]string{"script": "poll.lua"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if _, err := node.Query(t.Context(), "newest"); err != nil { // waits for the election
		t.Fatal(err)
	}
	web := handler([]string{node.Addr()})
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", "/", "", "<title>Polls</title>"},
		{"POST", "/v1/commands/ask", `{"question":"Lunch?","options":["a","b"]}`, `"value":1`},
		{"POST", "/v1/commands/vote", `{"id":1,"voter":"v","option":2}`, `"value":[0,1]`},
		{"POST", "/v1/commands/vote", `{"id":"1"}`, "id must be integer"},
		{"GET", "/v1/queries/newest", "", `"counts":[0,1]`},
		{"GET", "/v1/cluster/status", "", "404"},
	} {
		r := httptest.NewRequest(c.method, "http://localhost"+c.path, strings.NewReader(c.body))
		r.Header.Set("Idempotency-Key", c.path+c.body)
		r.Header.Set("Raft-Timeout", "60s")
		w := httptest.NewRecorder()
		web.ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %s: got %s, want %s", c.path, c.body, w.Body, c.want)
		}
	}
}
