-- Orders and payments of many tenants.
-- tidelock: check types

local orders = state.map("orders", { indexes = {
  customer = { "tenant", "customer" },
  status = { "tenant", "status" },
  ref = { "tenant", "ref", unique = true },
} })
local revenue = state.map("revenue") -- from tenant to cents
local last_id = state.value("last_id", 0)
local payments = service("payments")

local MAX_REF, MAX_TOTAL, MAX_PAYMENTS = 100, 100000000, 10

local commands, queries, internal = {}, {}, {}

local function me()
  local who = ctx.claims()
  return who and who.tenant and who or fail("forbidden", "you belong to no tenant")
end

local function staff()
  return me().role == "staff" and me() or fail("forbidden", "for staff only")
end

local function visible(order)
  local who = me()
  if not order or order.tenant ~= who.tenant or who.role ~= "staff" and order.customer ~= ctx.user() then
    fail("not_found", "there is no such order")
  end
  return order
end

local function open_order(id)
  local order = visible(orders:get(id))
  if order.status ~= "open" then fail("bad_status", "the order is " .. order.status) end
  return order
end

local function set_status(order, status)
  order.status = status
  orders:set(order.id, order)
end

local function page(by, value, after, limit, through)
  local rows, next = orders:page {
    by = by, prefix = { me().tenant, value }, reverse = true, after = after, through = through,
    limit = math.max(1, math.min(limit or 20, 100)),
  }
  for i, row in ipairs(rows) do rows[i] = row[2] end
  return { orders = rows, next = next }
end

--- Places an order. Fails with duplicate if the tenant has one with this reference.
---@param ref string
---@param lines { sku: string, count: integer, cents: integer }[]
---@return integer # its id
function commands.place(ref, lines)
  if #ref < 1 or #ref > MAX_REF then fail("bad_ref", "a reference has 1 to " .. MAX_REF .. " bytes") end
  local total = 0
  for _, line in ipairs(lines) do
    if line.count < 1 or line.cents < 0 then fail("bad_line", "a count or a price is too low") end
    total = total + line.count * line.cents
  end
  if total < 1 or total > MAX_TOTAL then fail("bad_total", "a total is 1 to " .. MAX_TOTAL .. " cents") end
  local order = { id = last_id:get() + 1, tenant = me().tenant, customer = ctx.user(), ref = ref, total = total }
  order.payments = {} -- the answer to each attempt
  last_id:set(order.id)
  set_status(order, "open")
  return order.id
end

--- Asks for an order to be charged. It becomes paid, or open again if the charge is declined.
---@param id integer
function commands.pay(id)
  local order = open_order(id)
  local attempt = #order.payments + 1
  if attempt > MAX_PAYMENTS then fail("declined", "the order was declined " .. MAX_PAYMENTS .. " times") end
  set_status(order, "paying")
  payments:call({ tenant = order.tenant, ref = order.ref, attempt = attempt, amount = order.total }, "settled", id)
end

--- Cancels an open order.
---@param id integer
function commands.cancel(id) set_status(open_order(id), "cancelled") end

-- Records the answer of the payment service. If this fails, the call is held for an operator.
function internal.settled(answer, id)
  local order, paid = orders:get(id), answer.status < 300
  table.insert(order.payments, { status = answer.status, charge = paid and json.decode(answer.body).id or nil })
  set_status(order, paid and "paid" or "open")
  if paid then revenue:add(order.tenant, order.total) end
end

--- Returns an order of yours; for staff, any of the tenant.
---@param id integer
function queries.order(id) return visible(orders:get(id)) end

--- Like order, by reference.
---@param ref string
function queries.find(ref) return visible(page("ref", ref, nil, 1).orders[1]) end

--- Lists your orders, the newest first.
---@param after? string `next` of the page before
---@param limit? integer default 20, at most 100
---@param through? string `after` of the page behind, at which this one ends
function queries.mine(after, limit, through) return page("customer", ctx.user(), after, limit, through) end

--- Lists the orders of your tenant that have a status. For staff.
---@param status "open"|"paying"|"paid"|"cancelled"
---@param after? string
---@param limit? integer
function queries.with_status(status, after, limit)
  staff()
  return page("status", status, after, limit)
end

--- Returns the cents that the customers of your tenant have paid. For staff.
---@return integer
function queries.revenue() return revenue:get(staff().tenant) or 0 end

local function invariant()
  local paid = {}
  for _, order in orders:pairs() do
    local charges = 0
    for _, payment in ipairs(order.payments) do
      if payment.status < 300 then charges = charges + 1 end
    end
    assert(charges == (order.status == "paid" and 1 or 0), "an order has the wrong number of charges")
    paid[order.tenant] = (paid[order.tenant] or 0) + charges * order.total
  end
  for tenant, cents in pairs(paid) do assert(cents == (revenue:get(tenant) or 0), "the revenue is wrong") end
end

---@type tidelock.Machine
return {
  name = "orders", version = 1, commands = commands, queries = queries, internal = internal,
  invariant = invariant,
}
