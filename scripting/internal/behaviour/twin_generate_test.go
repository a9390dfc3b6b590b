package behaviour_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

var twinPrograms = flag.Int("twins", 12, "the number of random programs of the restart twin")

// functions is the number of commands, and of queries, of a random machine.
const functions = 6

// twinPrologue declares what the statements use, and everything that could keep a change.
const twinPrologue = `require "counter"
local held = require "held"
local plain, one = state.map("plain"), state.value("one", 0)
local rich = state.map("rich", {order = "value", expires = true, changes = true, scan = true})
local inner = state.map("inner", {of = plain, order = "value"})
local list, meta, env = {3, 1, 2}, setmetatable({}, {__index = {}}), {n = 0}
local literal = "return '" .. ("a"):rep(640) .. "'"
local loaded, bump = compile(literal, {}), compile("n = n + 1 return n", env)
local words = ("a b c d e f"):gmatch("%a")
local function depth(n) if n > 0 then return 1 + depth(n - 1) end return 0 end
local function wide(n, ...) if n == 0 then return 0 end
  return 1 + wide(n - 1, ...) end
local function other(n, ...)
  local x = n
  if n == 0 then return 0 end
  return 1 + other(x - 1, ...) end
depth(3)
`

// twinModule has state of every kind that a module can have.
const twinModule = `local M, hidden = {last = 0}, setmetatable({}, {__index = {}})
function M.field() M.last = M.last + 1 return M.last end
function M.upvalue() return pcall(compile("t.x = (t.x or 0) + 1 return t.x", {t = hidden})) end
function M.meta() local t = getmetatable(hidden).__index t[#t + 1] = 1 return #t end
return M`

// twinValues are expressions of k. Each $ becomes a number from 1 to 4.
var twinValues = []string{
	// Attempts to keep something outside the state.
	`held.field()`, `held.upvalue()`, `held.meta()`, `table.insert(list, k), #list`, `bump()`,
	`table.sort(list), list[1]`, `table.remove(list)`, `rawset(meta, k, $), next(meta)`, `words()`,
	`setmetatable(list, {__index = {x = k}}), list.x`, `rawset(getmetatable(meta).__index, "x", k)`,
	`rawset(string, "x", (string.x or 0) + 1).x`, `rawset(getmetatable(""), "x", k), ("").x`,
	`rawset(json, "x", (json.x or 0) + 1).x`, `rawset(env, "n", env.n + 1).n`,
	// Caches, buffers and addresses.
	`compile(literal, {})() == loaded()`, `compile(literal .. k, {})`,
	`compile("--" .. k .. $ .. (" "):rep(200000), {}) and 0`,
	`(function() local a = compile(literal .. " ", {})() ` +
		`for i = 1, $ do compile("--" .. i .. k .. (" "):rep(200000), {}) end ` +
		`return a == compile(literal .. " ", {})() end)()`,
	`plain:get(k) == plain:get(k)`, `plain:get(k) == rich:get(k)`, `rich:first() == rich:keys()[1]`,
	`(function() local a = plain:get(k) plain:set(k, a) return a == plain:get(k) end)()`,
	`(function() local a = rich:keys{by = "value"}[1] return a == rich:first() end)()`,
	`(function() local s = ("x"):rep(300) for i = 1, $0 do s = s .. i end return #s end)()`,
	`select("#", unpack({}, 1, $000))`, `#json.encode({("y"):rep($000)})`,
	// The stack and its frames.
	`depth($00)`, `depth(1000 * $ * k)`, `wide($00, unpack({}, 1, 1500 * k))`,
	`other($00, unpack({}, 1, 1500 * k))`, `error("raised", $)`, `("x"):rep({})`,
	`xpcall(function() depth({}) end, function(e) return e end)`,
	`setmetatable({}, {__index = function(t, n) return n > 0 and t[n - 1] or 0 end})[$0]`,
	// The context.
	`ctx.user()`, `ctx.client()`, `ctx.time()`, `ctx.now()`, `ctx.random(1000)`, `math.random(1000)`,
	`wait({"topic"}, $)`,
	// Collections and effects.
	`plain:set(k, ("v"):rep(100 * $))`, `rich:set(k, ("v"):rep(100 * $))`, `plain:delete(k)`,
	`rich:set(("k"):rep(200) .. k, $)`, `rich:add(k + 10, $)`, `rich:expire(k, ctx.time() + $000)`,
	`rich:changed(k)`, `rich:scan(0, $)`, `rich:remove{by = "value", limit = $}`, `plain:rename(k, $)`,
	`one:set(one:get() + 1)`, `inner:of(k):range{by = "value", limit = 2}`, `inner:of(k):len()`,
	`(function() plain:set(k, 1) for i = 1, $00 do inner:of(k):set(i, -i) end end)()`,
	`(function() for key in rich:pairs() do rich:set(key, $) end end)()`,
	`emit("topic", {k, $})`, `timer.at(ctx.time() + $000, "c" .. k, $)`,
}

// unfrozenValues use a module that only require reaches. Version 6 does not freeze it.
var unfrozenValues = []string{
	`require("counter").field()`, `require("counter").upvalue()`, `require("counter").meta()`,
}

// randomMachine returns a script whose functions evaluate random expressions, most under pcall.
// They return the results as text, and commands store that too.
func randomMachine(rng *rand.Rand, language uint32) scripting.Source {
	values := twinValues
	if language > scripting.Language {
		values = append(unfrozenValues[:len(unfrozenValues):len(unfrozenValues)], values...)
	}
	var b strings.Builder
	b.WriteString(twinPrologue + "local c, q = {}, {}\n")
	for i := range 2 * functions {
		kind := []string{"c", "q"}[i%2]
		fmt.Fprintf(&b, "function %s.%s%d(k) local out = {}\n", kind, kind, i/2)
		b.WriteString("  local function note(...) for i = 1, select('#', ...) do " +
			"out[#out + 1] = tostring((select(i, ...))):sub(1, 200) end end\n")
		for range 1 + rng.IntN(6) {
			value := strings.ReplaceAll(values[rng.IntN(len(values))], "$", fmt.Sprint(1+rng.IntN(4)))
			if rng.IntN(10) > 0 {
				value = "pcall(function() return " + value + " end)"
			}
			fmt.Fprintf(&b, "  note(%s)\n", value)
		}
		if kind == "c" {
			b.WriteString("  plain:set('out', out)\n")
		}
		b.WriteString("  return out end\n")
	}
	b.WriteString(`return {name = "twin", version = 1, commands = c, queries = q,
	  limits = {steps = 10000000, bytes = 128 * 2 ^ 20},
	  allow = function(user, command, k) return user ~= "bob" or k ~= 5 end}`)
	return scripting.Source{Name: "twin.lua", Text: bundle.Bundle([]bundle.File{
		{Text: []byte(b.String())},
		{Module: "counter", Text: []byte(twinModule)}, {Module: "held", Text: []byte(twinModule)},
	})}
}
