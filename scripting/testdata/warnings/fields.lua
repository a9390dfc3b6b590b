local orders = state.map("orders", { indexes = { i = { "custmer" } } }) -- want unwritten-field
local documents, patched = state.map("documents"), state.map("patched")

return { name = "fields", version = 1, commands = {
  place = function(id, document, field)
    orders:set(id, { customer = 1, status = "open", lines = { { count = 1 } }, extra = document })
    documents:set(1, { title = "" })
    documents:set(2, document)
    local row = { title = "" }
    row[field] = 1
    patched:set(1, row)
  end,
  pay = function(id)
    local order = orders:get(id)
    order.status, order.paid = "paid", true
    orders:set(id, order)
  end,
}, queries = { read = function(id)
  local order = orders:get(id)
  print(order.stauts) -- want unwritten-field
  print(order.lines[1].cuont) -- want unwritten-field
  print(order.status == "opne") -- want unwritten-field
  for _, row in ipairs(orders:range {}) do print(row[2].custommer) end -- want unwritten-field
  print(order.paid, order.status == "paid", order.status == "refunded", order.note, order.extra.counts)
  print(documents:get(1).titles, patched:get(1).titles)
end } }
