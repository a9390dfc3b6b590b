package main

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

// start starts the program and a node as the README does, and returns the URL of the page.
func start(t *testing.T) string {
	web := httptest.NewUnstartedServer(nil)
	t.Cleanup(web.Close)
	url := "http://" + web.Listener.Addr().String()
	node, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: t.TempDir(), APIListen: "127.0.0.1:0",
		Transports: []server.Plugin{{Name: "memory"}}, Store: server.Plugin{Name: "memory"},
		Machine:  server.Plugin{Options: map[string]string{"script": "orders.lua"}},
		Services: map[string]server.Service{"payments": {URL: url + "/charges"}},
		Issuers: map[string]server.Issuer{
			"app": {URL: url, Audience: "orders", Claims: []string{"tenant", "role"}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	web.Config.Handler = handler(url, []string{node.Addr()})
	web.Start()
	_, token := access.NewToken("root", 0)
	for _, c := range []access.Change{
		{Op: access.AddUser, User: "app", Grants: []access.Grant{{Role: access.Write}}},
		{Op: access.AddUser, User: "root", Grants: []access.Grant{{Role: access.Admin}}},
		{Op: access.CreateToken, User: "root", Token: &token},
		{Op: access.Enable},
	} {
		r := core.Request{Kind: core.RequestAccess, Data: access.Encode(access.Request{Change: &c})}
		if _, err := node.Do(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	return url
}

// request sends a request with pairs of a header and its value.
func request(t *testing.T, method, url, body string, header ...string) *http.Response {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	r.Header.Set("Raft-Timeout", "60s")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := (&http.Client{Timeout: 2 * time.Minute}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func TestCustomerLogsInOrdersAndPays(t *testing.T) {
	url := start(t)
	var login struct{ Token string }
	response := request(t, "POST", url+"/login?name=ann&tenant=acme", "")
	if err := json.NewDecoder(response.Body).Decode(&login); err != nil {
		t.Fatal(err)
	}
	bearer := []string{"Authorization", "Bearer " + login.Token}
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", "/", "", "<title>Orders</title>"},
		{"POST", "/login", "", "name and tenant are required"},
		{"POST", "/charges", "{}", "Idempotency-Key"},
		{"GET", "/v1/cluster/status", "", "404"},
		{"POST", "/v1/commands/place", `["a",[{"sku":"s","count":2,"cents":350}]]`, `"value":1`},
		{"POST", "/v1/commands/place", `["b",[{"sku":"s","count":1,"cents":10001}]]`, `"value":2`},
		{"POST", "/v1/commands/settled", `[{"status":200},1]`, "unknown_command"},
		{"POST", "/v1/commands/pay", `[1]`, `"value"`},
		{"POST", "/v1/commands/pay", `[2]`, `"value"`},
	} {
		got, _ := io.ReadAll(request(t, c.method, url+c.path, c.body, bearer...).Body)
		if !strings.Contains(string(got), c.want) {
			t.Fatalf("%s %s: got %s, want %s", c.path, c.body, got, c.want)
		}
	}
	cookie := request(t, "POST", url+"/v1/stream-cookie", "", bearer...).Cookies()[0]
	stream := request(t, "GET", url+"/v1/queries/mine?follow", "",
		"Cookie", cookie.Name+"="+cookie.Value)
	for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
		if s := lines.Text(); strings.Contains(s, `"charge":"ch_`) && strings.Contains(s, `:402`) {
			return
		}
	}
	t.Error("the stream has ended before one order was paid and the other declined")
}
