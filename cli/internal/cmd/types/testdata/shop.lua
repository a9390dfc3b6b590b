-- A shop with typed orders.
local model = require("model")
local orders, commands, queries = state.map("orders"), {}, {}

--- Places an order.
---@param customer string
---@param lines Line[]
---@param note? string for the packer
---@return Order
function commands.place_order(customer, lines, note)
  local order = model.order(orders:len() + 1, customer, lines, note)
  orders:set(order.id, order)
  return order
end

---@param id integer
---@return Order?
function queries.order(id) return orders:get(id) end

return { name = "shop", version = 1, commands = commands, queries = queries }
