package dev

import (
	"path/filepath"
	"strings"
	"testing"
)

const routesScript = `local n, routes = state.value("n", 0), {}
-- Counts. It has two sentences.
routes["GET /n"] = function(r) return { body = n:get() .. r.query } end
routes["PUT /crash"] = function() error("broken") end
routes["POST /hook"] = { webhook = "pay", run = function(r)
  n:set(n:get() + json.decode(r.body).n) print("paid", n:get())
end }
return { name = "shop", version = 2, routes = routes }`

func TestRequestsCountAsSigned(t *testing.T) {
	t.Parallel()
	replay(t, `shop> request POST /hook 'body={"n":2}' id=a
…paid…2
204
shop> request POST /hook 'body={"n":2}' id=a
200, a repeated delivery
shop> request GET /n?q
200
content-type: text/plain; charset=utf-8
2q
shop> request POST /hook
error: POST /hook has a webhook; add the id …
shop> request POST /n
error: the routes of this path have the methods GET, HEAD
shop> request GET /none
error: no route has the path …
`, write(t, t.TempDir(), "shop.lua", routesScript), "--bind", ownHost())
}

func TestLoadSendsTheRequestsOfAWorkload(t *testing.T) {
	t.Parallel()
	c := openConsole(t)
	c.expect("", "shop> ")
	write(t, filepath.Dir(c.script), "shop_test.lua", `return { workload = function(random)
  return request("POST /hook", { body = { n = 1 }, id = "e" .. random(1e9) }) end }`)
	write(t, filepath.Dir(c.script), "shop.lua", routesScript)
	c.expect("", "(?s)OK version=2.*\n")
	c.expect("help\r", `(?s)Routes:\s+GET /n\s+Counts\.\s+POST /hook, signed by the webhook pay`)
	c.expect("request PUT /crash\r", `(?s)500.*broken`)
	c.expect("load 50/s\r", `paid\W+t?3`)
	c.expect("quit\r", "quit")
}

func TestServicesOfAConfigurationAreSaidToBeUnused(t *testing.T) {
	var said strings.Builder
	var o Options
	o.Err = &said
	err := o.readWebhooks(write(t, t.TempDir(), "c.ini",
		"[service.pay]\nurl = http://a.test\nmethod = PUT\n[webhook.pay]\nscheme = stripe"))
	if err != nil || len(o.Webhooks) != 1 ||
		strings.Count(said.String(), "[service.pay] is not used") != 1 {
		t.Errorf("got %v, %v and %q", o.Webhooks, err, &said)
	}
}
