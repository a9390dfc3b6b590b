---@class Order
---@field item string
---@field status "open"|"paid"
---@field lines { product: string, count: integer }[]
---@field tags? ("red"|"blue")[]
---@field by_name? table<string, Line>
---@field extra? table
---@field favorites? integer

---@alias Line { count: integer }
---@alias Shape { kind: "circle", radius: number }|{ kind: "box", side: number }

---@type tidelock.Map<Order>
local orders = state.map("orders", { indexes = { s = { "status" }, i = { "itme" } } }) -- want undeclared-field
---@type tidelock.Map<Line>
local inner = state.map("inner", { of = orders, order = "amount" }) -- want undeclared-field
---@type tidelock.Map<Shape>, tidelock.Map<"on"|"off">
local shapes, switches = state.map("shapes"), state.map("switches", { order = "value" })
---@type tidelock.Value<Line>
local total = state.value("total", { cuont = 0 }, { checked = false }) -- want undeclared-field
local plain = state.map("plain")

local function load(id) return orders:get(id) or fail("not_found") end
local function save(id, order, status)
  order.status = status
  orders:set(id, order)
  return order
end
local function decorate(order) order.link = "x" return order end
local function spoil(order) order.spoiled = true return order end -- want undeclared-field
local function title(row) return row.title or row.item end
local function size(row) return row.side or row.count end

local commands, queries = {}, {}

function queries.reads(id, other)
  local order = load(id)
  print(order.customer) -- want undeclared-field
  print(order.remark or "") -- want undeclared-field
  print(order.lines[1].cents) -- want undeclared-field
  for _, line in ipairs(order.lines) do print(line.count, line.cents) end -- want undeclared-field
  for _, line in pairs(order.by_name) do print(line.count, line.cents) end -- want undeclared-field
  print(order.by_name.tea.price) -- want undeclared-field
  for _, o in orders:pairs() do print(o.item, o.price) end -- want undeclared-field
  for _, row in ipairs(orders:range {}) do print(row[2].item, row[2].price) end -- want undeclared-field
  print(orders:page({})[1][2].price) -- want undeclared-field
  local _, first = orders:first()
  print(first.price) -- want undeclared-field
  print(inner:of(id):get(1).price) -- want undeclared-field
  print(total:get().price) -- want undeclared-field
  local list = { order }
  table.sort(list, function(a, b) return a.price < b.item end) -- want undeclared-field
  print(({ inner = order }).inner.price) -- want undeclared-field
  print(shapes:get(1).radius, shapes:get(1).side, shapes:get(1).width) -- want undeclared-field
  local extra = order.extra.line ---@type Line
  print(extra.count, extra.price) -- want undeclared-field
  print(order.extra.anything, order.item:upper(), order.favorites, plain:get(1).price)
  print(title(order), title(other), size(shapes:get(1)), size(total:get()))
end

function queries.literals(id)
  local order = load(id)
  print(order.status == "shipped") -- want undeclared-value
  print("opne" ~= order.status) -- want undeclared-value
  print(order.tags[1] == "pink") -- want undeclared-value
  print(switches:get(1) == "of") -- want undeclared-value
  print(orders:count { by = "s", prefix = { "shipped" } }) -- want undeclared-value
  print(order.status == "open", order.item == "tea", shapes:get(1).kind == "box")
  for _, row in ipairs(switches:range {}) do print(row[1] == "lamp", row[2] == "on") end
end

function commands.writes(id)
  local order = load(id)
  order.note = "x" -- want undeclared-field
  order.lines[1].price = 1 -- want undeclared-field
  order.tag = nil -- want undeclared-field
  table.insert(order.tags, "green") -- want undeclared-value
  table.insert(order.lines, { product = "x" }) -- want missing-field
  order.lines[2] = { product = "x", count = 1, price = 1 } -- want undeclared-field
  save(id, spoil(order), "piad") -- want undeclared-value
  switches:set(1, "maybe") -- want undeclared-value
end

function commands.constructs(id, sent)
  orders:set(id, { item = "x", status = "open" }) -- want missing-field
  orders:set(id, { itme = "x", status = "open", lines = {} }) -- want undeclared-field
  orders:set(id, { item = "x", status = "new", lines = {} }) -- want undeclared-value
  inner:of(id):set_all { a = { count = 1 }, b = {} } -- want missing-field
  shapes:set(id, { kind = "box", side = 1 })
  shapes:set(id, { kind = "box" }) -- want missing-field
  save(id, { item = "x", lines = {} }, "open")
  local copy = {}
  for k, v in pairs(sent) do copy[k] = v end
  orders:set(id, copy)
  local draft = { item = "x" }
  draft = { item = draft.item, status = "open", lines = {} }
  orders:set(id, draft)
  local found = orders:get(id) or { itme = "" } -- want undeclared-field
  return found.item
end

-- A copy may have further fields while it is not stored.
function commands.views(id, early)
  local order = load(id)
  if early then
    order.early = true
    return order
  end
  order.scratch = 1
  order.scratch = nil
  decorate(save(id, order, "paid"))
  order.favorited, order.status = true, "hidden"
  print(order.link, order.status == "hidden")
  return order
end

function commands.sorts(id, is_box)
  local row = is_box and { kind = "box", side = 1 } or { count = 1 }
  if is_box then shapes:set(id, row) else inner:of(id):set(1, row) end
  local status = "unknown"
  if is_box then status = "open" end
  if status ~= "unknown" then save(id, load(id), status) end
end

return { name = "declared", version = 2, commands = commands, queries = queries }
