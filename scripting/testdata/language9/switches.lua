-- Each command gives another result or price in version 10 of the language than in version 9.
local rows = state.map("rows")
local ranked = state.map("ranked", { order = "value" })

return { name = "switches", version = 1, commands = {
  sibling_options = function()
    ranked:set_all { 30, 10, 20 }
    local n = 0
    for _ in ranked:pairs(1, 9, 2) do n = n + 1 end
    return { ranked:first { by = "value" }, ranked:last { by = "value" }, ranked:len { to = 1 }, n,
      ctx.random(1, 1000), (pcall(ranked.at, ranked, 1, { from = 2 })) }
  end,
  text_as_bound = function()
    ranked:set_all { 30, 10, 20 }
    return ranked:remove { by = "value", to = "10" }
  end,
  stored_object = function()
    rows:set("a", json.decode('{"prefs":{}}'))
    return rows:get("a")
  end,
} }
