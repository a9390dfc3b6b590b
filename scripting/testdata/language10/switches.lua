-- The commands rewrite, page and options give other results in version 11 of the language than in version 10.
local rows = state.map("rows")
local _, options = pcall(state.map, "other", { unknown = true })

return { name = "switches", version = 1, commands = {
  store_null = function() rows:set("a", { due = json.null }) end,
  rewrite = function() rows:set("a", rows:get("a")) end,
  ---@return tidelock.Page<string, table<string, any>>
  page = function() return { rows = { { "a", {} } } } end,
  options = function() return options end,

  -- Its price depends on the capacity of each decoded list.
  append = function()
    for _, length in ipairs { 1, 2, 3, 4, 32, 64, 71, 128, 143, 256, 303, 512, 591, 1023, 1024, 2560 } do
      table.insert(json.decode("[" .. string.rep("0,", length - 1) .. "0]"), 1)
    end
  end,
} }
