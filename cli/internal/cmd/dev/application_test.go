package dev

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

const orders = `local orders, payments = state.map("orders"), service("payments")
local lines = state.map("lines", { of = orders })
local function check(n) return n.x.y end
return { name = "orders", version = 1,
  commands = {
    place = function(id)
      print("placing", id)
      orders:set(id, { by = ctx.user(), claims = ctx.claims() })
      lines:of(id):set("tea", 2)
      timer.at(ctx.time() + 3600e3, "remind", id)
      payments:call({ id = id }, "settled", id)
    end,
    crash = function() check({}) end,
    who = function() return ctx.client() ~= nil and ctx.user() end,
  },
  queries = { me = function() return { ctx.user(), ctx.claims() } end,
    events = function() return 7 end },
  internal = {
    remind = function(id) print("remind", id) end,
    settled = function(answer, id)
      if answer.body == "odd" then fail("odd", "the answer is odd") end
      emit("settled", { id, answer.status, answer.body })
    end,
  },
}`

// write writes a file to a directory, and returns its path.
func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestUsersStateAndCalls(t *testing.T) {
	t.Parallel()
	replay(t, `orders> as ann
calls are made by ann
orders (ann)> who
ann
orders (ann)> as ann tenant=acme level=2
calls are made by ann with the claims {"level":2,"tenant":"acme"}
orders (ann)> place a
…:7: placing…a
OK
orders (ann)> as app:bo '{"tenant":"a=b"}'
calls are made by app:bo with the claims {"tenant":"a=b"}
orders (app:bo)> on 2 me
["app:bo",{"tenant":"a=b"}]
orders (app:bo)> as app:bo tenant
error: want claims as …
orders (app:bo)> as 'a b'
error: want off, or the name of a user …
orders (app:bo)> as off
calls have no user
orders> restart 3
node 3 is up
orders> on 3 place b
…:7: placing…b
OK
orders> crash
crash had a script error: …:3: attempt to index …
  …:3…
  …:13…
error: error: …
orders> state
NAME    ROWS
…
…
orders> state orders a
KEY  VALUE
a    {"by":"ann","claims":{"level":2,"tenant":"acme"}}
orders> state lines
OWNER  KEY  VALUE
a      tea  2
b      tea  2
orders> timers
DUE … IN … ID … CALL
… ["remind","a"]
… ["remind","b"]
orders> calls
ID …
payments:… pending … settled  {"id":"a"}  - …
payments:… pending … settled  {"id":"b"}  - …
orders> answer payments 503
error: STATUS must be …
orders> answer payments:1-1 200
error: there is no outgoing request "payments:1-1"…
orders> answer payments 200 fine
OK
orders> answer payments 200 odd
error: odd: the answer is odd
orders> answer payments 402
OK
orders> events
7
orders> .events settled
INDEX  TOPIC    VALUE
… settled  ["a",200,"fine"]
… settled  ["b",402,""]
`, write(t, t.TempDir(), "orders.lua", orders), "--bind", ownHost())
}

func TestLanguageIsKept(t *testing.T) {
	t.Parallel()
	script := write(t, t.TempDir(), "m.lua", `return { name = "m", version = 1, commands = {
  new = function() return json.object ~= nil end } }`)
	replay(t, "m> new\nfalse\nm> reload\nOK version=1 …\nm> new\nfalse\n", script,
		"--language", "6", "--bind", ownHost())
}

// TestServicesOfTheTestFileAnswer also saves a script with a service that the nodes did not have.
func TestServicesOfTheTestFileAnswer(t *testing.T) {
	t.Parallel()
	c := openConsole(t)
	c.expect("", "shop> ")
	c.enter("services off", "no service answers.*")
	write(t, filepath.Dir(c.script), "shop_test.lua", `return {
  services = { payments = function(call) return 201, json.decode(call.body).id end },
  workload = function(random, now, recent)
    return { "buy", recent.buy and "again" or "first", user = "app:ann",
      claims = { tenant = "acme" } }
  end }`)
	write(t, filepath.Dir(c.script), "shop.lua", `local payments = service("payments")
return { name = "shop", version = 2,
  commands = { buy = function(id) payments:call({ id = id }, "paid", ctx.claims().tenant) end },
  internal = { paid = function(answer, tenant)
    print("paid", answer.status, answer.body, tenant) end } }`)
	c.expect("", "(?s)restarted for a new service.*OK version=2.*\n")
	c.expect("as app:bo tenant=own\r", `\(app:bo\)> `)
	c.expect("buy tea\r", "OK\n")
	c.expect("calls\r", `pending .*"tea"`)
	c.expect("services on\r", `paid\W+t?201\W+t?tea\W+t?own`)
	c.expect("load 50/s\r", `paid\W+t?201\W+t?again\W+t?acme`)
	c.expect("quit\r", "quit")
}

func TestOutputIsLimited(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	show := outputTo(&out, func() time.Time { return now })
	for i := range 3 * maxOutput {
		show(scripting.Output{Place: "m.lua:1", Text: fmt.Sprint(i)})
	}
	now = now.Add(time.Second)
	show(scripting.Output{Place: "m.lua:1", Text: "later"})
	want := "m.lua:1: 99\nmore than 100 lines; output is suppressed for the rest of this second\n" +
		"m.lua:1: later\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %s, want it to end in %s", &out, want)
	}
}
