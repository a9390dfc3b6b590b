-- The machine of app.jsx.
local counts = state.map("counts")

return {
  name = "app", version = 1,
  commands = { add = function(name, amount) return counts:add(name, amount) end },
  queries = {
    user = function() return (ctx.claims() or {}).tenant or ctx.user() end,
    left = function(item) return counts:get(item) or 0 end,
    below = function(name, limit)
      if (counts:get(name) or 0) >= limit then fail("too_high", "as asked") end
      return limit
    end,
  },
}
