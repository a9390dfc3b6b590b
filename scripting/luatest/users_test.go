package luatest

import (
	"os"
	"regexp"
	"testing"
)

const guarded = `
local rows = state.map("rows")
return {
  name = "guarded", version = 1, limits = { steps = 100000 },
  allow = function(user, command, key)
    if command == "get" or command == "me" then return key ~= "secret" end
    if key == "spin" then while true do end end
    if key == "shut" then fail("shut", "not today") end
    if key == "trace" then rows:set("trace", "left") end
    return user ~= nil and (command == "who" or key == user)
  end,
  commands = {
    put = function(key, value) rows:set(key, value) end,
    put_all = function(items) rows:set_all(items) end,
    who = function() timer.at(ctx.time() + 1, "note") return ctx.user() end,
    note = function() rows:set("timer", ctx.user() or "nobody") end,
  },
  queries = {
    get = function(key) return rows:get(key) end,
    me = function() return ctx.user() end,
  },
}`

const guardedTests = `return { tests = {
  ["commands that need no interpreter are checked"] = function(t)
    t.fails("forbidden", "put", "ann", "1")
    t.as_user("ann")
    t.call("put", "ann", "1")
    t.fails("forbidden", "put", "bob", "1")
    t.fails("forbidden", "put_all", { bob = "1" })
    t.equal({ t.query("get", "ann"), t.query("get", "bob") }, { "1" })
    t.fails("forbidden", "get", "secret")
  end,
  ["allow is metered, can fail, and leaves no trace"] = function(t)
    t.fails("limit", "put", "spin", "1")
    t.fails("shut", "put", "shut", "1")
    t.fails("forbidden", "put", "trace", "1")
    t.equal(t.query("get", "trace"), nil)
  end,
  ["commands and queries have a user, timers have none"] = function(t)
    t.as_user("ann")
    t.restore()
    t.equal({ t.call("who"), t.query("me") }, { "ann", "ann" })
    t.advance(1)
    t.equal(t.query("get", "timer"), "nobody")
    t.as_user(nil)
    t.equal(t.query("me"), nil)
  end,
} }`

func TestUsers(t *testing.T) { wantPassed(t, guarded, guardedTests) }

func TestUsersInTheManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/operate/access.md")
	blocks := regexp.MustCompile("(?s)```lua\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 4 {
		t.Fatalf("got %d blocks of Lua, %v; want two machines and their tests", len(blocks), err)
	}
	wantPassed(t, blocks[0][1], blocks[1][1])
	wantPassed(t, blocks[2][1], blocks[3][1])
}

const claiming = `
local last = state.value("last")
return {
  name = "claiming", version = 1,
  commands = {
    who = function() timer.at(ctx.time() + 1, "note") return ctx.claims() end,
    note = function() last:set(ctx.claims() or "nobody") end,
    spoil = function() ctx.claims().tenant = "other" return ctx.claims().tenant end,
    crash = function() if ctx.claims().tenant == "acme" then error("found") end end,
  },
  queries = { me = function() return ctx.claims() end, last = function() return last:get() end },
}`

func TestClaims(t *testing.T) {
	wantPassed(t, claiming, `return { tests = { ["only end users have claims"] = function(t)
  local claims = { tenant = "acme", groups = { "a", "b" }, level = 2 }
  t.as_user("app:ann", claims)
  t.equal({ t.call("who"), t.query("me"), t.call("spoil") }, { claims, claims, "acme" })
  t.advance(1)
  t.equal(t.query("last"), "nobody")
  t.as_user("app:bob")
  t.equal(t.query("me"), {})
  t.as_user("bob")
  t.equal(t.query("me"), nil)
  t.equal(t.call("who"), nil)
  for _, bad in ipairs { "text", { "list" }, { f = tostring }, { long = ("a"):rep(2048) } } do
    t.equal((pcall(t.as_user, "app:ann", bad)), false)
  end
  t.equal((pcall(t.as_user, nil, claims)), false)
end } }`)
}

func TestWorkloadHasClaims(t *testing.T) {
	f, err := New(source("m.lua", claiming), source("m_test.lua", `return { workload = function()
  return { "crash", user = "app:ann", claims = { tenant = "acme" } }
end }`))
	if err == nil {
		_, err = f.Random(3, 1)
	}
	want := regexp.MustCompile(`(?s)found.*t\.as_user\("app:ann", \{ ?tenant = "acme" ?\}\)`)
	if err == nil || !want.MatchString(err.Error()) {
		t.Errorf("got %v", err)
	}
}

func wantPassed(t *testing.T, machine, tests string) {
	t.Helper()
	f, err := New(source("m.lua", machine), source("m_test.lua", tests))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range f.Tests {
		if err := f.Run(test, nil); err != nil {
			t.Errorf("%s: %v", test.Name, err)
		}
	}
}
