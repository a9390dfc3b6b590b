package behaviour_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

const retriedScript = `local n, shop = state.value("n", 0), service("shop")
local function hook(r)
  n:set(n:get() + 1)
  emit("paid", 1)
  timer.at(ctx.time() + 1000, "tick")
  shop:call({}, "tick")
  return { status = tonumber(r.body), body = "own" }
end
return { name = "retried", version = 1, internal = { tick = function(...) end }, routes = {
  ["POST /hook"] = { webhook = "pay", run = hook },
  ["POST /plain"] = hook,
  ["GET /n"] = function() return { body = tostring(n:get()) } end,
} }`

func TestDeliveryCountsOnlyWithAStatusBelow300(t *testing.T) {
	m := newRoutedIn(t, retriedScript, 13)
	m.expect("POST /hook", "200", "first", "200 own")
	before := m.Digest()
	for _, status := range []string{"300", "404", "503"} {
		m.expect("POST /hook", status, "e", status+" own")
		if m.Digest() != before {
			t.Errorf("the status %s has changed the state", status)
		}
	}
	m.expect("POST /hook", "299", "e", "299 own")
	m.expect("POST /hook", "503", "e", "200 ")
	m.expect("GET /n", "", "", "200 2")
	m.expect("POST /plain", "503", "", "503 own") // nobody need retry this one
	m.expect("GET /n", "", "", "200 3")
}

func TestDeliveryCountsWithAnyStatusInVersion12(t *testing.T) {
	m := newRoutedIn(t, retriedScript, 12)
	m.expect("POST /hook", "503", "e", "503 own")
	m.expect("POST /hook", "200", "e", "200 ")
	m.expect("GET /n", "", "", "200 1")
}

func TestRouteSaysThatItIsPublicAndHowItGetsCookies(t *testing.T) {
	const allow, open = "allow = f,", "r.lua:4: allow does not guard routes"
	for _, c := range []struct{ route, allow, in13, in12 string }{
		{`["POST /a"] = f`, "", "", ""},
		{`["POST /a"] = f`, allow, open, ""},
		{`['GET /a'] = { run = f }`, allow, open, ""},
		{`["GET " .. "/a"] = f`, allow, "r.lua:1: allow does not", ""},
		{`["POST /a"] = { webhook = "pay", run = f }`, allow, "", ""},
		{`["POST /a"] = { public = true, run = f }`, allow, "", "headers and digest"},
		{`["POST /a"] = { public = true, run = f }`, "", "", "headers and digest"},
		{`["POST /a"] = { public = false, run = f }`, "", "public must be true", "headers and digest"},
		{`["GET /a"] = { headers = { "Cookie" }, run = f }`, "", "r.lua:4: GET /a lists cookie", ""},
		{`["GET /a"] = { headers = { "cookie" }, digest = {}, run = f }`, "", "r.lua:4: GET /a", ""},
		{`["GET /a"] = { headers = { "cookie" }, digest = { cookie = false }, run = f }`, "", "", ""},
		{`["GET /a"] = { headers = { "cookie" }, digest = { Cookie = true }, run = f }`, "", "", ""},
	} {
		text := fmt.Sprintf("local function f() end\n-- [\"POST /a\"]\n"+
			"return { name = 'r', version = 1, routes = {\n%s,\n}, %s }", c.route, c.allow)
		for language, want := range map[uint32]string{12: c.in12, 13: c.in13} {
			_, err := scripting.New(scripting.Source{Name: "r.lua", Text: []byte(text)},
				scripting.Config{Language: language})
			if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s %s in version %d: got %v, want %q", c.route, c.allow, language, err, want)
			}
		}
	}
}
