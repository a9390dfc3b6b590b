-- shop: balances, and orders with two indexes. tarantool.lua has the same functions.

local balances = state.map("balances")
local next_id = state.value("next_id", 0)
local orders = state.map("orders", {
  indexes = { customer = { "customer", "placed" }, state = { "state" } },
})

local function balance(key) return balances:get(key) or 1000000 end

return {
  name = "shop",
  version = 1,

  commands = {
    transfer = function(from, to, amount)
      local have = balance(from)
      if have < amount then fail("no_funds") end
      balances:set(from, have - amount)
      balances:set(to, balance(to) + amount)
      return "OK"
    end,

    place = function(customer, item, count)
      balances:set(customer, balance(customer) - count)
      local id = next_id:get() + 1
      next_id:set(id)
      orders:set(id, { customer = customer, placed = id, state = "open", item = item, count = count })
      return id
    end,
  },

  queries = {
    newest = function(customer)
      return orders:range { by = "customer", prefix = { customer }, reverse = true, limit = 20 }
    end,
  },
}
