-- checkout: sells seats. An order takes a seat, charges the buyer and has a ticket issued. If a
-- service refuses or does not answer in time, the order undoes what may have happened.

local flow = require("flow")

---@class Order
---@field seat string
---@field cents integer
---@field status "open"|"completed"|"refunding"|"compensated"

---@alias Answer { status: integer, timeout?: boolean }

---@type tidelock.Map<Order>
local orders = state.map("orders") -- by id
local seats = state.map("seats")   -- from a seat that is taken to its order
local payments, tickets = service("payments"), service("tickets")

local WITHIN = 5000 -- milliseconds for each service

local commands, queries, internal = {}, {}, {}

local checkout = flow.define(internal, "checkout", function(w, id)
  local order = orders:get(id)
  local function mark(status)
    order.status = status
    orders:set(id, order)
  end

  ---@type Answer
  local charge = w.request("charge", payments,
    { method = "PUT", path = { "charges", id }, json = { cents = order.cents }, within = WITHIN })
  if charge.status < 300 then
    ---@type Answer
    local ticket = w.request("issue", tickets,
      { method = "PUT", path = { "tickets", id }, json = { seat = order.seat }, within = WITHIN })
    if ticket.status < 300 then return mark("completed") end
    if ticket.timeout then w.undo("revoke", tickets, { method = "DELETE", path = { "tickets", id } }) end
  end

  w.once("free", function()
    seats:delete(order.seat)
    mark("refunding")
  end)
  if charge.status < 300 or charge.timeout then -- after a timeout the buyer may have paid
    w.undo("refund", payments, { method = "DELETE", path = { "charges", id } })
  end
  mark("compensated")
end)

--- Begins an order. The services know it by its id.
---@param id string
---@param seat string
---@param cents integer
function commands.buy(id, seat, cents)
  if orders:has(id) then fail("exists", "there is an order " .. id) end
  if seats:has(seat) then fail("taken", "the seat " .. seat .. " is taken") end
  orders:set(id, { seat = seat, cents = cents, status = "open" })
  seats:set(seat, id)
  checkout(id)
end

--- Returns open, completed, refunding or compensated.
---@param id string
function queries.status(id)
  local order = orders:get(id) or fail("not_found", "there is no order " .. id)
  return order.status
end

--- Returns the order that has a seat.
---@param seat string
function queries.holder(seat) return seats:get(seat) end

--- Returns the number of orders that are neither completed nor compensated.
function queries.unfinished() return flow.running() end

local function invariant()
  local unfinished = 0
  for id, order in orders:pairs() do
    local has_seat = order.status == "open" or order.status == "completed"
    assert(has_seat == (seats:get(order.seat) == id), "an order has its seat until it is undone")
    if order.status == "open" or order.status == "refunding" then unfinished = unfinished + 1 end
  end
  assert(unfinished == flow.running(), "each unfinished order has a workflow")
end

return {
  name = "checkout", version = 1,
  commands = commands, queries = queries, internal = internal, invariant = invariant,
}
