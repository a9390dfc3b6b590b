-- shop: the machine of rule_functions.go. Each command names its entry in its result or its error.
-- In even versions, risky and peek crash.

local version = 1
local till = service("till")

local function risk(text)
  if version % 2 == 0 then error(text) end
  return text
end

local function entry() return "shop entry " .. ctx.index() end

return {
  name = "shop",
  version = version,

  commands = {
    sell = function() print(entry()) return entry() end,
    refuse = function() fail("sold_out", entry()) end,
    risky = function() return risk(entry()) end,
    later = function() timer.at(ctx.time() + 10, "tick") return entry() end,
    pay = function(what) till:call(what or "usual", "paid") return entry() end,
  },

  internal = {
    tick = function() end,
    paid = function(answer) end,
  },

  queries = {
    look = function() return "" end,
    peek = function() return risk("") end,
  },
}
