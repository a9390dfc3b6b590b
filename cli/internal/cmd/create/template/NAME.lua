-- Keeps a stock of items, and never sells more than there is.

-- The nodes refuse a row or an argument that lacks its declared type.
---@type tidelock.Map<integer>
local stock = state.map("stock") -- from item to count
---@type tidelock.Map<integer>
local totals = state.map("totals") -- "received" and "sold"

local commands, queries = {}, {}

local function check_count(count)
  if count < 1 then fail("bad_count", "a count must be at least 1") end
end

--- Adds to the stock of an item.
---@param item string
---@param count integer how many have arrived
---@return integer # the new stock
function commands.restock(item, count)
  check_count(count)
  totals:add("received", count)
  return stock:add(item, count)
end

--- Sells an item. Fails with sold_out if there are too few.
---@param item string
---@param count? integer how many
---@return integer # the remaining stock
function commands.buy(item, count)
  count = count or 1
  check_count(count)
  local left = stock:add(item, -count) -- undone if the command fails
  if left < 0 then fail("sold_out", "not enough " .. item) end
  totals:add("sold", count)
  return left
end

--- Returns the stock of an item.
---@param item string
---@return integer
function queries.left(item)
  return stock:get(item) or 0
end

-- The tests in Lua and the simulator check this after commands; a running node does not.
local function invariant()
  local missing = (totals:get("received") or 0) - (totals:get("sold") or 0)
  for item, count in stock:pairs() do
    assert(count >= 0, item .. " is oversold")
    missing = missing - count
  end
  assert(missing == 0, missing .. " items are missing")
end

---@type tidelock.Machine
return { name = "NAME", version = 1, commands = commands, queries = queries, invariant = invariant }
