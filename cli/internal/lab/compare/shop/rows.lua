-- rows: orders of five fields with two indexes. rows_tarantool.lua stores the same.

local orders = state.map("orders", {
  indexes = { customer = { "customer", "placed" }, ref = { "ref", unique = true } },
})

return {
  name = "rows",
  version = 1,
  limits = { steps = 50000000, bytes = 256 * 1024 * 1024 },

  commands = {
    insert = function(first, last)
      for id = first, last do
        orders:set(id, {
          customer = "c" .. id % 5000, ref = "ref-" .. id, placed = 1700000000000 + id,
          cents = id % 9999, state = "paid",
        })
      end
    end,

    postpone = function(id, ms)
      local order = orders:get(id)
      order.placed = order.placed + ms
      orders:set(id, order)
    end,
  },

  queries = {
    count = function() return orders:count { by = "ref" } end,
    page = function(first) return orders:range { from = first, limit = 1000 } end,
    newest = function(customer)
      return orders:range { by = "customer", prefix = { customer }, reverse = true, limit = 20 }
    end,
  },
}
