-- Writes to a checked map, whose check version 12 of the language extends.

---@class Tag
---@field label string

---@class Row
---@field name string
---@field tags? Tag[]

---@type tidelock.Map<Row>
local rows = state.map("rows", { checked = true })

return { name = "switches", version = 1, commands = {
  store = function() rows:set("a", { name = "Ann", tags = { { label = "new" } } }) end,
  rewrite = function() rows:set("a", rows:get("a")) end,
  move = function() rows:rename("a", "b") end,

  -- Version 12 looks for these fields in the stored row, and so they have another price.
  undeclared = function() rows:set("b", { name = rows:get("b").name, phone = "030" }) end,
  nested = function() rows:set("b", { name = "Ann", tags = { { label = "new", colour = "red" } } }) end,
} }
