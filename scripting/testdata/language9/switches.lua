-- Each command gives another result or price in version 10 of the language than in version 9.
local rows = state.map("rows")

return { name = "switches", version = 1, commands = {
  stored_object = function()
    rows:set("a", json.decode('{"prefs":{}}'))
    return rows:get("a")
  end,
} }
