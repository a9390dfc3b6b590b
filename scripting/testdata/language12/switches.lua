-- The mistakes that version 13 of the language refuses, and what else it changes.

local rows = state.map("rows", { indexes = { customer = { "shop", "customer" } } })

---@type tidelock.Map<integer>
local prices = state.map("prices")

local commands = {}

function commands.fill()
  for id = 1, 4 do rows:set(id, { shop = "tea", customer = id }) end
end

function commands.nil_prefix(customer) return rows:keys { by = "customer", prefix = { "tea", customer } } end
function commands.nil_value(row) rows:set(1, row) end
function commands.nil_bound(last) return rows:remove { from = 4, to = last } end
function commands.no_bound() return rows:remove {} end

function commands.message()
  prices:set("tea", 250)
  return nil, "no funds"
end

function commands.wrong_row() prices:set("rice", "2,50") end

---@param cents integer
function commands.wrong_argument(cents) return type(cents) end

function commands.nulls()
  rows:set("document", json.decode('{"a":1,"b":null}'))
  return json.encode(rows:get("document"))
end

function commands.digits() return json.decode("0.12345678901234567890") end
function commands.random() return { math.random(1000000), ctx.random(1000000) } end

function commands.callable()
  local add = setmetatable({}, { __call = function() return "called" end })
  return setmetatable({}, { __add = add }) + 1
end

return { name = "switches", version = 1, commands = commands }
