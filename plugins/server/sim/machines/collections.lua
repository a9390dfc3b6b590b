-- collections: the registers, beside every kind of collection and a rule for users.
-- model_collections.go is its model.

local registers = require "registers"

local awarded = state.value("awarded", 0)
local life = state.value("awards", 0) -- later versions migrate it
local scores = state.map("scores", { order = "value" })
local players = state.map("players", { order = "score", scan = true })
local carts = state.map("carts", { expires = true, changes = true })
local items = state.map("items", { of = carts })

local commands, queries = {}, {}
for name, f in pairs(registers.commands) do commands[name] = f end
for name, f in pairs(registers.queries) do queries[name] = f end

function commands.award(name, points, mark)
  awarded:set(awarded:get() + points)
  life:set(life:get() + 1)
  players:set(name, { score = scores:add(name, points), by = ctx.user() })
  return scores:rank(name, { by = "value" })
end

function commands.prune(score, mark)
  players:remove { by = "score", from = score }
  return scores:remove { by = "value", from = score }
end

function commands.fill(cart, article, ms, mark)
  if not carts:has(cart) then carts:set(cart, ctx.user()) end
  carts:expire(cart, ctx.time() + ms)
  return items:of(cart):add(article, 1)
end

function commands.move(from, to, mark) return carts:rename(from, to) end

function commands.drop(cart, mark)
  if not carts:has(cart) then fail("no_cart", "there is no such cart") end
  carts:delete(cart)
end

function queries.board()
  return {
    awarded = awarded:get(), scores = scores:range { by = "value" },
    best = players:range { by = "score", reverse = true, limit = 2 },
  }
end

function queries.everyone()
  local names, cursor = {}, 0
  repeat
    local rows
    rows, cursor = players:scan(cursor, 2)
    for _, row in ipairs(rows) do names[#names + 1] = row[1] end
  until cursor == 0
  table.sort(names)
  return names
end

function queries.cart(cart)
  if not carts:has(cart) then return { asker = ctx.user() } end
  return {
    asker = ctx.user(), owner = carts:get(cart), changed = carts:changed(cart),
    expires = carts:expires(cart), items = items:of(cart):range(),
  }
end

return {
  name = "collections",
  version = 1,
  limits = registers.limits, commands = commands, queries = queries,

  allow = function(user, command) return user ~= "guest" or command ~= "prune" and command ~= "drop" end,

  invariant = function()
    registers.invariant()
    assert(scores:count { by = "value" } == players:len(), "the orders have other rows")
  end,
}
