---@alias Row { n: integer }

---@type tidelock.Map<Row> -- want ignored-annotation

local apart = state.map("apart")
-- @type tidelock.Map<Row> -- want ignored-annotation
local dashes = state.map("dashes")
---@type tidelock.Map<Row> -- want ignored-annotation
local time, second = library("time", 2), state.map("second")
---@type tidelock.Map<Row> -- want ignored-annotation
local later
later = state.map("later")

---@type tidelock.Map<Row>
local first, untyped = state.map("first"), state.map("untyped")
local trailing = state.map("trailing") ---@type tidelock.Map<Row>
local below = state.map("below")
---@type tidelock.Map<Row>
local alias = first

return { name = "misplaced", version = 1, commands = { f = function()
  return apart, dashes, time, second, later, untyped, trailing, below, alias
end } }
