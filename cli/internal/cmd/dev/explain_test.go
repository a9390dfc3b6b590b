package dev

import (
	"strings"
	"testing"
)

const explainedScript = `-- tidelock: check types
local stock, pay, commands = state.map("stock"), service("pay"), {}
---@param count integer
function commands.add(item, count) return stock:add(item, count) end
function commands.crash() stock:set("x", ctx.user()) error("broken") end
function commands.buy() pay:call({}, "paid") end
return { name = "shop", version = 1, commands = commands,
  queries = { left = function(item) return stock:get(item) end },
  internal = { paid = function(answer) stock:set("paid", answer.status) end },
  routes = { ["POST /tea"] = function() stock:add("tea", 1) end } }`

func TestExplainTracesTheLastCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	other := write(t, dir, "other.lua", strings.Replace(explainedScript, "item, count) end",
		"item, -count) end", 1))
	replay(t, `shop> explain
error: no command was sent yet; …
shop> add tea 5
5
shop> left tea
5
shop> explain
entry …: command
script shop v1 …
command add("tea", 5)
  shop.lua:4  add  stock["tea"] created as 5
  returns 5
shop> explain `+other+`
…
…
command add("tea", 5)
  shop.lua:4  add  stock["tea"] created as -5
  returns -5
  differs: result: 5 -> -5
  differs: stock["tea"]: 5 -> -5
calls that differ from what really happened: 1
shop> add tea many
error: bad_arguments: …
shop> explain
error: the last command was refused before it ran, or has got no answer
shop> as ann
calls are made by ann
shop (ann)> crash
crash had a script error: …
  …
error: error: shop.lua:5: broken
shop (ann)> explain
entry … by ann: command
…
command crash()
  shop.lua:5  set  undone: stock["x"] created as "ann"
  fails with error: shop.lua:5: broken
    at shop.lua:5 …
shop (ann)> buy
OK
shop (ann)> answer pay 402
OK
shop (ann)> explain
entry …: operator's answer 402 to pay:…
…
answer paid({body = "", status = 402})
  shop.lua:9  set  stock["paid"] created as 402
  returns nil
shop (ann)> request POST /tea
204
shop (ann)> explain
entry …: HTTP request to a route
…
route POST /tea(…)
  shop.lua:10  add  stock["tea"] 5 -> 6
  responds with 204
shop (ann)> explain 1
entry 1: list of the members: voters=1,2,3…
shop (ann)> explain first
error: want the index of an entry, or a FILE.lua, got "first"
`, write(t, dir, "shop.lua", explainedScript), "--bind", ownHost())
}

func TestExplainYieldsToAFunctionOfTheScript(t *testing.T) {
	t.Parallel()
	const script = `return { name = "why", version = 1,
  commands = { explain = function() return "because" end } }`
	replay(t, `why> explain
because
why> .explain
entry …: command
…
command explain()
  returns "because"
`, write(t, t.TempDir(), "why.lua", script), "--bind", ownHost())
}
