-- shop is the application of the recommended set-up. add and page are those of tally.lua.

local tally, orders = state.map("tally"), state.map("orders")
local funds = state.value("funds", 0)

local function add(n)
  tally:set(n, (tally:get(n) or 0) + 1)
  return n
end

return {
  name = "shop",
  version = 1,
  commands = {
    add = add,
    place = function(id, order)
      print("placed", id)
      orders:set(id, order)
    end,
    cancel = function(id) orders:delete(id) end,
    deposit = function(amount) funds:set(funds:get() + amount) end,
    bill = function() return timer.at(ctx.time(), "charge") end,
  },
  internal = {
    charge = function()
      if funds:get() < 500 then error("no funds") end
      funds:set(funds:get() - 500)
    end,
  },
  queries = {
    page = function(lo, limit) return tally:range(lo, nil, limit) end,
    order = function(id) return orders:get(id) end,
    funds = function() return funds:get() end,
    user = function() return ctx.user() end,
  },
  routes = {
    ["POST /add/{n}"] = function(request) return { body = { n = add(tonumber(request.params.n)) } } end,
  },
}
