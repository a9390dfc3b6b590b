package server

import (
	"crypto/sha256"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	keyHeader, routeKey = "Idempotency-Key", "0b9f5c1e-7a54-4f0e-9d1c-3f6e2a8b7c41"

	keyedRoutes = `["POST /buy"] = { headers = { "cookie" }, digest = { cookie = true },
	  run = function() return { body = "order " .. counts:add("n", 1) } end },
	["POST /own"] = { headers = { "idempotency-key" }, run = function(r)
	  return { body = r.headers["idempotency-key"] .. counts:add("own", 1) } end },`
)

func TestRouteRunsOnceForAKey(t *testing.T) {
	c := withRoutes(t)
	c.Routes.Proxies = []string{"127.0.0.1"}
	c = alone(t, c)
	n := must(Start(t.Context(), c))
	defer func() { _ = n.Close() }()
	must(n.Query(t.Context(), "count"))
	second := hooked(2, "pay", keyedRoutes)
	must(0, pushTo(t, n, "pay", second))
	buy := func(want, body string, headers ...string) {
		t.Helper()
		wantRoute(t, n, want, "POST /buy", body,
			append([]string{keyHeader, routeKey, "Cookie", "sid=ann"}, headers...)...)
	}
	buy("200 order 1", "tea")
	buy("200 order 1", "tea", "X-Forwarded-For", "10.1.2.3", "User-Agent", "unlisted")
	buy(`422 {"code":"key_reused"`, "milk")
	buy(`422 {"code":"key_reused"`, "tea", "Cookie", "sid=bo")
	buy(`400 {"code":"malformed"`, "tea", keyHeader, "1700000000000")
	buy(`409 {"code":"key_forgotten"`, "tea", keyHeader, routeKey+"2", "Raft-Key-Age", "3500")

	third := hooked(3, "pay", keyedRoutes+`["POST /new"] = add`)
	must(n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: must(
		scripting.EncodePushIn(third, sha256.Sum256(second.Text), scripting.NewestLanguage))}))
	buy("200 order 1", "tea")
	must(0, n.Close())
	n = must(Start(t.Context(), c))
	must(n.Query(t.Context(), "count"))
	buy("200 order 1", "tea")
	buy("200 order 2", "tea", keyHeader, routeKey+"2")

	wantRoute(t, n, "200 k1", "POST /own", "", keyHeader, "k")
	wantRoute(t, n, "200 k2", "POST /own", "", keyHeader, "k")
	wantRoute(t, n, "200 2", "GET /count", "", keyHeader, "k")
}

func TestKeyOfARouteHoldsAtEveryNode(t *testing.T) {
	nodes := threeWithRoutes(t)
	must(createOn(t, nodes[0], "shop", hooked(1, "pay", "")).Query(t.Context(), "count"))
	for _, host := range []string{"shop.example.com", "other.example.com"} {
		for _, n := range nodes {
			must(must(n.Machine(t.Context(), "shop")).Query(t.Context(), "count"))
			wantRoute(t, n, "200 added", "POST /add/x", "", keyHeader, routeKey, "Host", host)
			wantRoute(t, n, "200 1", "GET /count", "", "Host", host)
		}
	}
}

func TestKeyOfARouteHoldsWithAndWithoutAccessControl(t *testing.T) {
	n := startGuardedWith(t, withRoutes(t))
	must(n.Query(t.Context(), "count"))
	for _, count := range []string{"1", "2"} {
		for range 2 {
			wantRoute(t, n.Node, "200 added", "POST /add/x", "", keyHeader, routeKey+count)
		}
		wantRoute(t, n.Node, "200 "+count, "GET /count", "")
		if count == "1" {
			n.change(access.Change{Op: access.Disable})
		}
	}
}
